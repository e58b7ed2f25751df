// Renders what `loadswarm failures` prints. No line is wrapped, so that URLs, ids and bodies can be copied and searched.

import type { FailureReport } from "../../common/exchange-schema.ts";
import { printable } from "../../common/printable.ts";
import type { Example, Failure } from "../../core/summary-type.ts";
import { answerText, countText, momentText, originText, requestText, spanText } from "../examples.ts";
import { exchangeLines, exchangeOf } from "../exchanges.ts";
import { examplesIn } from "../failure-report.ts";
import { causeOf, sampleOf } from "../failures.ts";
import { counted, duration } from "../format.ts";
import { hasEnded } from "../state.ts";
import { type Style, styleOf } from "./text-parts.ts";

/** Returns sentences that say what the report lacks, and why. */
export function gapsOf(report: FailureReport): string[] {
  const { failures, exchanges, whyNoExchanges } = report;
  const examples = examplesIn(report);
  const requests = examples.filter(([{ url }]) => url !== undefined);
  const isOld =
    failures === undefined ||
    (failures.length > 0 && examples.length === 0 && !failures.some(({ firstAt }) => firstAt));
  const why = whyNoExchanges ?? "the run had --no-samples, or its agents no longer have them";
  return [
    ...(hasEnded(report) ? [] : ["The run had not ended, so these are its failures so far."]),
    ...(isOld ? ["This summary has no examples. Releases before 0.11 recorded none, so run such a test again."] : []),
    ...(requests.length > 0 && Object.keys(exchanges).length === 0
      ? [printable(`There are no headers and bodies, because ${why}.`)]
      : []),
  ];
}

function exampleLines(example: Example, title: string, { exchanges }: FailureReport, style: Style): string[] {
  const exchange = exchangeOf(example, exchanges);
  const request = requestText(example);
  const lacks = Object.keys(exchanges).length === 0 ? [] : ["(its headers and bodies were not kept)"];
  const bare = request === "" ? [] : [`> ${printable(request)}`, ...lacks];
  const lines = [
    ...[printable(answerText(example))].filter(Boolean),
    ...(exchange === undefined ? bare : exchangeLines(example, exchange).flat()),
  ];
  return [
    "",
    `  ${style.strong(printable(title))} ${printable(originText(example))}`,
    ...lines.map((line) => `    ${line}`),
  ];
}

function titleOf(failure: Failure): string {
  return printable(`${failure.name === "" ? "" : `${failure.name}: `}${causeOf(failure)}, ${countText(failure)}`);
}

function failureLines(failure: Failure, report: FailureReport, style: Style): string[] {
  const { kind, examples = [] } = failure;
  const hasBody = examples.some((one) => exchangeOf(one, report.exchanges)?.response?.body?.text);
  // The other samples are the start of a body, which an example shows in full.
  const sample = hasBody && !["check", "exception", "missing_capture"].includes(kind) ? null : sampleOf(failure);
  return [
    "",
    `${style.bad("✗")} ${style.strong(titleOf(failure))}`,
    ...[spanText(failure), sample].flatMap((text) => (text === null ? [] : [`  ${printable(text)}`])),
    ...examples.flatMap((one, i) => exampleLines(one, `Example ${i + 1} of ${examples.length}:`, report, style)),
  ];
}

/** Returns the text, ending with a line feed. */
export function failuresText(report: FailureReport, colour: boolean): string {
  const { run, plan, startedAt, failures, slowestRequests = [] } = report;
  const style = styleOf(colour, true, false);
  const total = (failures ?? []).reduce((sum, { count }) => sum + count, 0);
  const found =
    total === 0 ? "nothing failed" : `${counted(total, "failure")} with ${counted(failures!.length, "cause")}`;
  const started = startedAt === null ? "" : `, started ${momentText(startedAt)}`;
  const lines = [
    style.strong(printable(`Run ${run} of ${plan}${started}${failures === undefined ? "" : `: ${found}`}`)),
    // The examples take many screens, so several failures are listed first.
    ...(failures !== undefined && failures.length > 1 ? failures.map((one) => `  - ${titleOf(one)}`) : []),
    ...gapsOf(report).map(style.warn),
    ...(failures ?? []).flatMap((failure) => failureLines(failure, report, style)),
    ...(slowestRequests.length === 0 ? [] : ["", style.strong("█ SLOWEST REQUESTS")]),
    ...slowestRequests.flatMap((one) =>
      exampleLines(one, `${duration(one.durationMs ?? 0)} ${one.name}:`, report, style),
    ),
  ];
  return `${lines.join("\n")}\n`;
}
