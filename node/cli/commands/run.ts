// `loadswarm run` runs a plan or a URL on an agent in this process, and on child agents if --agents is above 1.

import { usableCores } from "../../agent/config/cores.ts";
import { EXIT } from "../../common/errors.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { pushConfig, pushEnvironment } from "../args/push-options.ts";
import { follower } from "../client/follow.ts";
import type { Invocation } from "../invocation.ts";
import type { AgentProcesses } from "../local/spawn-agents.ts";
import { type RunningAgent, startAgent } from "../local/start-agent.ts";
import { inputFiles } from "../output/input-files.ts";
import { type LoadedPlan, loadPlanFor, parseOrThrow, warn, warnAboutVus } from "../plan-loading/plan-file.ts";
import { startingWith, withOverrides } from "../plan-loading/plan-from-flags.ts";
import { loadUrlPlan } from "../plan-loading/url-plan.ts";

/** The agents have this long to agree on a view before the plan is published. */
const JOIN_TIMEOUT_MS = 20_000;

export async function command(invocation: Invocation<"run">): Promise<number> {
  const { values, io } = invocation;
  const [source] = invocation.positionals as [string];
  const { plan, document, files } = planOf(source, invocation);
  warnAboutVus(plan, values.agents * (values.workers ?? (values.agents === 1 ? usableCores() : 1)), io);
  const inputs = [source, ...files, ...inputFiles(values)];
  const { note, finish } = await follower({ ...values, onInterrupt: "stop", inputs }, io);
  const others = values.agents === 1 ? null : new (await import("../local/spawn-agents.ts")).AgentProcesses();
  let agent: RunningAgent | null = null;
  // Until the run is published there is nothing to stop, so Ctrl-C simply shuts everything down.
  const interrupted = Promise.withResolvers<null>();
  const undo = io.onInterrupt(() => interrupted.resolve(null));
  try {
    const starting = start(invocation, others).then((started) => (agent = started));
    const started = await Promise.race([starting, interrupted.promise]);
    if (started === null) return EXIT.interrupted;
    const run = await started.publish(document, maskUrl(source));
    undo();
    note(`run ${run}: ${values.agents === 1 ? "1 agent" : `${values.agents} agents`}`);
    return await finish({
      run,
      summary: () => started.summary(run),
      stop: async () => void (await started.stop(run)),
      ending: started.untilOver(run),
    });
  } finally {
    undo();
    await Promise.all([(agent as RunningAgent | null)?.leave(), others?.end()]);
  }
}

/** Builds the plan from the arguments. Any error in them is thrown here, before an agent is started. */
function planOf(source: string, { values, io }: Invocation<"run">): LoadedPlan {
  const overrides = { rate: values.rate, durationMs: values.duration, vus: values.vus };
  const ofUrl = loadUrlPlan(source, overrides, values, io);
  if (ofUrl !== null) return ofUrl;
  const loaded = loadPlanFor(source, values, io);
  const changed = parseOrThrow(withOverrides(loaded, source, overrides), source, null);
  const unchanged = loaded.plan.scenarios.filter(({ executor }) => !("curve" in executor)).map(({ name }) => name);
  if ((overrides.rate !== null || overrides.durationMs !== null) && unchanged.length > 0)
    warn(
      `--rate and --duration change only the arrival-rate scenario; ${unchanged.join(", ")} will run as written`,
      io,
    );
  return { ...loaded, plan: changed.plan, document: startingWith(values.agents, changed) };
}

async function start({ values, io }: Invocation<"run">, others: AgentProcesses | null): Promise<RunningAgent> {
  const config = {
    listen: null,
    api: null,
    join: [],
    joinDns: [],
    name: "",
    zone: "",
    workers: values.workers,
    swarmKeyFile: values["swarm-key"],
    health: null,
    node: "",
    allowTargets: values["allow-target"],
    logLevel: values["log-level"],
    ...pushConfig(values),
  };
  if (others === null) return startAgent(config);
  // Local agents default to one load thread each, because more would only compete for the same cores.
  const workers = values.workers ?? 1;
  const flags = ["--workers", String(workers), "--log-level", values["log-level"]];
  if (config.swarmKeyFile !== null) flags.push("--swarm-key", config.swarmKeyFile);
  if (config.allowTargets.length > 0) flags.push("--allow-target", config.allowTargets.join(","));
  const { untilMembers, withoutSettings } = await import("../local/spawn-agents.ts");
  const env = { ...withoutSettings(io.env), ...pushEnvironment(values) };
  const first = await others.start({ env, name: "agent-2", join: [], flags });
  const rest = Array.from({ length: values.agents - 2 }, (_, i) =>
    others.start({ env, name: `agent-${i + 3}`, join: [first.listen], flags }),
  );
  const own = startAgent({ ...config, name: "agent-1", listen: "127.0.0.1:0", join: [first.listen], workers });
  await Promise.all([...rest, own]);
  await untilMembers(first.apiUrl, values.agents, JOIN_TIMEOUT_MS);
  return own;
}
