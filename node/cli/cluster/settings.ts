// Computes a swarm's settings from the flags of `up` and the settings that an earlier `up` stored.

import { checkAllowEntry } from "../../agent/config/config.ts";
import { checkGrafanaUrl } from "../../agent/config/grafana-config.ts";
import { checkPushInterval, checkPushUrl } from "../../agent/config/push-target.ts";
import { checkDetail, checkHistograms } from "../../agent/config/remote-write-config.ts";
import { BROWSER_VUS_PER_CORE, browserMemoryMiB, defaultMemoryMiB, MIB, threadsWithin } from "../../budget/sizes.ts";
import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { ownVersion } from "../../common/version.ts";
import type { Summary } from "../../core/summary-type.ts";
import { parseOption } from "../../loader/options/spec.ts";
import type { Plan } from "../../plan/types.ts";
import { PROGRAMS } from "../../tools/flags.ts";
import { CEILINGS } from "../args/ceiling-options.ts";
import { COMMAND_SPECS } from "../args/command-specs.ts";
import { capacityFor } from "../capacity/capacity.ts";
import { type PushingSwarm, type PushSettings, pushesSentence } from "../capacity/pushes.ts";
import { estimateOf } from "../capacity/workload.ts";
import type { Invocation } from "../invocation.ts";
import { toolOf } from "../tools.ts";
import { SECRET_NAMES } from "./keys.ts";
import { checkImage, checkObjectName } from "./names.ts";
import { type Fields, manifest } from "./objects.ts";
import { givenPlacement, type Placement } from "./placement.ts";
import { agentIn, readPatch } from "./pod-patch.ts";
import { amountsIn } from "./resource-policies.ts";
import { givenSite, type Site } from "./sites.ts";

/** The settings are stored in the cluster as JSON, so fields may be added but not renamed or removed. */
export interface Settings extends Site, Placement, PushSettings {
  /** Null means the default image: the repository in the Helm chart's values, tagged with this version. */
  readonly image: string | null;
  readonly isDaemonSet: boolean;
  /** The size of the Deployment. If `isDaemonSet` is true, the Deployment runs in addition to the DaemonSet. */
  readonly replicas: number;
  readonly millicores: number;
  /** The CPU limit, if the namespace does not allow the usual one, or if the patch has lowered the request. */
  readonly limitMillicores?: number | undefined;
  readonly memoryMiB: number;
  /** The user's patch of the pod template. */
  readonly patch?: Fields | undefined;
  /** The names of the Secrets whose keys tests may read. */
  readonly secrets?: readonly string[];
  readonly allowTargets: readonly string[];
  /** The ceilings are in iterations per second, VUs and milliseconds. */
  readonly allowRate?: number | undefined;
  readonly allowVus?: number | undefined;
  readonly allowDurationMs?: number | undefined;
  readonly remoteWriteUrl: string;
  readonly grafanaUrl: string;
  /** Flags such as `hasLocust`, which say whether the image includes that tool. */
  readonly [field: `has${string}`]: boolean | undefined;
  readonly pullSecret: string;
  /** If this is empty, each pod keeps the history in a volume of its own. */
  readonly historyClaim: string;
  /** True if the cluster assigns user ids, as OpenShift does. The pods then specify none. */
  readonly assignsUserIds: boolean;
  /** The pods do without these of their sysctls. */
  readonly forbiddenSysctls?: readonly string[];
}

export const DEFAULTS: Settings = {
  image: null,
  isDaemonSet: false,
  replicas: 3,
  millicores: 2000,
  memoryMiB: defaultMemoryMiB(2),
  allowTargets: [],
  remoteWriteUrl: "",
  grafanaUrl: "",
  pullSecret: "",
  historyClaim: "",
  assignsUserIds: false,
  tolerations: [],
  nodeSelector: [],
  zone: "",
  join: [],
  mesh: "closed",
  meshFrom: [],
};

