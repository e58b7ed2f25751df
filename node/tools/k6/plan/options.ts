// Formats options as k6 does in `inspect`, archives and `exec.test.options`. Every key is present, and null if unset.

import { mapValues } from "../../../plan/syntax/is-map.ts";
import { readDuration } from "../../../plan/syntax/units.ts";
import { OPTIONS } from "./option-table.ts";

type Entries = Record<string, unknown>;
type Threshold = string | Entries;

const SCENARIO_KEYS = "executor startTime gracefulStop env exec tags";
const EXECUTOR_KEYS = new Map([
  ["shared-iterations", "vus iterations maxDuration"],
  ["per-vu-iterations", "vus iterations maxDuration"],
  ["constant-vus", "vus duration"],
  ["ramping-vus", "startVUs stages gracefulRampDown"],
  ["constant-arrival-rate", "rate timeUnit duration preAllocatedVUs maxVUs"],
  ["ramping-arrival-rate", "startRate timeUnit stages preAllocatedVUs maxVUs"],
  ["externally-controlled", "vus duration maxVUs"],
]);

const IS_DURATION = /^(duration|startTime|gracefulStop|gracefulRampDown|timeUnit|delayAbortEval)$|(Timeout|Duration)$/;

const SYSTEM_TAGS =
  "check error error_code expected_response group method name proto scenario service status subproto tls_version url";

export const DEFAULT_TREND_STATS = ["avg", "min", "med", "max", "p(90)", "p(95)"];

/** Adds the defaults of `summaryTrendStats` and `systemTags`, which k6 shows even if they are not set. */
export function withDefaults(options: Readonly<Entries>): Entries {
  return { summaryTrendStats: DEFAULT_TREND_STATS, systemTags: SYSTEM_TAGS.split(" "), ...options };
}

/** Returns the one scenario that `vus`, `duration`, `iterations` and `stages` stand for. */
export function scenarioOfShortcuts({ vus, duration, iterations, stages }: Readonly<Entries>): Entries {
  if (iterations !== undefined) return { executor: "shared-iterations", vus, iterations, maxDuration: duration };
  if (duration !== undefined) return { executor: "constant-vus", vus, duration };
  if (Array.isArray(stages) && stages.length > 0) return { executor: "ramping-vus", startVUs: vus, stages };
  // Since k6 2.1, `vus` alone runs as many iterations as there are VUs.
  if (stages === undefined && vus !== undefined) return { executor: "shared-iterations", vus, iterations: vus };
  return { executor: "per-vu-iterations" };
}

/** Adds the defaults. If there are no scenarios, adds the one that `vus`, `duration` and the like imply. */
export function derivedOptions(options: Readonly<Entries>): Entries {
  const hasScenarios = Object.keys(options.scenarios ?? {}).length > 0;
  return {
    ...withDefaults(options),
    ...(hasScenarios ? {} : { scenarios: { default: scenarioOfShortcuts(options) } }),
  };
}

export function asK6Writes(options: Readonly<Entries>): Entries {
  const { scenarios, thresholds, systemTags, dns = {} } = options as Record<string, Entries | undefined>;
  const keys = Object.entries(OPTIONS)
    .filter(([key, { written }]) => written === undefined || (written === "if set" && key in options))
    .map(([key]) => key);
  return {
    ...filled(keys.join(" "), options),
    scenarios: scenarios === undefined ? null : mapValues(scenarios, (scenario) => scenarioOf(scenario as Entries)),
    dns: filled("ttl select policy", dns),
    thresholds:
      thresholds === undefined ? null : mapValues(thresholds, (list) => (list as Threshold[]).map(thresholdOf)),
    systemTags: (systemTags as string[] | undefined)?.toSorted() ?? null,
  };
}

function scenarioOf(scenario: Entries): Entries {
  const own = EXECUTOR_KEYS.get(String(scenario.executor)) ?? "";
  return {
    ...filled(`${SCENARIO_KEYS} ${own}`, scenario),
    ...("options" in scenario && { options: scenario.options }),
  };
}

function thresholdOf(threshold: Threshold): unknown {
  if (typeof threshold === "string") return threshold;
  if (threshold.abortOnFail !== true) return threshold.threshold;
  // k6 does not have `window`, and ignores it. An archive that lacked it would abort at another time than its script.
  return filled(`threshold abortOnFail delayAbortEval ${"window" in threshold ? "window" : ""}`, threshold);
}

function filled(keys: string, entries: Readonly<Entries>): Entries {
  const valueOf = (key: string, value: unknown): unknown => {
    if (key === "stages") return (value as Entries[]).map((stage) => filled("duration target", stage));
    const read = IS_DURATION.test(key) ? readDuration(value) : null;
    return read?.ok ? goDuration(read.value) : value;
  };
  const names = keys.split(" ").filter((key) => key !== "");
  return Object.fromEntries(names.map((key) => [key, entries[key] === undefined ? null : valueOf(key, entries[key])]));
}

/** Writes a duration as Go does, such as `2m0s`. */
export function goDuration(ms: number): string {
  if (ms > 0 && ms < 1000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000)];
  const seconds = Number(((ms % 60_000) / 1000).toFixed(9));
  return `${hours > 0 ? `${hours}h` : ""}${minutes > 0 ? `${minutes % 60}m` : ""}${seconds}s`;
}
