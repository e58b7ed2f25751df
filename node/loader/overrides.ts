// Applies flags such as --rate, --vus and --insecure to the document of a plan.

import { usageError } from "../common/errors.ts";
import { isTraceLink, TRACE_LINK_RULE } from "../common/trace-link.ts";
import { executorDurationMs } from "../plan/schedule/duration.ts";
import { hasFixedIterations } from "../plan/schedule/iteration-shares.ts";
import { peakRateOf } from "../plan/schedule/scaling.ts";
import { lastScenariosOf } from "../plan/schedule/sequence.ts";
import { parseAddressRanges } from "../plan/syntax/address-ranges.ts";
import { FOREVER, FOREVER_MS, isForever } from "../plan/syntax/forever.ts";
import { formatDuration } from "../plan/syntax/units.ts";
import { toolOfDocument } from "../plan/tools.ts";
import type { ArrivalRateExecutor, Executor, Plan, RampingVusExecutor, Scenario } from "../plan/types.ts";
import type { SourceValues } from "./options/source-options.ts";
import { parseZones } from "./options/zones.ts";

type Written = Record<string, unknown>;
export type Document = Written & { scenarios: Record<string, Written> };

/** The keys of a scenario that belong to its executor. They are removed when the executor is replaced. */
const EXECUTOR_KEYS = [
  ["executor", "duration", "stages", "maxDuration", "iterations"],
  ["rate", "startRate", "timeUnit", "preAllocatedVUs", "maxVUs"],
  ["vus", "startVUs", "gracefulRampDown"],
].flat();

/** Returns an executor that starts `vus` users at `spawnRate` per second. `lengthMs` includes the ramp, as in Locust. */
export function usersOf(vus: number, spawnRate: number | null, lengthMs: number): Written {
  if (spawnRate === null) return { executor: "constant-vus", vus, duration: formatDuration(lengthMs) };
  const rampMs = Math.round((vus / spawnRate) * 1000);
  const stages =
    rampMs < lengthMs
      ? [
          { duration: formatDuration(rampMs), target: vus },
          { duration: isForever(lengthMs) ? FOREVER : formatDuration(lengthMs - rampMs), target: vus },
        ]
      : [{ duration: formatDuration(lengthMs), target: Math.max(1, Math.floor((spawnRate * lengthMs) / 1000)) }];
  return { executor: "ramping-vus", startVUs: 0, stages };
}

/**
 * Applies --rate, --vus and --duration to the scenarios that no other starts after, so that seeding runs as written. Returns
 * a warning if that leaves some load unchanged.
 */
export function overrideLoad(document: Document, plan: Plan, file: string, values: SourceValues): string | null {
  const { rate = null, duration = null, vus = null } = values;
  if ((rate ?? duration ?? vus) === null) return null;
  const load = lastScenariosOf(plan);
  if (vus !== null) refuseCleanupAsLoad(plan, "--vus");
  if (vus !== null) replaceByUsers(document, load, vus, values["spawn-rate"] ?? null, duration);
  else if (duration !== null && [duration, ...load.map(lengthMsOf)].some(isForever)) {
    const warning = overrideLoad(document, plan, file, { ...values, duration: null });
    if (isForever(duration)) holdForever(document, load);
    else endAfter(document, load, duration);
    return warning;
  } else if (rate !== null || load.filter(isPaced).length === 1) return overridePaced(document, plan, file, values);
  else stretchAll(document, load, duration!);
  return awaitedLoadWarning(plan);
}

export function awaitedLoadWarning(plan: Plan): string | null {
  const load = lastScenariosOf(plan);
  const unchanged = plan.scenarios.filter((one) => !load.includes(one) && !isSeeding(one));
  if (unchanged.length === 0) return null;
  return `only the load of ${namesOf(load)} is changed; ${namesOf(unchanged)} will run as written, because of startAfter`;
}

/** Throws if new executors would turn what looks like a cleanup into the load. It may well delete something. */
export function refuseCleanupAsLoad(plan: Plan, what: string): void {
  const load = lastScenariosOf(plan);
  const awaited = plan.scenarios.filter((one) => !load.includes(one) && !isSeeding(one));
  if (awaited.length === 0 || !load.every(({ executor }) => hasFixedIterations(executor))) return;
  const message = `${what} would repeat ${namesOf(load)}, because only the scenarios that nothing waits for count as the load`;
  throw usageError(
    message,
    `If ${namesOf(awaited)} is the load, make ${namesOf(load)} the teardown. Or set the load in the file.`,
  );
}

