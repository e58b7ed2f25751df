// Puts the examples of requests into the form of the summary, and finds the headers and bodies that belong to them.

import { timeText } from "../../common/time-text.ts";
import { type Example, MAX_ALL_EXCHANGES_LENGTH } from "../../metrics/series/example.ts";
import { examplesIn } from "../../metrics/series/examples.ts";
import type { Failures, Series } from "../../metrics/series/series.ts";
import type { Members } from "../membership/members.ts";
import type { Example as ShownExample, Failure, Summary } from "../summary-type.ts";
import { type Clock, CommonFinder } from "./common.ts";
import type { Merged } from "./merge-reports.ts";

export type EvidenceOf = (
  name: string,
  scenarios: ReadonlySet<string>,
  failures: Failures,
) => Pick<Failure, "firstAt" | "lastAt" | "examples" | "common">;

export function evidenceIn(merged: Merged, members: Members, clock: Clock): EvidenceOf {
  const finder = new CommonFinder(merged, clock);
  return (name, scenarios, { count, examples, spread }) => {
    const common = spread && finder.of({ name, scenarios, count, spread });
    return {
      ...(spread && { firstAt: timeText(spread.firstMs), lastAt: timeText(spread.lastMs) }),
      ...(examples && { examples: examples.map((example) => shownExample(example, members)) }),
      ...(common && { common }),
    };
  };
}

export function shownExample(example: Example, members: Members): ShownExample {
  const { id, atMs, member, rows, name: _name, exchange: _exchange, ...rest } = example;
  return { id, at: timeText(atMs), agent: members.nameOf(member), ...rest, ...(rows && { rows: [...rows] }) };
}

/** Returns the JSON text of the exchange of each example in the summary, as far as `lists` have it. */
export function exchangesOf(summary: Summary, lists: readonly (readonly Series[])[]): Record<string, string> {
  const known = new Map<string, string>();
  for (const series of lists.flat())
    for (const { id, exchange } of examplesIn(series)) if (exchange !== undefined) known.set(id, exchange);
  if (known.size === 0) return {};
  const ranked = (summary.failures ?? []).flatMap(({ examples = [] }) =>
    examples.map(({ id }, rank) => ({ id, rank })),
  );
  const wanted = [...(summary.slowestRequests ?? []), ...ranked.sort((a, b) => a.rank - b.rank)];
  // The reports of lost agents are not in one sum, so together they can exceed the limit.
  let length = 0;
  const kept = wanted.filter(
    ({ id }) => known.has(id) && (length += known.get(id)!.length) <= MAX_ALL_EXCHANGES_LENGTH,
  );
  return Object.fromEntries(kept.map(({ id }) => [id, known.get(id)!]));
}
