// Builds `loadswarm.failures/1`, which `loadswarm failures --json` writes: a run's failures with their exchanges.

import type { Exchanges, FailureReport } from "../common/exchange-schema.ts";
import type { Example, Failure, Summary } from "../core/summary-type.ts";
import { causeOf, timesText } from "./failures.ts";
import { selectFailures } from "./selection.ts";

/** `exchanges` is a text if there are none, and then says why. */
export function failureReportOf(summary: Summary, exchanges: Exchanges | string): FailureReport {
  const { run, plan, state, startedAt, failures, slowestRequests } = summary;
  return {
    schema: "loadswarm.failures/1",
    run,
    plan,
    state,
    startedAt,
    ...(failures && { failures: withRequestsFirst(selectFailures(summary, Infinity).shown) }),
    ...(slowestRequests && { slowestRequests }),
    ...(typeof exchanges === "string" ? { exchanges: {}, whyNoExchanges: exchanges } : { exchanges }),
  };
}

/** An exception often only follows from a failed request, and the request is what the reader has come for. */
function withRequestsFirst(failures: readonly Failure[]): Failure[] {
  const lacksRequest = ({ examples = [] }: Failure): number => Number(examples.every(({ url }) => url === undefined));
  return failures.toSorted((a, b) => lacksRequest(a) - lacksRequest(b));
}

/** Returns every example once, with a few words on why it was kept. Those of failures come first. */
export function examplesIn({ failures = [], slowestRequests = [] }: FailureReport): [Example, label: string][] {
  const labelled = [
    ...failures.flatMap((failure) =>
      (failure.examples ?? []).map((one): [Example, string] => [
        one,
        `${failure.name}: ${causeOf(failure)}, ${timesText(failure.count)}`,
      ]),
    ),
    ...slowestRequests.map((one): [Example, string] => [one, `${one.name}: one of the slowest requests`]),
  ];
  return Array.from(Map.groupBy(labelled, ([{ id }]) => id).values(), ([first]) => first!);
}