/** Any other scenario that others wait for may be the load that the user means. */
const isSeeding = ({ executor, after }: Scenario): boolean => hasFixedIterations(executor) && after === undefined;
export const namesOf = (all: readonly { readonly name: string }[]): string => all.map(({ name }) => name).join(", ");
const lengthMsOf = ({ executor }: Scenario): number => executorDurationMs(executor);
export const isPaced = (one: Scenario): one is Scenario & { executor: ArrivalRateExecutor } => "curve" in one.executor;

/** --rate also finds a plan's only rate in a scenario that others wait for. */
function overridePaced(document: Document, plan: Plan, file: string, values: SourceValues): string | null {
  const { rate = null, duration = null } = values;
  const load = lastScenariosOf(plan);
  const paced = (load.some(isPaced) ? load : plan.scenarios).filter(isPaced);
  if (paced.length !== 1) {
    const message = `--rate needs exactly one arrival-rate scenario; ${file} has ${paced.length}`;
    throw usageError(message, `Multiply the whole test with --factor, or set the rates in ${file}.`);
  }
  const { name, executor } = paced[0]!;
  const timeFactor = duration === null ? 1 : duration / executorDurationMs(executor);
  scaleArrivals(document.scenarios[name]!, executor, rate, timeFactor);
  const others = plan.scenarios.filter((one) => one.name !== name && (load.includes(one) || !isSeeding(one)));
  if (others.length === 0) return null;
  return `--rate and --duration change only the arrival-rate scenario; ${namesOf(others)} will run as written${rate === null ? "" : ", whereas --factor multiplies all"}`;
}

/** Scales a rate curve so that its peak is `rate`. The old peak is never zero, because a plan without load is invalid. */
function scaleArrivals(
  scenario: Written,
  executor: ArrivalRateExecutor,
  rate: number | null,
  timeFactor: number,
): void {
  const { curve } = executor;
  const peak = peakOf(executor);
  const rateFactor = rate === null ? 1 : rate / peak;
  scenario["timeUnit"] = "1s";
  if (executor.kind === "constant-arrival-rate") {
    scenario["rate"] = peak * rateFactor;
    scenario["duration"] = stretched(executorDurationMs(executor), timeFactor);
    return;
  }
  scenario["startRate"] = curve.startPerSecond * rateFactor;
  scenario["stages"] = curve.stages.map((stage, i) => ({
    ...(scenario["stages"] as Written[])[i],
    duration: stretched(stage.durationMs, timeFactor),
    target: stage.targetPerSecond * rateFactor,
  }));
}

function stretched(durationMs: number, factor: number): string {
  return isForever(durationMs) ? FOREVER : formatDuration(durationMs * factor);
}

/** Applies --duration forever. A ramp runs to its peak and stays there. Fixed numbers of iterations are unchanged. */
function holdForever(document: Document, scenarios: readonly Scenario[]): void {
  const timed = scenarios.filter(({ executor }) => !hasFixedIterations(executor));
  if (timed.length === 0)
    throw usageError("--duration forever needs --vus here", "The plan counts iterations and has no length.");
  for (const { name, executor } of timed) {
    const written = document.scenarios[name]!;
    const stages = written["stages"] as Written[] | undefined;
    if (stages === undefined) {
      written["duration"] = FOREVER;
      continue;
    }
    const targets =
      "curve" in executor
        ? executor.curve.stages.map((stage) => stage.targetPerSecond)
        : (executor as RampingVusExecutor).stages.map((stage) => stage.target);
    const peak = targets.indexOf(Math.max(...targets));
    const ramp = stages.slice(0, peak + 1).filter((stage) => stage["duration"] !== FOREVER);
    written["stages"] = [...ramp, { ...stages[peak], duration: FOREVER }];
  }
}

