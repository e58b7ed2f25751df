// Lists the selections of tags that get a row of their own in a run's results.

import { customMetricsOf, k6OptionsOf, usesPackages } from "./script-settings.ts";
import { mapOrEmpty } from "./syntax/is-map.ts";
import { CALL_METRICS, LLM_METRICS, readSelector, SCRIPT_METRICS, type Selector } from "./syntax/thresholds.ts";
import type { Plan } from "./types.ts";

/** Returns the selector of each threshold. A k6 script asks for a row alone by a threshold without expressions. */
export function subMetricsOf(plan: Plan): readonly Selector[] {
  const { thresholds, noThresholds } = k6OptionsOf(plan);
  const empty = Object.entries(noThresholds === true ? {} : mapOrEmpty(thresholds)).flatMap(([text, list]) => {
    if (!Array.isArray(list) || list.length > 0) return [];
    const selector = readSelector(text, {
      declared: new Map([
        ...LLM_METRICS,
        ...(usesPackages(plan) ? CALL_METRICS : []),
        ...Object.entries(customMetricsOf(plan)),
        ...SCRIPT_METRICS,
      ]),
    });
    return selector.ok ? [selector.value] : [];
  });
  return [...plan.thresholds, ...empty];
}
