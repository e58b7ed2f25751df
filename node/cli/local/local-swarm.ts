// Runs a command's agents on this machine. One runs in this process, and --agents adds others as child processes.

import type { Agent } from "../../agent/agent.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { LocustFormHandler } from "../../common/locust-form.ts";
import type { MAX_FILES_SIZE } from "../../loader/options/source-options.ts";
import type { Values } from "../../loader/options/spec.ts";
import { MAX_FILES_SIZE_BYTES } from "../../plan/defaults.ts";
import { followingSeries } from "../../summary/live-series.ts";
import { type NamedPrograms, programsIn } from "../../tools/flags.ts";
import type { AGENTS, ENGINE } from "../args/common-options.ts";
import { type PUSH, pushConfig, pushEnvironment } from "../args/push-options.ts";
import type { RunSource } from "../follow/follow.ts";
import { warn } from "../warnings.ts";
import type { AgentProcesses } from "./spawn-agents.ts";
import { publishOn, type RunningAgent, startAgent } from "./start-agent.ts";

/** The agents have this long to find each other and agree on the membership before a plan is published. */
const JOIN_TIMEOUT_MS = 60_000;

type Options = readonly [...typeof ENGINE, ...typeof PUSH, typeof AGENTS, typeof MAX_FILES_SIZE];
type LocalValues = Values<{ summary: ""; positionals: []; options: Options }> &
  NamedPrograms & {
    readonly "log-level": string;
    readonly ui?: boolean;
    /** Zones that are assigned to the agents round-robin, so that a test with zones can be tried on one machine. */
    readonly localZones: readonly string[];
    /** Serves the console at the address `api`, with the start form for a locustfile. */
    readonly served?: { readonly api: string; readonly locustForm: LocustFormHandler };
    /** The console listens here instead of on a free port. */
    readonly "ui-address"?: string;
  };

export interface LocalSwarm {
  /** The address of the console, or null without --ui. */
  readonly consoleUrl: string | null;
  /** Publishes a plan. @throws PlanError, which names `file` */
  start(document: string, file: string, blobs: ReadonlyMap<string, Uint8Array>): Promise<RunSource>;
}

/** Starts the agents, calls `use`, and then stops the agents. Resolves to the exit code that `use` returns. */
export async function withLocalSwarm(
  values: LocalValues,
  allowScripts: boolean,
  io: Io,
  use: (swarm: LocalSwarm) => Promise<number>,
): Promise<number> {
  checkZones(values, io);
  const others = values.agents === 1 ? null : new (await import("./spawn-agents.ts")).AgentProcesses();
  let agent: RunningAgent | null = null;
  // Until a run is published there is nothing to stop, so Ctrl-C simply shuts everything down.
  const interrupted = Promise.withResolvers<null>();
  const undo = io.onInterrupt(() => interrupted.resolve(null));
  try {
    // The command has checked the size of the files while it read them.
    const maxFiles = { "max-files-size": values["max-files-size"] ?? MAX_FILES_SIZE_BYTES };
    const starting = startAgents({ ...values, ...maxFiles }, io, others, allowScripts).then(
      (started) => (agent = started),
    );
    const started = await Promise.race([starting, interrupted.promise]);
    if (started === null) return EXIT.interrupted;
    const using = use({
      consoleUrl: started.apiUrl,
      async start(document, file, blobs) {
        const run = await publishOn(started.agent, document, file, blobs);
        undo();
        return { ...localSource(started.agent, run), showsDebug: ["debug", "trace"].includes(values["log-level"]) };
      },
    });
    return await Promise.race([using, interrupted.promise.then(() => EXIT.interrupted)]);
  } finally {
    undo();
    await Promise.all([(agent as RunningAgent | null)?.leave(), others?.end()]);
  }
}

function localSource(agent: Agent, run: string): RunSource {
  const members = async () => agent.members();
  return {
    run,
    summary: followingSeries((...known) => agent.results.summary(run, ...known)),
    logs: (after) => agent.results.logs(run, after),
    setupData: () => agent.results.setupData(run),
    exchanges: () => agent.results.exchanges(run),
    samples: { members, read: (...which) => agent.samples.read(run, ...which) },
    messages: {
      members,
      exchange: (...which) => agent.messages.exchange(run, ...which),
      open: (...which) => agent.messages.open(run, ...which),
    },
    keepVerdict: async (verdict) => void (await agent.results.judge(run, verdict)),
    stop: (options) => agent.commands.stop(run, options),
    ending: agent.untilOver(run),
  };
}

function checkZones({ localZones: zones, agents }: LocalValues, io: Io): void {
  if (zones.length > agents) {
    const hint = `Run it on a swarm with --to, or try it on this machine with --agents ${zones.length}.`;
    throw usageError(`the test needs an agent in each of the zones ${zones.join(", ")}`, hint);
  }
  if (zones.length > 0) warn(`agents on this machine stand in for the zones: ${zones.join(", ")}`, io);
}

async function startAgents(
  values: LocalValues,
  io: Io,
  others: AgentProcesses | null,
  allowScripts: boolean,
): Promise<RunningAgent> {
  const zoneOf = (i: number): string => values.localZones[i % values.localZones.length] ?? "";
  const config = {
    listen: null,
    api: values.ui ? (values["ui-address"] ?? "127.0.0.1:0") : null,
    ...values.served,
    join: [],
    joinDns: [],
    name: "",
    zone: zoneOf(0),
    workers: values.workers,
    timing: values.timing,
    swarmKeyFile: values["swarm-key"],
    health: null,
    node: "",
    allowTargets: values["allow-target"],
    allowScripts,
    ...programsIn(values),
    isPythonLocal: true,
    secretsDir: values["secrets-dir"],
    scriptMemoryBytes: values["script-memory"],
    maxFilesBytes: values["max-files-size"],
    logLevel: values["log-level"],
    // A user who asks for more than warnings wants to see the log itself.
    logFormat: ["warn", "error"].includes(values["log-level"]) ? ("text" as const) : ("json" as const),
    ...pushConfig(values),
  };
  if (others === null) return startAgent(config);
  // Local agents default to one load thread each, because more would only compete for the same cores.
  const workers = values.workers ?? 1;
  const flags = ["--workers", String(workers), "--log-level", values["log-level"]];
  for (const name of ["timing", "swarm-key", "secrets-dir", "script-memory", "max-files-size"] as const)
    if (values[name] !== null) flags.push(`--${name}`, String(values[name]));
  if (allowScripts) flags.push("--allow-scripts");
  for (const [name, path] of Object.entries(programsIn(values)))
    if (path !== null) flags.push(`--${name}`, path, "--local-python");
  if (config.allowTargets.length > 0) flags.push("--allow-target", config.allowTargets.join(","));
  const { untilMembers, withoutSettings } = await import("./spawn-agents.ts");
  const env = { ...withoutSettings(io.env), ...pushEnvironment(values) };
  const flagsOf = (i: number): string[] => (zoneOf(i) === "" ? flags : [...flags, `--zone=${zoneOf(i)}`]);
  const first = await others.start({ env, name: "agent-2", join: [], flags: flagsOf(1) });
  const rest = Array.from({ length: values.agents - 2 }, (_, i) =>
    others.start({ env, name: `agent-${i + 3}`, join: [first.listen], flags: flagsOf(i + 2) }),
  );
  const own = startAgent({ ...config, name: "agent-1", listen: "127.0.0.1:0", join: [first.listen], workers });
  await Promise.all([...rest, own]);
  await untilMembers(first.apiUrl, values.agents, JOIN_TIMEOUT_MS);
  return own;
}