/** Makes each endless scenario end `lengthMs` after the start of the load. Ramps keep their speed. */
function endAfter(document: Document, scenarios: readonly Scenario[], lengthMs: number): void {
  for (const scenario of scenarios.filter(({ executor }) => isForever(executorDurationMs(executor)))) {
    const written = document.scenarios[scenario.name]!;
    const leftMs = lengthMs - (endMsOf(scenario) - FOREVER_MS);
    if (leftMs <= 0)
      throw usageError(`--duration ends before ${scenario.name} has started or ramped up`, "Give a longer one.");
    ((written["stages"] as Written[] | undefined)?.at(-1) ?? written)["duration"] = formatDuration(leftMs);
  }
}

/** The `startTime` of a scenario with `startAfter` is a pause before the load, and not a part of it. */
const delayMsOf = ({ after, startTimeMs }: Scenario): number => (after === undefined ? startTimeMs : 0);
const endMsOf = (scenario: Scenario): number => delayMsOf(scenario) + lengthMsOf(scenario);

/**
 * Stretches all times by one factor, so that the load lasts `lengthMs` and the scenarios keep their order. The `maxDuration` of
 * fixed iterations is only a limit, ten minutes by default, so it counts only if no scenario has a length.
 */
function stretchAll(document: Document, scenarios: readonly Scenario[], lengthMs: number): void {
  const timed = scenarios.filter(({ executor }) => !hasFixedIterations(executor));
  const factor = lengthMs / Math.max(...(timed.length > 0 ? timed : scenarios).map(endMsOf));
  for (const scenario of scenarios) {
    const { name, executor } = scenario;
    const written = document.scenarios[name]!;
    const delayMs = delayMsOf(scenario) * factor;
    if (delayMs > 0) written["startTime"] = formatDuration(delayMs);
    if ("curve" in executor) scaleArrivals(written, executor, null, factor);
    else if (executor.kind === "constant-vus") written["duration"] = stretched(executor.durationMs, factor);
    else if (executor.kind !== "ramping-vus")
      written["maxDuration"] = formatDuration(
        Math.min(executor.maxDurationMs * factor, lengthMs > delayMs ? lengthMs - delayMs : Infinity),
      );
    else
      written["stages"] = executor.stages.map((stage) => ({
        duration: stretched(stage.durationMs, factor),
        target: stage.target,
      }));
  }
}

/** Applies --vus. All scenarios run at once, like Locust's user classes, and get users in proportion to their load. */
function replaceByUsers(
  document: Document,
  scenarios: readonly Scenario[],
  vus: number,
  spawnRate: number | null,
  durationMs: number | null,
): void {
  if (vus < scenarios.length) {
    const message = `--vus ${vus} is fewer than the ${scenarios.length} scenarios of the plan`;
    throw usageError(message, "Every scenario needs at least one user.");
  }
  if (durationMs === null && scenarios.some(({ executor }) => "iterations" in executor))
    throw usageError("--vus needs --duration here", "The plan has no length. Give it one, or --iterations.");
  const lengthMs = durationMs ?? Math.max(...scenarios.map(endMsOf));
  replaceExecutors(document, scenarios, (i) => {
    const share = sharesOf(vus, scenarios)[i]!;
    return usersOf(share, spawnRate === null ? null : (spawnRate * share) / vus, lengthMs);
  });
}

/** Applies --iterations. As in k6, the users of --vus share them, and --duration is the longest that they may take. */
export function overrideIterations(document: Document, plan: Plan, iterations: number, values: SourceValues): void {
  const scenarios = lastScenariosOf(plan);
  const { length } = scenarios;
  const { rate = null, "spawn-rate": spawnRate = null, duration = null } = values;
  const vus = values.vus ?? length;
  if (rate !== null || spawnRate !== null || isForever(duration ?? 0))
    throw usageError("--iterations cannot be used with --rate, --spawn-rate or --duration forever", "Leave one out.");
  if (Math.min(vus, iterations) < length)
    throw usageError(
      `--iterations and --vus must be at least ${length}`,
      "Every scenario needs a user and an iteration.",
    );
  replaceExecutors(document, scenarios, (i) => {
    const share = sharesOf(iterations, scenarios)[i]!;
    const maxDuration =
      duration === null ? document.scenarios[scenarios[i]!.name]!["maxDuration"] : formatDuration(duration);
    return {
      executor: "shared-iterations",
      vus: Math.min(share, sharesOf(vus, scenarios)[i]!),
      iterations: share,
      maxDuration,
    };
  });
}