/** The lowest --memory that is accepted. An idle agent uses half of it. */
export const MIN_MEMORY_MIB = 256;
/** The upper limit for --agents. No larger swarm has been simulated, so a higher number is most likely a typo. */
const MAX_REPLICAS = 10_000;

/** Returns the settings that the flags change. @throws LoadswarmError USAGE, CONFIG_INVALID */
export function givenSettings(values: Invocation<"up">["values"]): Partial<Settings> {
  const { image, agents, daemonset, cpu, memory } = values;
  const { "allow-target": allowTargets, "remote-write-url": remoteWriteUrl, "pull-secret": pullSecret } = values;
  if ([agents !== null, daemonset, values.for !== null].filter(Boolean).length > 1)
    throw usageError("--agents, --daemonset and --for each decide the number of agents", "Give one of them.");
  const tooMany = (["agents", "max-agents"] as const).find((name) => (values[name] ?? 0) > MAX_REPLICAS);
  if (tooMany !== undefined)
    throw usageError(`--${tooMany} is above ${MAX_REPLICAS}`, "Give fewer agents more cores with --cpu.");
  if (memory !== null && memory < MIN_MEMORY_MIB * 2 ** 20)
    throw usageError(`--memory is below ${MIN_MEMORY_MIB}MiB`, "Give it with its unit, as in --memory 1GiB.");
  for (const entry of allowTargets ?? []) checkAllowEntry(entry);
  if (remoteWriteUrl) {
    const login = "for a receiver that needs a login, install the chart: see docs/kubernetes.md";
    checkPushUrl(remoteWriteUrl, "--remote-write-url", { example: "http://prometheus:9090/api/v1/write", login });
  }
  if (pullSecret) checkObjectName("--pull-secret", pullSecret);
  const { "history-claim": historyClaim, "grafana-url": grafanaUrl } = values;
  if (historyClaim) checkObjectName("--history-claim", historyClaim);
  return {
    ...(image !== null && { image: checkImage(image) }),
    ...(agents !== null && { replicas: agents }),
    ...((daemonset || agents !== null || values.for !== null) && { isDaemonSet: daemonset }),
    ...(cpu !== null && { millicores: millicoresOf(cpu), limitMillicores: undefined }),
    ...(values.patch !== null && { patch: values.patch === "" ? undefined : readPatch(values.patch) }),
    ...(values.secret !== null && { secrets: [...new Set(values.secret)].map(checkSecret) }),
    ...(memory !== null && { memoryMiB: Math.ceil(memory / 2 ** 20) }),
    ...(allowTargets !== null && { allowTargets }),
    ...(remoteWriteUrl !== null && { remoteWriteUrl }),
    ...(grafanaUrl !== null && { grafanaUrl: grafanaUrl && checkGrafanaUrl(grafanaUrl) }),
    ...Object.fromEntries(
      PROGRAMS.flatMap((program) => {
        const isWanted = values[program.imageFlag.name];
        return isWanted === null ? [] : [[fieldOf(program), isWanted]];
      }),
    ),
    ...(pullSecret !== null && { pullSecret }),
    ...(historyClaim !== null && { historyClaim }),
    ...givenCeilings(values),
    ...givenPushes(values),
    ...givenPlacement(values),
    ...givenSite(values),
  };
}

function givenCeilings(values: Invocation<"up">["values"]): Partial<Settings> {
  const fields = { "allow-rate": "allowRate", "allow-vus": "allowVus", "allow-duration": "allowDurationMs" } as const;
  const given = CEILINGS.flatMap((spec) => {
    const text = values[spec.name];
    if (text === null) return [];
    return [[fields[spec.name], text === "" ? undefined : parseOption(spec, text, `--${spec.name}`, "USAGE")]];
  });
  return Object.fromEntries(given);
}

