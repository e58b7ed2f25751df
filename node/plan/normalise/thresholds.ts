// Converts the `thresholds` key of a document into thresholds.

import { DEFAULTS, LIMITS } from "../defaults.ts";
import type { Tags } from "../requests.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { type Values, isMap } from "../syntax/is-map.ts";
import { type Read, bad, good } from "../syntax/read-result.ts";
import {
  type DeclaredMetrics,
  isOnTarget,
  mayHaveWindow,
  READ_DELAY_METRIC,
  type Selector,
  readExpression,
  readSelector,
} from "../syntax/thresholds.ts";
import { formatDuration, ms } from "../syntax/units.ts";
import type { Threshold } from "../types.ts";
import { type KnownSteps, Selectable } from "./selectable.ts";

/** Windows are checked every two seconds, so a shorter one would leave results unjudged. */
const MIN_WINDOW_MS = 2000;

interface Known extends KnownSteps {
  readonly declared: DeclaredMetrics;
  /** These of the declared metrics are the gauges of queries. */
  readonly queried: DeclaredMetrics;
  readonly queryIntervalMs: number;
  readonly hasSteps: boolean;
}

export function readThresholds(
  written: unknown,
  known: Known,
  problems: Problem[],
  isValid: (path: Path) => boolean,
): { thresholds: Threshold[]; selectors: Map<string, Selector> } {
  const thresholds: Threshold[] = [];
  const selectors = new Map<string, Selector>();
  if (!isMap(written)) return { thresholds, selectors };
  const selectable = new Selectable(known);
  const { declared } = known;
  // Comparing a selector with every step is slow, so skip thresholds beyond the limit. The schema reports them.
  for (const [text, list] of Object.entries(written).slice(0, LIMITS.thresholds)) {
    const path = ["thresholds", text];
    const selector = readSelector(text, { declared, isKnown: (tag, value) => selectable.isKnown(tag, value) });
    const queried = selector.ok && known.queried.has(selector.value.metric) && ({ isQueried: true } as const);
    const tags = selector.ok ? selectedTags({ ...selector.value, ...queried }, selectable, known.hasSteps) : selector;
    if (!tags.ok) problems.push({ path, message: tags.message, atKey: true });
    if (!selector.ok || !Array.isArray(list)) continue;
    selectors.set(text, selector.value);
    const resolved = { ...selector.value, ...queried, ...(tags.ok && { tags: tags.value }) };
    const selectsAgents = known.hasSteps && selectable.selectsAgents(resolved.tags);
    for (const [i, item] of list.entries()) {
      const threshold = isValid([...path, i]) ? thresholdOf(item, resolved, [...path, i], known, problems) : null;
      if (threshold !== null) thresholds.push(selectsAgents ? { ...threshold, selectsAgents } : threshold);
    }
  }
  return { thresholds, selectors };
}

/** A test without steps, such as a script, sets its tags at run time, so any selector is accepted. */
function selectedTags(selector: Selector, selectable: Selectable, hasSteps: boolean): Read<Tags> {
  if (!hasSteps && !selector.isQueried) return good(selector.tags);
  if (!isOnTarget(selector) && selector.metric !== READ_DELAY_METRIC) return selectable.resolve(selector);
  return Object.keys(selector.tags).length === 0 ? good({}) : bad(`${selector.metric} has no tags to select by`);
}

function thresholdOf(
  item: unknown,
  selector: Selector,
  path: Path,
  { declared, queryIntervalMs }: Known,
  problems: Problem[],
): Threshold | null {
  const options: Values = isMap(item) ? item : { threshold: item };
  const text = options["threshold"] as string;
  const expression = readExpression(text, selector.metric, declared, isOnTarget(selector));
  if (!expression.ok) {
    problems.push({ path: isMap(item) ? [...path, "threshold"] : path, message: expression.message });
    return null;
  }
  const windowMs = options["window"] === undefined ? undefined : ms(options["window"], 0);
  // A shorter window could have no value of a query.
  const minMs = Math.max(MIN_WINDOW_MS, selector.isQueried ? queryIntervalMs : 0);
  const fault = windowMs === undefined ? null : whyNoWindow(windowMs, minMs, text, options["abortOnFail"] === true);
  if (fault !== null) problems.push({ path: [...path, "window"], message: fault });
  return {
    ...selector,
    ...(windowMs !== undefined && { windowMs }),
    expression: text,
    ...expression.value,
    abortOnFail: options["abortOnFail"] === true,
    delayAbortEvalMs: ms(options["delayAbortEval"], DEFAULTS.delayAbortEvalMs),
    ...(options["level"] === undefined ? {} : { level: options["level"] as "fail" | "warn" }),
  };
}

function whyNoWindow(windowMs: number, minMs: number, expression: string, abortOnFail: boolean): string | null {
  if (!abortOnFail) return "needs abortOnFail: true, because the end of the run judges all of its results";
  if (!mayHaveWindow(expression)) return "cannot be used with min, max or value; use a percentile or avg";
  return windowMs < minMs ? `must be at least ${formatDuration(minMs)}, but is ${formatDuration(windowMs)}` : null;
}