/** Gives each scenario a new executor that waits only for `startAfter`. */
export function replaceExecutors(
  document: Document,
  scenarios: readonly Scenario[],
  executorOf: (index: number) => Written,
): void {
  for (const [i, { name, after }] of scenarios.entries()) {
    const executor = executorOf(i);
    const dropped = [
      ...EXECUTOR_KEYS,
      ...(after === undefined ? ["startTime"] : []),
      ...("rate" in executor ? ["pacing"] : ["connections", "lateLimit", "arrivals"]),
    ];
    const kept = Object.entries(document.scenarios[name]!).filter(([key]) => !dropped.includes(key));
    document.scenarios[name] = { ...executor, ...Object.fromEntries(kept) };
  }
}

export function peakOf(executor: Executor): number {
  if ("curve" in executor) return peakRateOf(executor.curve);
  return "vus" in executor
    ? executor.vus
    : Math.max(executor.startVUs, ...executor.stages.map((stage) => stage.target));
}

/** Divides `total` into whole numbers in proportion to the scenarios' peaks. Each number is at least 1. */
export function sharesOf(total: number, scenarios: readonly Scenario[]): number[] {
  // A rate cannot be compared with a number of users, so if the plan has both, all scenarios get equal weights.
  const isMixed = new Set(scenarios.map(isPaced)).size > 1;
  const weights = scenarios.map(({ executor }) => (isMixed ? 1 : peakOf(executor)));
  const sum = weights.reduce((a, b) => a + b, 0);
  const exact = weights.map((weight) => (total * weight) / sum);
  const shares = exact.map((share) => Math.max(1, Math.floor(share)));
  for (let left = total - shares.reduce((a, b) => a + b, 0); left !== 0; left -= Math.sign(left)) {
    const needs = shares.map((share, i) =>
      left < 0 && share === 1 ? -Infinity : Math.sign(left) * (exact[i]! - share),
    );
    shares[needs.indexOf(Math.max(...needs))]! += Math.sign(left);
  }
  return shares;
}

/** Applies the flags that mean the same for a URL, a plan and a script. */
export function overrideSettings(document: Document, values: SourceValues): void {
  if (values.insecure) {
    const { ca: _unused, ...tls } = (document["tls"] ?? {}) as Written;
    document["tls"] = { ...tls, insecure: true };
  }
  if (typeof values.proxy === "string")
    document["proxy"] = values.proxy.includes("://") ? values.proxy : `http://${values.proxy}`;
  if (typeof values["local-ips"] === "string") overrideLocalAddresses(document, values["local-ips"]);
  if (typeof values["late-limit"] === "number") overrideLateLimit(document, values["late-limit"]);
  if (typeof values["max-connection-age"] === "number") {
    needOwnClient(document, "--max-connection-age");
    document["maxConnectionAge"] = formatDuration(values["max-connection-age"]);
  }
  if (typeof values["renew-every"] === "number") overrideRenewal(document, values["renew-every"]);
  overrideTrace(document, values);
  overrideRun(document, values);
}

/** Applies the flags that concern the run as a whole, whichever tool sends its load. */
export function overrideRun(document: Written, values: SourceValues): void {
  if (typeof values.label === "string") document["label"] = values.label;
  // A tool whose load cannot be scaled during a run has applied the factor while it read the test.
  if (values.factor === 1 || toolOfDocument(document).traits.hasFixedLoad) delete document["factor"];
  else if (typeof values.factor === "number") document["factor"] = values.factor;
  if (typeof values.zones === "string") document["zones"] = parseZones(values.zones);
  if (typeof values["backend-header"] === "string") document["backendHeader"] = values["backend-header"];
  if (values["no-samples"]) document["samples"] = false;
  overrideStart(document, values);
  overrideWarmUp(document, values);
}

export function overrideStart(document: Written, { "min-agents": minAgents, queue }: SourceValues): void {
  const given = { ...(typeof minAgents === "number" && { minAgents }), ...(queue === true && { queue }) };
  if (Object.keys(given).length > 0) document["start"] = { ...(document["start"] as Written | undefined), ...given };
}

