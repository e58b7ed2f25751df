// Reads and checks the key `startAfter` of a document's scenarios.

import { LIMITS } from "../defaults.ts";
import { executorDurationMs } from "../schedule/duration.ts";
import { inSequence } from "../schedule/sequence.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import { isForever } from "../syntax/forever.ts";
import { type Values, mapOrEmpty } from "../syntax/is-map.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { formatDuration } from "../syntax/units.ts";
import type { Scenario } from "../types.ts";

/** `scenarios` are the valid ones of `written`. They are returned unlinked if anything is wrong. */
export function readSequence(
  scenarios: readonly Scenario[],
  written: Values,
  problems: Problem[],
): readonly Scenario[] {
  const names = new Map(
    scenarios.map(({ name }) => [
      name,
      [...new Set([mapOrEmpty(written[name])["startAfter"] ?? []].flat() as string[])],
    ]),
  );
  const namesOf = (name: string): readonly string[] => names.get(name) ?? [];
  if (scenarios.every(({ name }) => namesOf(name).length === 0)) return scenarios;
  const found = scenarios.flatMap(({ name }) =>
    namesOf(name).flatMap((other) => {
      const message = whyNotAfter(name, other, scenarios, written, namesOf);
      return message === null ? [] : [{ path: ["scenarios", name, "startAfter"], message }];
    }),
  );
  problems.push(...found);
  if (found.length > 0 || scenarios.length < Object.keys(written).length) return scenarios;
  const linked = inSequence(scenarios, namesOf);
  for (const { name, after, startTimeMs, executor } of linked) {
    const lastsMs = executorDurationMs(executor);
    if (after === undefined || startTimeMs + (isForever(lastsMs) ? 0 : lastsMs) <= LIMITS.durationMs) continue;
    const message = `must end within ${formatDuration(LIMITS.durationMs)} of the start of the run, the scenarios before it included`;
    problems.push({ path: ["scenarios", name], message });
  }
  return linked;
}

function whyNotAfter(
  name: string,
  other: string,
  scenarios: readonly Scenario[],
  written: Values,
  namesOf: (name: string) => readonly string[],
): string | null {
  if (!Object.hasOwn(written, other))
    return `names the scenario ${other}, which the test does not have${didYouMean(other, Object.keys(written))}`;
  const back = pathTo(name, other, namesOf, new Set());
  if (back !== null) return `forms a circle, so none of these could start: ${[name, ...back].join(" after ")}`;
  const executor = scenarios.find((one) => one.name === other)?.executor;
  const isEndless = executor !== undefined && isForever(executorDurationMs(executor));
  return isEndless ? `names ${other}, which lasts until the run is stopped, so ${name} would never start` : null;
}

/** Returns the names that lead from `from` to `goal` along `startAfter`, or null if none do. */
function pathTo(
  goal: string,
  from: string,
  namesOf: (name: string) => readonly string[],
  seen: Set<string>,
): string[] | null {
  if (from === goal) return [from];
  if (seen.has(from)) return null;
  seen.add(from);
  for (const next of namesOf(from)) {
    const rest = pathTo(goal, next, namesOf, seen);
    if (rest !== null) return [from, ...rest];
  }
  return null;
}
