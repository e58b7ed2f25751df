// Validates an agent's configuration, in particular where the agent may listen and which targets it may send load to.

import { existsSync, readdirSync } from "node:fs";
import { hostname } from "node:os";
import { LoadswarmError, invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { readOptionFile } from "../../common/option-file.ts";
import type { Programs } from "../../engine/programs/program.ts";
import { ENGINE_TOOLS } from "../../engine/threads/tools.ts";
import { type Advertise, parseAdvertise } from "../../mesh/addresses.ts";
import { type HostPort, parseHostPort } from "../../mesh/discovery.ts";
import type { Detail } from "../../metrics/catalogue/run-readings.ts";
import { allowEntryError, type GuardPolicy } from "../../net/guard.ts";
import type { CheckedRemoteWrite } from "../../outputs/remote-write/settings.ts";
import { MAX_FILES_SIZE_BYTES } from "../../plan/defaults.ts";
import { type Ceiling, CEILING_KINDS, type CeilingKind } from "../../plan/schedule/ceilings.ts";
import { toolOfDocument } from "../../plan/tools.ts";
import { type NamedPrograms, PROGRAMS, programsIn } from "../../tools/flags.ts";
import { isOperator } from "../../wire/permit.ts";
import type { LogFormat } from "../log.ts";
import { type ApiAccess, type ApiAccessConfig, checkApiAccess } from "./api-access.ts";
import { usableCores } from "./cores.ts";
import { type CheckedGrafana, checkGrafana } from "./grafana-config.ts";
import { isLoopback } from "./loopback.ts";
import { type CheckedOtlp, checkOtlp, type OtlpConfig } from "./otlp-config.ts";
import { checkDetail, checkRemoteWrite, REMOTE_WRITE_DEFAULTS, type RemoteWriteConfig } from "./remote-write-config.ts";
import { type Threads, threadsFor } from "./threads.ts";

export interface AgentConfig extends NamedPrograms, ApiAccessConfig {
  /** Other agents connect to this `HOST:PORT`. With null the agent runs solo and never loads libp2p. */
  readonly listen: string | null;
  /** The `HOST:PORT` at which agents in other networks reach this agent. "none" means only through a relay. */
  readonly advertise?: string | null;
  /** The HTTP API listens on this `HOST:PORT`. Null disables the API. */
  readonly api: string | null;
  /** Health probes and metrics are served read-only on this `HOST:PORT`. With null, only the API serves them. */
  readonly health: string | null;
  readonly join: readonly string[];
  readonly joinDns: readonly string[];
  /** If the name is empty, the agent is named after its host and process id. */
  readonly name: string;
  readonly zone: string;
  /** The name of the machine that the agent runs on. It is informational only. */
  readonly node: string;
  /** The number of load threads. Null means one per usable core. */
  readonly workers: number | null;
  /** "kernel", the default, or "read". */
  readonly timing?: string;
  readonly swarmKeyFile: string | null;
  readonly allowTargets: readonly string[];
  /** The limits of `--allow-rate`, `--allow-vus` and `--allow-duration`. */
  readonly ceilings?: Readonly<Record<CeilingKind, number | null>>;
  /** The agent runs only plans signed with one of these public keys. If there are none, it runs any plan. */
  readonly operators?: readonly string[];
  /** A canonical plan document that the agent publishes at startup (`--publish`). It needs no operator's signature. */
  readonly planAtStart?: string | null;
  /** `POST /tests` sends load to this URL, including its path. Without a URL, that route returns an error. */
  readonly targetUrl?: string | null;
  readonly logLevel: string;
  readonly logFormat?: LogFormat;
  /** Metrics are pushed by Prometheus remote write only if this is set. */
  readonly remoteWrite?: RemoteWriteConfig | null;
  /** Metrics are exported by OTLP only if this is set. */
  readonly otlp?: OtlpConfig | null;
  /** The address at which users open the Grafana that shows the pushed metrics. */
  readonly grafanaUrl?: string | null;
  /** The detail level (`auto`, `full` or `lean`) decides whether metrics carry the names of requests and checks. */
  readonly metricsDetail?: string;
  /** The files of `planAtStart`, by their SHA-256. The agent keeps them until it exits. */
  readonly planAtStartBlobs?: ReadonlyMap<string, Uint8Array>;
  /** The agent runs k6 scripts only if this is true. */
  readonly allowScripts?: boolean;
  /** If true, programs such as Python inherit this process's environment and working directory, as in `loadswarm run`. */
  readonly isPythonLocal?: boolean;
  /** The names of environment variables that are passed on to a locustfile, even if they hold secrets. */
  readonly sharedVariables?: readonly string[];
  /** The process that runs one script may use this much memory. Null means a share of the container's memory. */
  readonly scriptMemoryBytes?: number | null;
  /** Each file in this directory is one secret, which is named after the file. */
  readonly secretsDir?: string | null;
  /** The maximum total size of one run's files. */
  readonly maxFilesBytes?: number | null;
  /** Where to store ended runs. If unset, the agent stores none, but still lists and reads runs stored by other agents. */
  readonly history?: HistoryConfig | null;
  /** The directory for the agent's Paxos votes. If unset, an agent that restarts in a run does not count for the quorum. */
  readonly stateDir?: string | null;
}

/** Runs that have ended are stored under `directory`. The oldest are removed when one of the limits is exceeded. */
export interface HistoryConfig {
  readonly directory: string;
  readonly maxRuns: number;
  readonly maxBytes: number;
}

/** The highest `maxRuns`. An agent lists all its stored runs in one message, so this limit bounds the message size. */
export const MAX_HISTORY_RUNS = 5000;

/** An `AgentConfig` after validation, with its addresses parsed and its files read. */
export interface CheckedConfig extends Threads, CheckedGrafana {
  readonly listen: HostPort | null;
  readonly advertise: Advertise | null;
  readonly api: HostPort | null;
  readonly health: HostPort | null;
  readonly join: readonly HostPort[];
  readonly joinNames: readonly HostPort[];
  readonly name: string;
  readonly zone: string;
  readonly node: string;
  readonly usesTimestamps: boolean;
  readonly swarmKey: Uint8Array | null;
  readonly guard: GuardPolicy;
  readonly ceilings: readonly Ceiling[];
  readonly operators: readonly string[];
  readonly planAtStart: string | null;
  readonly targetUrl: string | null;
  readonly logLevel: string;
  readonly logFormat: LogFormat;
  readonly remoteWrite: CheckedRemoteWrite | null;
  readonly otlp: CheckedOtlp | null;
  readonly metricsDetail: Detail | "auto";
  readonly planAtStartBlobs: ReadonlyMap<string, Uint8Array>;
  readonly allowScripts: boolean;
  readonly programs: Programs;
  readonly scriptMemoryBytes: number | null;
  readonly secretsDir: string | null;
  /** The files with the agent's own credentials. No run gets them as secrets, even if they lie in `secretsDir`. */
  readonly ownKeyFiles: readonly string[];
  readonly maxFilesBytes: number;
  readonly history: HistoryConfig | null;
  readonly stateDir: string | null;
  readonly apiAccess: ApiAccess;
}

/** The default of `--max-files-size`. Agents hold a run's files in memory, so a higher value would need larger pods. */
const DEFAULT_MAX_FILES_BYTES = 256 * 1024 * 1024;
const MAX_WORKERS = 1024;
const MAX_NAME_LENGTH = 100;

/** Validates an agent's configuration. Throws CONFIG_INVALID or KEY_MISSING, with a hint on how to fix the problem. */
export function checkConfig(config: AgentConfig): CheckedConfig {
  const listen = config.listen === null ? null : parseHostPort(config.listen, "--listen");
  const api = config.api === null ? null : parseHostPort(config.api, "--api");
  const health = config.health === null ? null : parseHostPort(config.health, "--health");
  const { timing = "kernel" } = config;
  if (timing !== "kernel" && timing !== "read")
    throw invalidConfig(`--timing ${timing} is not a way to time responses`, "choose kernel or read");
  const workers = config.workers ?? usableCores();
  if (!Number.isInteger(workers) || workers < 1 || workers > MAX_WORKERS) {
    throw invalidConfig(`--workers ${workers} is not a valid number of load threads`, `choose 1 to ${MAX_WORKERS}`);
  }
  checkLength(config.name, "--name");
  checkLength(config.zone, "--zone");
  const swarmKey = config.swarmKeyFile === null ? null : readSwarmKey(config.swarmKeyFile);
  checkOwnScript(config);
  if (listen !== null) checkListen(listen, swarmKey);
  const name = config.name === "" ? `${hostname()}-${process.pid}` : config.name;
  const remoteWrite = checkRemoteWrite(config.remoteWrite ?? null);
  const otlp = checkOtlp(config.otlp ?? null);
  return {
    listen,
    advertise: advertiseOf(config, swarmKey),
    api,
    health,
    join: config.join.map((place) => parseHostPort(place, "--join")),
    joinNames: config.joinDns.map((place) => parseHostPort(place, "--join-dns")),
    name,
    zone: config.zone,
    node: config.node,
    ...threadsFor(workers),
    usesTimestamps: timing === "kernel",
    swarmKey,
    guard: guardOf(config.allowTargets, listen),
    ceilings: ceilingsOf(config, name),
    operators: checkOperators(config.operators ?? []),
    planAtStart: config.planAtStart ?? null,
    targetUrl: checkTargetUrl(config.targetUrl ?? null),
    logLevel: config.logLevel,
    logFormat: config.logFormat ?? "json",
    remoteWrite,
    otlp,
    ...checkGrafana(config.grafanaUrl ?? null, remoteWrite, otlp),
    metricsDetail: checkDetail(config.metricsDetail ?? REMOTE_WRITE_DEFAULTS.detail),
    planAtStartBlobs: config.planAtStartBlobs ?? new Map(),
    allowScripts: config.allowScripts ?? false,
    programs: checkPrograms(config),
    scriptMemoryBytes: config.scriptMemoryBytes ?? null,
    secretsDir: checkSecretsDir(config.secretsDir ?? null),
    ownKeyFiles: ownKeyFilesOf(config),
    maxFilesBytes: checkMaxFiles(config.maxFilesBytes ?? DEFAULT_MAX_FILES_BYTES),
    history: config.history ?? null,
    stateDir: config.stateDir ?? null,
    apiAccess: checkApiAccess(config, api),
  };
}

function ceilingsOf({ ceilings }: AgentConfig, agent: string): Ceiling[] {
  return CEILING_KINDS.flatMap((kind) => {
    const limit = ceilings?.[kind] ?? null;
    return limit === null ? [] : { kind, limit, agent };
  });
}

function checkPrograms(config: AgentConfig): Programs {
  const entries = Object.entries(programsIn(config)).flatMap(([name, named]) => {
    if (!named) return [];
    const tool = ENGINE_TOOLS.all().find(
      ({ traits, optionalProgram }) => (traits.program ?? optionalProgram) === name,
    )!;
    const { isPythonLocal: isLocal = false, sharedVariables = [] } = config;
    return [[name, { path: tool.findProgram!(named, process.env), isLocal, sharedVariables }]];
  });
  return Object.fromEntries(entries);
}

/** Rejects a `--publish` script that this agent may not run. Otherwise the error would be logged only at publication. */
function checkOwnScript(config: AgentConfig): void {
  const { planAtStart, allowScripts } = config;
  const { noun, traits } = toolOfDocument(planAtStart?.startsWith("{") ? JSON.parse(planAtStart) : {});
  const needed = PROGRAMS.find(({ option }) => option.name === traits.program)?.option;
  if (needed !== undefined && !(allowScripts && config[needed.name])) {
    const message = `--publish names a ${noun}, and this agent runs none`;
    throw invalidConfig(message, `add --allow-scripts and --${needed.name} ${needed.value}`);
  }
  if (allowScripts === true || !traits.hasCode) return;
  throw invalidConfig("--publish names a script, but this agent may not run scripts", "add --allow-scripts");
}

function ownKeyFilesOf({ swarmKeyFile, apiTokenFile, apiKey, remoteWrite: push }: AgentConfig): string[] {
  const files = [swarmKeyFile, apiTokenFile, apiKey, push?.tokenFile, push?.passwordFile, push?.keyFile];
  return files.filter((file) => typeof file === "string");
}

function checkSecretsDir(directory: string | null): string | null {
  if (directory === null) return null;
  try {
    readdirSync(directory);
    return directory;
  } catch (cause) {
    const isFile = (cause as NodeJS.ErrnoException).code === "ENOTDIR";
    throw invalidConfig(
      `--secrets-dir ${directory} cannot be read: ${isFile ? "it is not a directory" : fileReason(cause, "read")}`,
      "give a directory with one file for each secret, such as a mounted Kubernetes Secret",
      cause,
    );
  }
}

function checkMaxFiles(sizeBytes: number): number {
  if (Number.isInteger(sizeBytes) && sizeBytes > 0 && sizeBytes <= MAX_FILES_SIZE_BYTES) return sizeBytes;
  throw invalidConfig(
    `--max-files-size of ${sizeBytes} bytes is out of range`,
    "choose a size above 0 and below 2 GiB",
  );
}

/** Rejects a name or zone that is too long, because peers would drop every message from this agent. */
function checkLength(text: string, flag: string): void {
  if (text.length <= MAX_NAME_LENGTH) return;
  throw invalidConfig(`${flag} has ${text.length} characters`, `shorten it to ${MAX_NAME_LENGTH} characters or fewer`);
}

/** Parses `--advertise`, and checks it like `--listen`: a tunnel or proxy exposes even an agent on loopback. */
function advertiseOf(config: AgentConfig, swarmKey: Uint8Array | null): Advertise | null {
  const advertise = config.advertise ? parseAdvertise(config.advertise) : null;
  if (advertise !== null && advertise !== "none") checkListen(advertise, swarmKey);
  return advertise;
}

function checkListen(listen: HostPort, swarmKey: Uint8Array | null): void {
  if (swarmKey !== null || isLoopback(listen.host)) return;
  throw new LoadswarmError(
    "KEY_MISSING",
    `without a swarm key an agent listens on loopback only, not on ${listen.host}: anyone who can reach it could join the swarm and generate load`,
    "create a key with `loadswarm keygen --out swarm.key`, copy the file to every agent, and start them with --swarm-key swarm.key",
  );
}

/**
 * Returns which targets the agent may send load to. An agent that listens beyond loopback must list its allowed
 * targets. Any other agent may omit the list, and can then send load only to loopback addresses.
 */
export function guardOf(allowTargets: readonly string[], listen: HostPort | null): GuardPolicy {
  for (const entry of allowTargets) checkAllowEntry(entry);
  if (allowTargets.length > 0) return { allow: allowTargets };
  if (listen === null || isLoopback(listen.host)) return { loopbackOnly: true };
  throw invalidConfig(
    `an agent that listens on ${listen.host} needs to know which targets it may send load to`,
    "list them, for example: --allow-target 10.20.0.0/16,shop.example.com",
  );
}

/** Checks only the URL's syntax. Whether the target is allowed is checked when `POST /tests` publishes its plan. */
function checkTargetUrl(url: string | null): string | null {
  if (url === null || /^https?:$/.test(URL.parse(url)?.protocol ?? "")) return url;
  throw invalidConfig(
    `--target-url ${JSON.stringify(url)} is not an HTTP URL`,
    "give the full URL: --target-url http://host:port/path",
  );
}

function checkOperators(operators: readonly string[]): readonly string[] {
  const invalid = operators.find((operator) => !isOperator(operator));
  if (invalid === undefined) return operators;
  throw invalidConfig(
    `--operators ${JSON.stringify(invalid)} is not an operator's public key`,
    "use the public key that `loadswarm keygen --operator --out operator.key` prints: --operators ed25519:…",
  );
}

/** Rejects an allow-list entry that can never match, so that the mistake shows at startup and not as a blocked run. */
export function checkAllowEntry(entry: string): void {
  const problem = allowEntryError(entry);
  if (problem === null) return;
  throw invalidConfig(
    `--allow-target ${JSON.stringify(entry)} ${problem}`,
    "give addresses, CIDR blocks and host names: --allow-target 192.0.2.7,10.20.0.0/16,shop.example.com",
  );
}

export function readSwarmKey(file: string): Uint8Array {
  const keygenHint = "create one with `loadswarm keygen --out swarm.key`";
  if (!existsSync(file)) throw new LoadswarmError("KEY_MISSING", `there is no swarm key at ${file}`, keygenHint);
  const hint = "give the file that `loadswarm keygen --out FILE` created, and make sure that this user can read it";
  const key = readOptionFile("the swarm key", file, hint);
  if (!/^\/key\/swarm\/psk\/1\.0\.0\/\r?\n\/base16\/\r?\n[0-9a-f]{64}\s*$/i.test(key)) {
    throw invalidConfig(`${file} is not a swarm key`, keygenHint);
  }
  return new TextEncoder().encode(key.trim());
}
