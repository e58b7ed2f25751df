// Makes the command that follows a run Locust's master (runtime/python/loadswarm_locust/master.py).

import { type Follower, follower, type FollowOptions } from "../../../cli/follow/follow.ts";
import type { OutChoice } from "../../../cli/hooks.ts";
import { EXIT, LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import { findPython } from "../../../engine/base/find-python.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { MASTER_LEVEL } from "../plan/types.ts";
import { LocustMain, type MasterJob } from "./locust-main.ts";
import { Reporter } from "./reporter.ts";

declare module "../../../cli/follow/follow.ts" {
  interface FollowOptions {
    /** `loadswarm locust` sets this, because the Python that writes its reports is also its master. */
    readonly locustReporter?: Reporter;
  }
}

/**
 * Returns the plan whose processes are workers, or null if the run gets no master. A file that only listens to the start
 * and the end also works without one, so it still runs beside agents of the previous release.
 * @throws LoadswarmError PLAN_INVALID, which names the agents that cannot be workers
 */
export async function withMaster<L extends LoadedPlan>(
  loaded: L,
  swarm: OutChoice["swarm"],
): Promise<{ loaded: L; job: MasterJob } | null> {
  const { master, plan } = loaded;
  if (master === undefined) return null;
  const { processes } = plan.locust!;
  let workers: number;
  if ("agents" in swarm) {
    workers = swarm.agents * (processes === -1 ? swarm.workers : (processes ?? 1));
    if (workers === 1) return null;
  } else {
    const members = await swarm.members();
    const outdated = members.filter(({ protocolLevel = 0 }) => protocolLevel < MASTER_LEVEL);
    if (outdated.length > 0 && master.kind === "events") return null;
    if (outdated.length > 0) {
      const names = outdated.map(({ id, name }) => name || id).join(", ");
      const message = `the locustfile uses ${master.names.join(", ")}, and these agents are too old to be workers: ${names}`;
      throw new LoadswarmError("PLAN_INVALID", printable(message), "Upgrade them to the version of this command.");
    }
    const most = processes === null || processes === -1 ? Number.POSITIVE_INFINITY : processes;
    const present = members.reduce((sum, { weight }) => sum + Math.min(most, Math.ceil(weight)), 0);
    workers = Math.max(present, plan.start.minAgents);
  }
  const written = JSON.parse(loaded.document);
  const text = JSON.stringify({ ...written, locust: { ...written.locust, master: master.kind } });
  const parsed = parseOrThrow(text, plan.name, null);
  return { loaded: { ...loaded, plan: parsed.plan, document: parsed.document }, job: { kind: master.kind, workers } };
}

/** Follows a run, as its master if it has more than one process and the file would notice. */
export async function followAsMaster<L extends LoadedPlan>(
  given: L,
  { swarm, python }: OutChoice,
  options: FollowOptions,
  io: Io,
): Promise<Follower & { loaded: L }> {
  // `run` and `publish` have their own reports and exit codes, so there only a file that needs a master gets one.
  const isWanted = options.locustReporter !== undefined || given.master?.kind !== "events";
  const { loaded, job } = (isWanted ? await withMaster(given, swarm) : null) ?? { loaded: given, job: null };
  if (options.locustReporter !== undefined) options.locustReporter.master = job;
  if (options.locustReporter !== undefined || job === null) return { loaded, ...(await follower(options, io)) };
  const settings = { ...loaded.plan.locust!, files: loaded.master!.locustfiles, pythonPath: [] };
  const own = { ...io, stdout: io.stderr, env: { ...io.env, ...settings.env } };
  const main = new LocustMain(findPython(python, io.env), { module: "master_job", job: { settings } }, own);
  const reporter = new Reporter(main, false, io);
  reporter.master = job;
  let code = 0;
  const following: FollowOptions = {
    ...options,
    beside: reporter.followOptions.beside,
    afterRun: async () => {
      code = await reporter.end();
      return false;
    },
    exitCodeOf: (_summary, usual) =>
      code !== 0 && [EXIT.pass, EXIT.stoppedByPerson].includes(usual as 0) ? code : usual,
    reasonsOf: () => (code === 0 ? [] : [`Locust's exit code is ${code}`]),
  };
  await main.started;
  return { loaded, ...(await follower(following, io)) };
}
