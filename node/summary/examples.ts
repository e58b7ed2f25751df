// Describes when failures happened, what they share and their examples, in the words that all outputs use.
// Times are in UTC, so that a reader can look them up in the target's log wherever the output was made.

import type { Common, Example, Failure, Summary } from "../core/summary-type.ts";
import { timesText } from "./failures.ts";
import { duration } from "./format.ts";
import { rowName } from "./selection.ts";
import { sumOf } from "./shared-causes.ts";

export function rowText({ file, line }: NonNullable<Common["row"]>): string {
  return line === 0 ? file : `${file} line ${line}`;
}

/** Returns a text such as "all 4 with users.csv line 39" or "97 of 100 on agent b", or null if nothing is shared. */
export function commonText({ count, common }: Pick<Failure, "count" | "common">): string | null {
  if (common === undefined) return null;
  const { row, instance, agent, zone, vu } = common;
  const parts = [
    row && `with ${rowText(row)}`,
    instance && `from ${instance}`,
    agent && `on agent ${agent}`,
    zone && `in zone ${zone}`,
    vu !== undefined && `in VU ${vu}`,
  ].filter(Boolean);
  if (parts.length === 0) return null;
  const share = common.count < count ? `${common.count} of ${count}` : row ? `all ${count}` : "all";
  return `${share} ${parts.join(", ")}`;
}

/** Returns what all these failures share, in parentheses and after a space, or an empty text. */
export function commonClause(all: readonly Failure[]): string {
  const text = all.length > 0 && commonText(sumOf(all));
  return text ? ` (${text})` : "";
}

/** Returns how often a failure happened, followed by what its occurrences share. */
export function countText(failure: Failure): string {
  return [timesText(failure.count), commonText(failure)].filter(Boolean).join("; ");
}

/** Splits an ISO 8601 time in UTC. Any other text is kept as it is, because a summary may come from a file. */
function partsOf(time: string): { day: string; clock: string } {
  const [, day = "", clock = time] = /^([\d-]{10})T([\d:.]+)Z$/.exec(time) ?? [];
  return { day, clock };
}

export function momentText(time: string): string {
  const { day, clock } = partsOf(time);
  return `${day} ${clock} UTC`.trimStart();
}

/** Returns when the first and the last failure began, or null if that was not recorded. */
export function spanText({ firstAt, lastAt = firstAt }: Failure): string | null {
  if (firstAt === undefined || lastAt === undefined) return null;
  if (firstAt === lastAt) return `at ${momentText(firstAt)}`;
  const [first, last] = [partsOf(firstAt), partsOf(lastAt)];
  return `from ${first.day} ${first.clock} to ${first.day === last.day ? `${last.clock} UTC` : momentText(lastAt)}`;
}

function senderFacts({ agent, vu }: Example): string[] {
  return [`agent ${agent}`, ...(vu === undefined ? [] : [`VU ${vu}`])];
}

/** Says when an example happened, who sent it and with which data. */
export function originText(example: Example): string {
  const { at, iteration, rows = [] } = example;
  const counted = iteration === undefined ? [] : [`iteration ${iteration}`];
  return [momentText(at), ...senderFacts(example), ...counted, ...rows.map(rowText)].join(", ");
}

/** Returns the method and the URL. The text is empty for a failure that had no request. */
export function requestText({ method, url }: Pick<Example, "method" | "url">): string {
  return [method, url].filter(Boolean).join(" ");
}

/** Says how the request ended, who answered it, and by which ids the target knows it. */
export function answerText(example: Example): string {
  const { status, durationMs, url, address, instance, requestId, traceId, screenshot } = example;
  const result = status !== 0 ? `status ${status}` : url !== undefined && "no status";
  return [
    [result, durationMs !== undefined && `after ${duration(durationMs)}`].filter(Boolean).join(" "),
    instance && `instance ${instance}`,
    address && `address ${address}`,
    requestId && `request id ${requestId}`,
    traceId && `trace ${traceId}`,
    screenshot && `screenshot ${screenshot}`,
  ]
    .filter(Boolean)
    .join(", ");
}

/** Returns as much of an example as it takes to find its request in the target's log. */
export function briefFacts(example: Example, summary: Pick<Summary, "targets">): string[] {
  const { at, requestId, traceId, screenshot } = example;
  const id = requestId ? `request id ${requestId}` : traceId && `trace ${traceId}`;
  const request = rowName(requestText(example), summary);
  return [`${partsOf(at).clock} UTC`, ...senderFacts(example), request, id ?? "", screenshot ?? ""].filter(Boolean);
}

export function hasExamples({ failures = [] }: Pick<Summary, "failures">): boolean {
  return failures.some(({ examples = [] }) => examples.length > 0);
}
