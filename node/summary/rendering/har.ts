// Writes the examples of a run that are HTTP requests as HAR 1.2, which browsers and API clients import.

import type { FailureReport, RecordedExchange, RecordedMessage } from "../../common/exchange-schema.ts";
import { printableLines } from "../../common/printable.ts";
import { ownVersion } from "../../common/version.ts";
import type { Example } from "../../core/summary-type.ts";
import { answerText, originText } from "../examples.ts";
import { bodyGapText, exchangeOf, headerOf, HEADERS_CUT, httpUrlOf } from "../exchanges.ts";
import { examplesIn } from "../failure-report.ts";
import { counted } from "../format.ts";

/** HAR has this in place of a size that is not known. */
const UNKNOWN = -1;

const pairsOf = (all: Iterable<readonly [string, string]>) => Array.from(all, ([name, value]) => ({ name, value }));

/** Returns the fields that a request and a response both have. */
function messageOf(message: RecordedMessage | undefined, exchange: RecordedExchange | undefined): object {
  const gaps = [
    exchange === undefined && "the headers and the body were not recorded",
    message?.areHeadersCut && HEADERS_CUT,
    message?.body && bodyGapText(message.body),
  ].filter(Boolean);
  return {
    httpVersion: exchange?.httpVersion ?? "",
    cookies: [],
    headers: pairsOf(message?.headers ?? []),
    headersSize: UNKNOWN,
    bodySize: message === undefined ? UNKNOWN : message.body === undefined ? 0 : (message.body.bytes ?? UNKNOWN),
    ...(gaps.length > 0 && { comment: gaps.join("; ") }),
  };
}

function entryOf(example: Example, label: string, url: string, exchange: RecordedExchange | undefined): object {
  const { request, response } = exchange ?? {};
  const { at, method, status, durationMs = 0, address } = example;
  const [sent, received] = [request?.body?.text, response?.body?.text];
  return {
    startedDateTime: at,
    time: durationMs,
    request: {
      method,
      // HAR wants a URI without a fragment, and a recorded URL may have characters that a URI must encode.
      url: url
        .toWellFormed()
        .replace(/#.*/s, "")
        .replace(/[^!-~]+|["<>\\^`{|}]/gu, encodeURIComponent),
      ...messageOf(request, exchange),
      queryString: pairsOf(URL.parse(url)?.searchParams ?? []),
      ...(sent !== undefined && { postData: { mimeType: headerOf(request, "content-type") ?? "", text: sent } }),
    },
    response: {
      status,
      statusText: "",
      ...messageOf(response, exchange),
      content: {
        size: response?.body?.bytes ?? Buffer.byteLength(received ?? ""),
        mimeType: headerOf(response, "content-type") ?? "",
        ...(received !== undefined && { text: received }),
      },
      redirectURL: headerOf(response, "location") ?? "",
    },
    cache: {},
    timings: { send: 0, wait: durationMs, receive: 0, comment: "wait is the whole duration" },
    ...(address !== undefined && { serverIPAddress: address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "") }),
    comment: [label, originText(example), answerText(example)].join("; "),
  };
}

export function har(report: FailureReport): string {
  const all = examplesIn(report).toSorted(([a], [b]) => Date.parse(a.at) - Date.parse(b.at));
  const entries = all.flatMap(([example, label]) => {
    const exchange = exchangeOf(example, report.exchanges);
    const url = httpUrlOf(example, exchange);
    return url === null ? [] : [entryOf(example, label, url, exchange)];
  });
  const others = all.length - entries.length;
  const rest = others === 0 ? "" : ` It leaves out ${counted(others, "example")} without an HTTP request.`;
  const comment = `The failed and the slowest requests of run ${report.run}, with credentials masked.${rest}`;
  const log = { version: "1.2", creator: { name: "loadswarm", version: ownVersion() }, entries, comment };
  return printableLines(`${JSON.stringify({ log }, null, 2)}\n`);
}