/** `--warm-up 0` removes the key, so that the plan also runs on agents that do not know it. */
export function overrideWarmUp(document: Record<string, unknown>, { "warm-up": warmUpMs }: SourceValues): void {
  if (warmUpMs === 0) delete document["warmUp"];
  else if (typeof warmUpMs === "number") document["warmUp"] = formatDuration(warmUpMs);
}

function overrideRenewal(document: Document, everyMs: number): void {
  needOwnClient(document, "--renew-every");
  document["renewEvery"] = formatDuration(everyMs);
}

function needOwnClient(document: Document, flag: string): void {
  if (toolOfDocument(document).format().own !== undefined)
    throw usageError(`${flag} is only for URLs, plans, k6 scripts and Artillery files`, "Leave it out.");
}

function overrideTrace(document: Document, values: SourceValues): void {
  const { trace: sample = null, "trace-link": link = null, "trace-sampled-only": sampledOnly = false } = values;
  if (sample === null && link === null && !sampledOnly) return;
  const hint = "Write --trace 0.01 --trace-link 'https://traces.example.com/trace/{traceId}'.";
  needOwnClient(document, "--trace");
  if (sample === null && document["trace"] === undefined)
    throw usageError(`--trace-${link === null ? "sampled-only" : "link"} needs --trace`, hint);
  if (sample !== null && (sample < 0 || sample > 1))
    throw usageError(`--trace must be a fraction from 0 to 1, but is ${sample}`, hint);
  if (link !== null && !isTraceLink(link)) throw usageError(`--trace-link must be ${TRACE_LINK_RULE}`, hint);
  const written = document["trace"] as Written | undefined;
  document["trace"] = {
    ...written,
    ...(sample !== null && { sample }),
    ...(link !== null && { link }),
    ...(sampledOnly && { sampledOnly }),
  };
}

function overrideLocalAddresses(document: Document, list: string): void {
  if (parseAddressRanges(list) === null) {
    const hint = "Write --local-ips 10.0.0.2,10.0.0.5-10.0.0.9,10.0.1.0/24.";
    throw usageError("--local-ips must be addresses, ranges or CIDR blocks", hint);
  }
  // For a k6 script, the flag has already been applied as the option `localIPs`.
  if ((document["script"] as { options?: Written } | undefined)?.options?.["localIPs"] !== undefined) return;
  if (toolOfDocument(document).traits.hasCode)
    throw usageError("--local-ips is only for URLs, plans and k6 scripts", "Leave it out.");
  const defaults = (document["defaults"] ??= {}) as Written;
  // A scenario's `http` replaces `defaults.http` as a whole, so set the addresses in both.
  for (const owner of [defaults, ...Object.values(document.scenarios).filter((scenario) => "http" in scenario)])
    owner["http"] = { ...(owner["http"] as Written | undefined), localAddresses: list.split(",") };
}

function overrideLateLimit(document: Document, limitMs: number): void {
  if (toolOfDocument(document).format().own?.setLateLimit?.(document, limitMs)) return;
  const paced = Object.values(document.scenarios ?? {}).filter((scenario) => "rate" in scenario || isRamp(scenario));
  if (paced.length === 0)
    throw usageError("--late-limit needs a scenario with a rate", "VUs have no schedule to be late for.");
  for (const scenario of paced) scenario["lateLimit"] = formatDuration(limitMs);
}

const isRamp = ({ executor }: Written): boolean => executor === "ramping-arrival-rate";

/** Adds the tags of --tag to every scenario. */
export function overrideTags(document: Document, tags: readonly string[]): void {
  for (const tag of tags) {
    const [, name, value] = /^([^=]+)=(.*)$/s.exec(tag) ?? [];
    if (name === undefined) throw usageError(`--tag ${tag} is not NAME=VALUE`, "Write --tag build=42.");
    for (const scenario of Object.values(document.scenarios))
      scenario["tags"] = { ...(scenario["tags"] as Written | undefined), [name]: value };
  }
}

/** Returns the plan's text with `start.minAgents` capped at `agents`, because no other agent will join a local run. */
export function startingWith(agents: number, { plan, document }: { plan: Plan; document: string }): string {
  if (plan.start.minAgents <= agents) return document;
  const content = JSON.parse(document) as { start: object };
  return JSON.stringify({ ...content, start: { ...content.start, minAgents: agents } });
}
