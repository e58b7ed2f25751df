// Reads the recorded headers and bodies of an example, and lays them out as lines of text.

import type { Exchanges, RecordedBody, RecordedExchange, RecordedMessage } from "../common/exchange-schema.ts";
import { printable } from "../common/printable.ts";
import type { Example } from "../core/summary-type.ts";
import { requestText } from "./examples.ts";
import { bytes } from "./format.ts";

export function exchangeOf({ id }: Example, exchanges: Exchanges): RecordedExchange | undefined {
  return Object.hasOwn(exchanges, id) ? exchanges[id] : undefined;
}

/** Returns the longest form of the URL that was recorded. */
export function fullUrlOf(example: Example, exchange: RecordedExchange | undefined): string | undefined {
  return exchange?.url ?? example.url;
}

/** Returns the URL of an example if it is an HTTP request, and otherwise null. */
export function httpUrlOf(example: Example, exchange: RecordedExchange | undefined): string | null {
  const url = fullUrlOf(example, exchange) ?? "";
  const isHttp = exchange === undefined || ["http", "https", "sse"].includes(exchange.protocol);
  return isHttp && /^https?:\/\//i.test(url) && example.method !== undefined ? url : null;
}

export function headerOf(message: RecordedMessage | undefined, name: string): string | undefined {
  return message?.headers.find(([each]) => each.toLowerCase() === name)?.[1];
}

/** Says what is missing of a body, or returns null if all of it was recorded. */
export function bodyGapText({ bytes: size, isCut, omitted }: RecordedBody): string | null {
  const body = size === undefined ? "the body" : `the body of ${bytes(size)}`;
  if (omitted === "binary") return `${body} is binary, and was not recorded`;
  if (omitted === "discarded") return `${body} was discarded before it could be recorded`;
  return isCut ? `only the start of ${body} was recorded` : null;
}

export const HEADERS_CUT = "some headers were shortened or left out";

/** Every recorded line begins with its side's mark and has no control character, so a target cannot imitate our lines. */
function messageLines(mark: string, start: string, { headers, areHeadersCut, body }: RecordedMessage): string[] {
  const text = body?.text?.replace(/\r?\n$/, "") ?? "";
  const recorded = [
    ...(start === "" ? [] : [start]),
    ...headers.map(([name, value]) => `${name}: ${value}`),
    ...(text === "" ? [] : ["", ...text.split(/\r?\n/)]),
  ];
  const gaps = [areHeadersCut && HEADERS_CUT, body && bodyGapText(body)].filter(Boolean);
  return [
    ...recorded.map((line) => (line === "" ? mark : `${mark} ${printable(line.replaceAll("\t", "    "))}`)),
    ...gaps.map((gap) => `(${gap})`),
  ];
}

/** Returns the lines of the request, which begin with ">", and those of the response, which begin with "<". */
export function exchangeLines(example: Example, exchange: RecordedExchange): [request: string[], response: string[]] {
  const { request, response, httpVersion } = exchange;
  const start = requestText({ ...example, ...(exchange.url !== undefined && { url: exchange.url }) });
  const status = [httpVersion, example.status].filter(Boolean).join(" ");
  return [
    messageLines(">", start, request),
    response === undefined ? ["(no response arrived)"] : messageLines("<", status, response),
  ];
}