function checkSecret(name: string): string {
  if (!SECRET_NAMES.includes(name)) return checkObjectName("--secret", name);
  throw usageError(`--secret ${name} would let every test read the swarm's keys`, "Give a Secret of your own.");
}

/** Returns the memory of agents that get more cores or a browser without --memory. It is never lowered, since a user may have set it. */
export function memoryFor(settings: Settings, earlier: Settings): number {
  const threads = threadsOf(settings);
  const hasMore = threads > Math.max(threadsOf(earlier), threadsOf(DEFAULTS));
  const ofBrowser = settings["hasBrowser"] ? browserMemoryMiB(BROWSER_VUS_PER_CORE * threads) : 0;
  const needsMore = hasMore || (ofBrowser > 0 && (!earlier["hasBrowser"] || threads > threadsOf(earlier)));
  return Math.max(earlier.memoryMiB, needsMore ? defaultMemoryMiB(threads) + ofBrowser : 0);
}

/** Returns the load threads that each agent is asked for: one for each core of its limit, unless the patch sets them. */
function threadsOf(settings: Settings): number {
  const agent = agentIn(settings.patch);
  const stated = Number(agent?.["env"]?.find(({ name }: Fields) => name === "LOADSWARM_WORKERS")?.value);
  if (stated >= 1) return stated;
  const usual = agent?.["resources"]?.limits?.cpu === null ? settings.millicores : cpuLimitOf(settings);
  return Math.ceil((amountsIn(settings.patch, "cpu").limit ?? usual) / 1000);
}

/** Returns a warning if the agents' memory holds fewer load threads than they are asked for. */
export function threadLines(settings: Settings): string[] {
  const { memoryMiB } = settings;
  const wanted = threadsOf(settings);
  const threads = threadsWithin({ memoryBytes: memoryMiB * MIB, files: Infinity }, wanted);
  if (threads === wanted) return [];
  const advice = `give them ${defaultMemoryMiB(wanted)} MiB with --memory or in the patch, or give them fewer cores`;
  return [`warning: with ${memoryMiB} MiB, each agent starts only ${threads} of ${wanted} load threads; ${advice}`];
}

/** The usual limit is in whole cores, because a fraction throttles a load thread in the middle of a request. */
export function cpuLimitOf({ millicores, limitMillicores }: Settings): number {
  return Math.max(millicores, limitMillicores ?? 1000 * Math.ceil(millicores / 1000));
}

function givenPushes(values: Invocation<"up">["values"]): PushSettings {
  const { "remote-write-interval": intervalMs, "remote-write-histograms": kind, "metrics-detail": detail } = values;
  if (intervalMs !== null) checkPushInterval(intervalMs, "--remote-write-interval");
  return {
    ...(intervalMs !== null && { intervalMs }),
    ...(kind !== null && { histograms: checkHistograms(kind) }),
    ...(detail !== null && { detail: checkDetail(detail) }),
  };
}

/** Describes how many metrics the agents push, because receivers have quotas. Returns [] if remote write is off. */
export function pushLines(settings: Settings, agents: number, test?: PushingSwarm["test"]): string[] {
  const workers = threadsOf(settings);
  return settings.remoteWriteUrl === "" ? [] : [pushesSentence({ ...settings, agents, workers, test })];
}

function millicoresOf(text: string): number {
  const [, amount, isMilli] = /^(\d*\.?\d+)(m?)$/.exec(text) ?? [];
  const millicores = Math.round(Number(amount) * (isMilli ? 1 : 1000));
  if (millicores >= 1 && millicores <= 1_024_000) return millicores;
  const message = `--cpu ${JSON.stringify(text)} is not a number of cores from 1m to 1024`;
  throw usageError(message, "Write it as 2, 0.25 or 250m.");
}

type Program = (typeof PROGRAMS)[number];

const fieldOf = ({ imageFlag: { name } }: Program) => `has${name[0]!.toUpperCase()}${name.slice(1)}` as const;

