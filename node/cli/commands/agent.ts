// `loadswarm agent` runs one member of a swarm until the process receives a signal.

import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Agent } from "../../agent/agent.ts";
import type { AgentConfig } from "../../agent/config/config.ts";
import { usableCores } from "../../agent/config/cores.ts";
import { PhaseWait } from "../../agent/phase-wait.ts";
import { checkPlanAtStart, publishAtStart } from "../../agent/publish-at-start.ts";
import { stopIfLast } from "../../agent/stop-if-last.ts";
import { EXIT } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { hasEnded } from "../../summary/state.ts";
import { programsIn } from "../../tools/flags.ts";
import { pushConfig } from "../args/push-options.ts";
import type { Invocation } from "../invocation.ts";
import { startAgent } from "../local/start-agent.ts";
import { loadSource } from "../source/load-source.ts";
import { defaultStateDir } from "../state-dir.ts";
import { warnAboutVus } from "../vu-warning.ts";
import { warn } from "../warnings.ts";

/**
 * After an uncaught exception, the agent leaves the swarm gracefully, so that the other agents take over its load at
 * once. If leaving takes longer than this, the process exits anyway.
 */
const CRASH_LEAVE_TIMEOUT_MS = 10_000;

/** A stored run takes 10 to 200 kB, so --history-runs is usually reached before this size limit. */
const DEFAULT_HISTORY_BYTES = 256 * 1024 * 1024;

/** Runs the agent. The first signal starts a graceful leave, and a second one exits immediately. */
export async function command({ values, io }: Invocation<"agent">): Promise<number> {
  let count = 0;
  const first = Promise.withResolvers<void>();
  const second = Promise.withResolvers<void>();
  const undo = io.onInterrupt(() => (++count === 1 ? first : second).resolve());
  const leaving = new AbortController();
  try {
    const plan = await planAtStart(values, io);
    const { agent, apiUrl, listen, leave } = await startAgent({ ...configOf(values, plan), ...storageOf(values, io) });
    // libp2p does not catch every failure of a peer connection, and those failures must not stop the load.
    process.on("unhandledRejection", (cause) =>
      agent.log.error({ err: cause }, "unhandled promise rejection; continuing"),
    );
    let hasCrashed = false;
    const tooLong = Promise.withResolvers<number>();
    process.on("uncaughtException", (cause) => {
      agent.log.error(
        { err: cause },
        "internal error: this agent is leaving the swarm and will exit; please report this as a bug",
      );
      if (!hasCrashed) setTimeout(() => tooLong.resolve(EXIT.internal), CRASH_LEAVE_TIMEOUT_MS);
      hasCrashed = true;
      first.resolve();
    });
    if (values.json) {
      io.stdout.write(`${JSON.stringify({ member: agent.member, api: apiUrl, listen })}\n`);
    }
    if (plan !== null) {
      publishAtStart(agent, plan, leaving.signal).catch((cause: unknown) => {
        if (!leaving.signal.aborted)
          agent.log.error({ err: cause }, "the plan given with --publish could not be published");
      });
    }
    const idleMs = values["exit-when-idle"];
    if (idleMs !== null) untilIdle(agent, idleMs, leaving.signal).then(first.resolve, () => {});
    await first.promise;
    // Once a pod has succeeded, its Job makes no more, so an evicted agent must not exit with 0.
    const isRemoved = idleMs !== null && count > 0;
    const code = isRemoved ? EXIT.interrupted : EXIT.pass;
    leaving.abort();
    // A command that has started this agent closes the IPC channel when it gives up its run.
    const phase = new PhaseWait(() => !hasCrashed && process.connected !== false && agent.isInPhase());
    const left = (isRemoved ? stopIfLast(agent, phase).finally(() => leave(phase)) : leave(phase)).then(
      () => (hasCrashed ? EXIT.internal : code),
      (cause: unknown) => {
        if (!hasCrashed) throw cause;
        return EXIT.internal;
      },
    );
    return await Promise.race([left, tooLong.promise, second.promise.then(() => EXIT.interrupted)]);
  } finally {
    undo();
  }
}

async function untilIdle(agent: Agent, idleMs: number, signal: AbortSignal): Promise<void> {
  for (let sinceMs = performance.now(); performance.now() - sinceMs < idleMs;) {
    await sleep(1000, undefined, { signal });
    const runs = agent.results.runs();
    if (runs.length === 0 || !runs.every(hasEnded)) sinceMs = performance.now();
  }
}

function configOf(values: Invocation<"agent">["values"], plan: LoadedPlan | null): AgentConfig {
  return {
    listen: values.listen,
    advertise: values.advertise,
    api: values.api,
    health: values.health,
    join: values.join,
    joinDns: values["join-dns"],
    name: values.name,
    zone: values.zone,
    node: values.node,
    workers: values.workers,
    timing: values.timing,
    swarmKeyFile: values["swarm-key"],
    allowTargets: values["allow-target"],
    ceilings: { rate: values["allow-rate"], vus: values["allow-vus"], duration: values["allow-duration"] },
    operators: values.operators,
    planAtStart: plan?.document ?? null,
    planAtStartBlobs: plan?.blobs ?? new Map(),
    allowScripts: values["allow-scripts"],
    ...programsIn(values),
    isPythonLocal: values["local-python"],
    sharedVariables: values["share-env"],
    secretsDir: values["secrets-dir"],
    maxFilesBytes: values["max-files-size"],
    scriptMemoryBytes: values["script-memory"],
    apiTokenFile: values["api-token-file"],
    apiCert: values["api-cert"],
    apiKey: values["api-key"],
    apiHosts: values["api-host"],
    targetUrl: values["target-url"],
    logLevel: values["log-level"],
    ...pushConfig(values),
  };
}

/** With --history-runs 0, the agent gets a state directory only if --state-dir is given. */
function storageOf(values: Invocation<"agent">["values"], io: Io): Pick<AgentConfig, "history" | "stateDir"> {
  const maxRuns = values["history-runs"];
  const chosen = values["state-dir"] || (maxRuns === 0 ? null : usualStateDir(io));
  if (chosen === null) return {};
  const directory = resolve(chosen);
  const maxBytes = values["history-size"] ?? DEFAULT_HISTORY_BYTES;
  return { stateDir: directory, history: maxRuns === 0 ? null : { directory, maxRuns, maxBytes } };
}

function usualStateDir(io: Io): string | null {
  try {
    return defaultStateDir(io);
  } catch {
    warn("this agent stores no runs, because its user has no home directory; give --state-dir", io);
    return null;
  }
}

/** Loads the plan of --publish and prints its warnings. Returns null if there is none. */
async function planAtStart(values: Invocation<"agent">["values"], io: Io): Promise<LoadedPlan | null> {
  if (values.publish === null) {
    if (values.target !== null)
      warn("--target (LOADSWARM_TARGET) is ignored without --publish; POST /tests uses --target-url", io);
    return null;
  }
  const { target, env, zones, queue, "target-url": defaultTarget, "min-agents": minAgents } = values;
  const own = {
    target,
    env,
    zones,
    queue,
    ...programsIn(values),
    "target-url": defaultTarget,
    "min-agents": minAgents,
  };
  const loaded = await loadSource(values.publish, { ...own, "max-files-size": values["max-files-size"] }, io, "agent");
  checkPlanAtStart(loaded);
  // Estimate the swarm's load threads by assuming `minAgents` agents, each with as many threads as this agent.
  warnAboutVus(loaded.plan, loaded.plan.start.minAgents * (values.workers ?? usableCores()), io);
  return loaded;
}
