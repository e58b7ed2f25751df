// Describes the load that a plan will generate, for `loadswarm validate`.

import { MAX_IN_FLIGHT_PER_WORKER } from "../budget/limits.ts";
import { printable } from "../common/printable.ts";
import { threadsNeeded } from "../engine/threads/vu-limit.ts";
import { durationMs } from "../plan/schedule/duration.ts";
import { iterationsOf, iterationsText, loadText } from "../plan/schedule/load-text.ts";
import { atOwnFactor } from "../plan/schedule/vu-time.ts";
import { isForever } from "../plan/syntax/forever.ts";
import { formatDuration } from "../plan/syntax/units.ts";
import { isHttpTarget } from "../plan/syntax/url.ts";
import { PLAN_TOOLS } from "../plan/tools.ts";
import type { Plan, Zone } from "../plan/types.ts";

export interface Description {
  readonly name: string;
  readonly targets: readonly string[];
  /** The path of the target URL, such as `/api`, which prefixes relative URLs. It is empty if there is no path. */
  readonly basePath: string;
  /** The swarm needs at least this many load threads to hold the plan's VUs. */
  readonly minLoadThreads: number;
  readonly durationMs: number;
  /** The plan schedules this many iterations. It is null if the number depends on how fast virtual users run. */
  readonly iterations: number | null;
  readonly zones?: readonly Zone[];
  /** For a Locust test, the names of the files that are sent to the agents. */
  readonly files?: readonly string[];
  readonly scenarios: readonly { readonly name: string; readonly executor: string; readonly load: string }[];
}

export function describePlan(written: Plan, basePath = ""): Description {
  const plan = atOwnFactor(written);
  const counts = plan.scenarios.map((scenario) => iterationsOf(scenario.executor));
  return {
    name: plan.name,
    targets: plan.targets,
    basePath,
    minLoadThreads: threadsNeeded(plan),
    ...(plan.zones && { zones: plan.zones }),
    ...(PLAN_TOOLS.of(plan).format().own?.filesOf && { files: Object.keys(plan.files ?? {}) }),
    durationMs: durationMs(plan),
    iterations: counts.includes(null) ? null : counts.reduce<number>((sum, count) => sum + count!, 0),
    scenarios: plan.scenarios.map((one) => ({ name: one.name, executor: one.executor.kind, load: loadText(one) })),
  };
}

/** Formats a description as one line for the plan and one line per scenario. The first line names `file`, if given. */
export function descriptionText(file: string | null, description: Description): string {
  const { name, basePath, minLoadThreads, scenarios, iterations, durationMs: lengthMs } = description;
  const first = description.targets.find(isHttpTarget);
  const targets = description.targets.map((target) => (target === first ? target + basePath : target));
  // A script has no targets to list, because it computes its URLs while it runs.
  const against = targets.length === 0 ? "" : ` against ${targets.join(", ")}`;
  const total = iterations === null ? "" : `, ${iterationsText(iterations)}`;
  const count = scenarios.length === 1 ? "1 scenario" : `${scenarios.length} scenarios`;
  const lines = [
    `${file === null ? "" : `${file}: ok: `}${name}${against}: ${count}${total} ${isForever(lengthMs) ? "until stopped" : `in ${formatDuration(lengthMs)}`}`,
  ];
  const width = Math.max(...scenarios.map((scenario) => scenario.name.length));
  for (const scenario of scenarios)
    lines.push(`  ${scenario.name.padEnd(width)}  ${scenario.executor}: ${scenario.load}`);
  const weights = description.zones?.map((zone) => `${zone.name}=${zone.weight}`);
  if (weights !== undefined) lines.push(`  zones: ${weights.join(", ")}`);
  if (description.files !== undefined) lines.push(`  agents get: ${description.files.join(", ")}`);
  if (minLoadThreads > 1) {
    const each = MAX_IN_FLIGHT_PER_WORKER.toLocaleString("en");
    lines.push(`  needs at least ${minLoadThreads} load threads in all, because each holds at most ${each} VUs`);
  }
  return `${lines.map(printable).join("\n")}\n`;
}
