// Applies --abort-window to the thresholds of a plan's document.

import { usageError } from "../common/errors.ts";
import { isMap, mapOrEmpty } from "../plan/syntax/is-map.ts";
import { isCount, mayHaveWindow } from "../plan/syntax/thresholds.ts";
import { formatDuration } from "../plan/syntax/units.ts";

/** Returns a warning if some threshold with `abortOnFail` cannot take the window. @throws LoadswarmError USAGE */
export function overrideAbortWindow(document: Record<string, unknown>, windowMs: number): string | null {
  const aborting = Object.entries(mapOrEmpty(document["thresholds"])).flatMap(([selector, list]) =>
    [list].flat().flatMap((item) => (isMap(item) && item["abortOnFail"] === true ? [{ selector, item }] : [])),
  );
  const { able = [], others = [] } = Object.groupBy(aborting, ({ item }) =>
    mayHaveWindow(String(item["threshold"])) && !isCount(String(item["threshold"])) ? "able" : "others",
  );
  if (able.length === 0) {
    const hint = "Give the test such a threshold. The flag does not apply to count, min, max or value.";
    throw usageError("--abort-window needs a threshold with abortOnFail", hint);
  }
  for (const { item } of able) item["window"] = formatDuration(windowMs);
  const names = others.map(({ selector, item }) => `${selector} ${String(item["threshold"])}`).join(", ");
  return others.length === 0
    ? null
    : `--abort-window does not apply to ${names}, as it leaves out count, min, max and value`;
}