export function programsOf(settings: Settings): Program[] {
  return PROGRAMS.filter((program) => settings[fieldOf(program)]);
}

/**
 * Returns the agents' image. The default repository is read from the Helm chart's values, where the release process
 * writes it.
 * @throws LoadswarmError USAGE if no released image has all requested tools
 */
export function imageOf(settings: Settings): string {
  if (settings.image !== null) return settings.image;
  const [name = "image", other] = programsOf(settings).map(({ imageFlag }) => imageFlag.name);
  if (other !== undefined) {
    const hint = `Give --image one that has both, or turn one off, as in --${name}=false.`;
    throw usageError(`no image of loadswarm serves both --${name} and --${other}`, hint);
  }
  return `${manifest("chart/values.yaml")[name].repository}:${ownVersion()}`;
}

/** Returns the swarm size that `plan-capacity` would compute for a test by default. @throws LoadswarmError */
export function sizeFor(
  file: string,
  plan: Plan,
  settings: Settings,
  measured: Summary | null,
  io: Io,
): Partial<Settings> {
  const usual = (name: string) =>
    COMMAND_SPECS["plan-capacity"].options.find((each) => each.name === name)!.default as number;
  const { workload, exchangeBytes, notes } = estimateOf(plan, toolOf(plan).cost, measured);
  const cores = settings.millicores / 1000;
  const machines = {
    // Add one core, because `capacityFor` reserves one core of each node for the system.
    nodeCores: Math.ceil(cores) + 1,
    nodes: null,
    requestsPerCore: (workload.cost.requestsPerCore * cores) / Math.ceil(cores),
    targetAddresses: usual("target-addresses"),
    exchangeBytes,
    nodeGbps: usual("node-gbps"),
    ports: usual("ports"),
    conntrack: usual("conntrack"),
  };
  const { agents, fits, perAgent } = capacityFor(workload, machines);
  // Only the request is guaranteed, so the test is sized by it even if a patch has left a higher limit.
  const size = threadsOf(settings) > Math.ceil(cores) ? `a request of ${cores} CPU` : `--cpu ${cores}`;
  const estimate = `loadswarm plan-capacity ${file} --node-cores ${machines.nodeCores}`;
  if (!fits) {
    const hint = `See which limit it reaches: ${estimate}`;
    throw usageError(`no number of agents with ${size} can run ${file}`, hint);
  }
  io.stderr.write(`${printable(file)} needs ${agents} agents with ${size}\n`);
  const remedy = `of these flags, up takes only --measured; add the others to "${estimate}", and give its result with --agents and --memory`;
  for (const note of [...notes, ...(measured === null ? [remedy] : []), ...pushLines(settings, agents, workload)])
    io.stderr.write(`  note: ${printable(note)}\n`);
  const needs = programFor(plan, settings);
  return {
    ...needs,
    replicas: agents,
    memoryMiB: Math.max(needs.memoryMiB ?? settings.memoryMiB, perAgent.minMemoryMiB),
  };
}

/** Returns the settings that give the agents the program that a test needs, such as Locust, and its memory. */
export function programFor(plan: Plan, settings: Settings): Partial<Settings> {
  const program = PROGRAMS.find(({ option }) => option.name === plan.program);
  if (program === undefined) return {};
  const flag = { [fieldOf(program)]: true };
  return { ...flag, memoryMiB: memoryFor({ ...settings, ...flag }, settings) };
}

export function described(settings: Settings): string {
  const { isDaemonSet, replicas, millicores, memoryMiB } = settings;
  const agents = isDaemonSet ? "an agent on each labelled node" : replicas === 1 ? "1 agent" : `${replicas} agents`;
  const threads = threadsOf(settings);
  const cpu = `${millicores / 1000} CPU${threads === Math.ceil(millicores / 1000) ? "" : ` for ${threads} load threads`}`;
  return `${agents} (${imageOf(settings)}, ${cpu}, ${memoryMiB} MiB)`;
}
