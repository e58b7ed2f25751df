// Lets the CLI command that follows a run act as Locust's master (runtime/python/loadswarm_locust/master.py).

import { type Follower, follower, type FollowOptions } from "../../../cli/follow/follow.ts";
import type { OutChoice } from "../../../cli/hooks.ts";
import { warn } from "../../../cli/warnings.ts";
import type { Io } from "../../../common/io.ts";
import type { Summary } from "../../../core/summary-type.ts";
import { findPython } from "../../../engine/programs/find-python.ts";
import { parseOrThrow } from "../../../loader/files/plan-file.ts";
import type { LoadedLocustfile } from "../loader/plan.ts";
import { settingsOf } from "../plan/types.ts";
import { Letters } from "./letters.ts";
import { LocustMain, type MasterJob } from "./locust-main.ts";
import { Reporter, unmetBy } from "./reporter.ts";

export interface LocustFollowOptions extends FollowOptions {
  /** Set by `loadswarm locust`, where the Python process that writes the reports also acts as the master. */
  readonly locustReporter?: Reporter;
}

/** Changes the plan so that its Python processes act as Locust workers. Returns null if the run needs no master. */
export async function withMaster<L extends LoadedLocustfile>(
  loaded: L,
  swarm: OutChoice["swarm"],
): Promise<{ loaded: L; job: MasterJob } | null> {
  const { master, plan } = loaded;
  if (master === undefined) return null;
  const { processes } = settingsOf(plan);
  let workers: number;
  if ("agents" in swarm) {
    workers = swarm.agents * (processes === -1 ? swarm.workers : (processes ?? 1));
    if (workers === 1) return null;
  } else {
    const members = await swarm.members();
    const most = processes === null || processes === -1 ? Number.POSITIVE_INFINITY : processes;
    const present = members.reduce((sum, { weight }) => sum + Math.min(most, Math.ceil(weight)), 0);
    workers = Math.max(present, plan.start.minAgents);
  }
  const job = { kind: master.kind, workers, hasGate: master.hasGate };
  return { loaded: withSettings(loaded, { master: master.kind }), job };
}

/** Lets the only process of a run fire `quitting`, whose listeners may set the exit code. */
function withQuitting<L extends LoadedLocustfile>(loaded: L): L {
  return withSettings(loaded, { quitting: true, logsOutput: true });
}

/** `names` has only the names of the master's kind, so a file of any other kind than `events` may listen too. */
function mayUseQuitting({ master }: LoadedLocustfile): boolean {
  return master !== undefined && (master.hasGate || master.kind !== "events" || master.names.includes("quitting"));
}

/** Notes in the plan that a command follows the run, and so judges the exit code that the locustfile sets. */
export function asFollowed<L extends LoadedLocustfile>(loaded: L): L {
  return settingsOf(loaded.plan).skipsExitCode ? withSettings(loaded, { skipsExitCode: undefined }) : loaded;
}

function withSettings<L extends LoadedLocustfile>(loaded: L, settings: object): L {
  const written = JSON.parse(loaded.document);
  const text = JSON.stringify({ ...written, locust: { ...written.locust, ...settings } });
  const { plan, document } = parseOrThrow(text, loaded.plan.name, null);
  return { ...loaded, plan, document };
}

/** Follows a run. Acts as Locust's master if the run has several processes and the locustfile uses a master. */
export async function followAsMaster<L extends LoadedLocustfile>(
  unfollowed: L,
  { swarm, python }: OutChoice,
  usual: LocustFollowOptions,
  io: Io,
): Promise<Follower & { loaded: L }> {
  const given = asFollowed(unfollowed);
  const letters = new Letters(io, given);
  const options = { ...usual, sharedFiles: letters.sharedFiles, python, warn: (text: string) => warn(text, io) };
  // `run` and `publish` write their own reports, so they need no master if the locustfile only listens to the events of a
  // test, which each process fires.
  const needsQuitting = options.locustReporter === undefined && mayUseQuitting(given);
  const isWanted = options.locustReporter !== undefined || needsQuitting;
  const { loaded, job } = (isWanted ? await withMaster(given, swarm) : null) ?? {
    loaded: needsQuitting ? withQuitting(given) : given,
    job: null,
  };
  if (job !== null && job.kind !== "events")
    io.stderr.write(
      `the locustfile runs with a master of the kind ${job.kind}, because of ${given.master!.names.join(", ")}\n`,
    );
  if (options.locustReporter !== undefined) {
    Object.assign(options.locustReporter, { master: job, letters });
    return { loaded, ...(await follower(options, io)) };
  }
  let ofMaster = 0;
  const codeOf = ({ exitCodeOfTest = 0 }: Summary): number => ofMaster || exitCodeOfTest;
  const judging: FollowOptions = {
    ...options,
    unmetOf: (summary) => unmetBy(codeOf(summary), summary),
    // A listener that finds too many failures stops the run and sets the code.
    isStopPlanned: (summary) => codeOf(summary) !== 0,
  };
  if (job === null)
    return { loaded, ...(await follower({ ...judging, beside: (run) => letters.open(run, null) }, io)) };
  const settings = { ...settingsOf(loaded.plan), files: loaded.master!.locustfiles, pythonPath: [] };
  const own = { ...io, stdout: io.stderr, env: { ...io.env, ...settings.env } };
  const main = new LocustMain(findPython(python, io.env), { module: "master_job", job: { settings } }, own);
  const reporter = new Reporter(main, false, io);
  Object.assign(reporter, { master: job, letters });
  const following: FollowOptions = {
    ...judging,
    beside: reporter.followOptions.beside,
    afterRun: async () => {
      ofMaster = await reporter.end();
      return false;
    },
  };
  await main.started;
  return { loaded, ...(await follower(following, io)) };
}
