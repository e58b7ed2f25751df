// Builds plans from command-line flags: a single GET for a URL, or a plan file with another rate or duration.

import { LoadswarmError } from "../../common/errors.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import type { ArrivalRateExecutor, Plan } from "../../plan/types.ts";
import type { LoadedPlan } from "./plan-file.ts";

/** The defaults of `run URL` send enough requests for percentiles, but too few to harm a target. */
const DEFAULT_RATE = 50;
const DEFAULT_DURATION_MS = 10_000;

export interface Overrides {
  /** The rate is in iterations per second for the whole swarm. */
  readonly rate: number | null;
  readonly durationMs: number | null;
  readonly vus: number | null;
}

/** Returns the text of a plan that sends GET requests to one URL. */
export function planOfUrl(url: URL, overrides: Overrides): string {
  if (overrides.vus !== null && overrides.rate !== null) {
    throw new LoadswarmError(
      "USAGE",
      "--vus and --rate cannot be used together",
      "Choose one: virtual users go as fast as the target responds, while a rate is independent of the target.",
    );
  }
  if (url.username !== "" || url.password !== "") {
    // Plans reject credentials too. The error omits the URL, because the output may end up in a log.
    throw new LoadswarmError(
      "USAGE",
      "the URL must not contain credentials",
      "Write a plan and send them in a header of the step.",
    );
  }
  const duration = formatDuration(overrides.durationMs ?? DEFAULT_DURATION_MS);
  const path = url.pathname + url.search;
  const load =
    overrides.vus === null
      ? { executor: "constant-arrival-rate", rate: overrides.rate ?? DEFAULT_RATE, duration }
      : { executor: "constant-vus", vus: overrides.vus, duration };
  return JSON.stringify({
    name: url.host.replace(/[^A-Za-z0-9._-]+/g, "-").slice(0, 64),
    target: url.origin,
    scenarios: { default: { ...load, flow: [{ get: path }] } },
  });
}

/** Returns the plan's text with the rate or duration overridden. A ramp keeps its shape, and `rate` sets its peak. */
export function withOverrides(loaded: LoadedPlan, file: string, overrides: Overrides): string {
  if (overrides.vus !== null) {
    throw new LoadswarmError("USAGE", "--vus can only be used with a URL", `Set vus in ${file}.`);
  }
  if (overrides.rate === null && overrides.durationMs === null) return loaded.document;
  const { name, executor } = onlyArrivalRate(loaded.plan, file);
  const { curve } = executor;
  // The peak and the length are never zero, because a plan without any load is invalid.
  const peak = Math.max(curve.startPerSecond, ...curve.stages.map((stage) => stage.targetPerSecond));
  const lengthMs = curve.stages.reduce((sum, stage) => sum + stage.durationMs, 0);
  const rateFactor = overrides.rate === null ? 1 : overrides.rate / peak;
  const timeFactor = overrides.durationMs === null ? 1 : overrides.durationMs / lengthMs;
  const document = JSON.parse(loaded.document) as { scenarios: Record<string, Record<string, unknown>> };
  const scenario = document.scenarios[name]!;
  scenario["timeUnit"] = "1s";
  if (executor.kind === "constant-arrival-rate") {
    scenario["rate"] = peak * rateFactor;
    scenario["duration"] = lengthMs * timeFactor;
  } else {
    scenario["startRate"] = curve.startPerSecond * rateFactor;
    scenario["stages"] = curve.stages.map((stage) => ({
      duration: stage.durationMs * timeFactor,
      target: stage.targetPerSecond * rateFactor,
    }));
  }
  return JSON.stringify(document);
}

/** Returns the plan's text with `start.minAgents` capped at `agents`, because no other agent will join a local run. */
export function startingWith(agents: number, { plan, document }: LoadedPlan): string {
  if (plan.start.minAgents <= agents) return document;
  const content = JSON.parse(document) as { start: object };
  return JSON.stringify({ ...content, start: { ...content.start, minAgents: agents } });
}

function onlyArrivalRate(plan: Plan, file: string): { name: string; executor: ArrivalRateExecutor } {
  const found = plan.scenarios.flatMap(({ name, executor }) => ("curve" in executor ? [{ name, executor }] : []));
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  const message = `--rate and --duration need exactly one arrival-rate scenario; ${file} has ${found.length}`;
  throw new LoadswarmError("USAGE", message, `Set the rates and durations in ${file}.`);
}
