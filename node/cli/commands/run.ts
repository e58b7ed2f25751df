// `loadswarm run` runs a plan, a script or a URL on an agent in this process, and on child agents with --agents.

import { usableCores } from "../../agent/config/cores.ts";
import { EXIT } from "../../common/errors.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { pushConfig, pushEnvironment } from "../args/push-options.ts";
import { follower } from "../client/follow.ts";
import type { Invocation } from "../invocation.ts";
import type { AgentProcesses } from "../local/spawn-agents.ts";
import { type RunningAgent, startAgent } from "../local/start-agent.ts";
import { inputFiles } from "../output/input-files.ts";
import { warnAboutVus } from "../plan-loading/plan-file.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { startingWith } from "../source/overrides.ts";
import { scriptOutputs } from "../source/script-outputs.ts";
import { loadSource } from "../source/source.ts";

/** The agents have this long to agree on a view before the plan is published. */
const JOIN_TIMEOUT_MS = 20_000;

export async function command(invocation: Invocation<"run">): Promise<number> {
  const { io } = invocation;
  const [source] = invocation.positionals as [string];
  const loaded = await loadSource(source, invocation.values, io);
  const { plan, files } = loaded;
  const values = {
    ...invocation.values,
    ...(plan.script === undefined
      ? {}
      : (await import("../script/outputs.ts")).remoteWriteOf(invocation.values.out, io)),
    "allow-target": await allowedTargets(plan, invocation.values["allow-target"], io),
  };
  warnAboutVus(plan, values.agents * (values.workers ?? (values.agents === 1 ? usableCores() : 1)), io);
  const inputs = [source, ...files, ...inputFiles(values)];
  const { note, finish } = await follower(
    { ...values, onInterrupt: "stop", inputs, afterRun: scriptOutputs(loaded, values) },
    io,
  );
  const others = values.agents === 1 ? null : new (await import("../local/spawn-agents.ts")).AgentProcesses();
  let agent: RunningAgent | null = null;
  // Until the run is published there is nothing to stop, so Ctrl-C simply shuts everything down.
  const interrupted = Promise.withResolvers<null>();
  const undo = io.onInterrupt(() => interrupted.resolve(null));
  try {
    const starting = start({ ...invocation, values }, others, plan.script !== undefined).then(
      (started) => (agent = started),
    );
    const started = await Promise.race([starting, interrupted.promise]);
    if (started === null) return EXIT.interrupted;
    const run = await started.publish(startingWith(values.agents, loaded), maskUrl(source), loaded.blobs);
    undo();
    note(`run ${run}: ${values.agents === 1 ? "1 agent" : `${values.agents} agents`}`);
    return await finish({
      run,
      summary: () => started.summary(run),
      logs: async (after) => started.logs(run, after),
      showsDebug: ["debug", "trace"].includes(values["log-level"]),
      setupData: async () => started.setupData(run),
      stop: async () => void (await started.stop(run)),
      ending: started.untilOver(run),
    });
  } finally {
    undo();
    await Promise.all([(agent as RunningAgent | null)?.leave(), others?.end()]);
  }
}

async function start(
  { values, io }: Invocation<"run">,
  others: AgentProcesses | null,
  allowScripts: boolean,
): Promise<RunningAgent> {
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
    allowScripts,
    secretsDir: values["secrets-dir"],
    scriptMemoryBytes: values["script-memory"],
    ...(values["max-files-size"] === null ? {} : { maxFilesBytes: values["max-files-size"] }),
    logLevel: values["log-level"],
    ...pushConfig(values),
  };
  if (others === null) return startAgent(config);
  // Local agents default to one load thread each, because more would only compete for the same cores.
  const workers = values.workers ?? 1;
  const flags = ["--workers", String(workers), "--log-level", values["log-level"]];
  for (const name of ["swarm-key", "secrets-dir", "script-memory", "max-files-size"] as const)
    if (values[name] !== null) flags.push(`--${name}`, String(values[name]));
  if (allowScripts) flags.push("--allow-scripts");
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
