// Describes one request and its response for the results. Every text is masked first, and only then cut to its limit.

import { decompressedStart } from "../../bodies/content-coding.ts";
import type { Actor, UsedRow } from "../../common/actor.ts";
import type { RecordedBody, RecordedExchange, RecordedMessage } from "../../common/exchange-schema.ts";
import { type DataRow, type Example, MAX_ROWS, MAX_TEXT_LENGTH } from "../../metrics/series/example.ts";
import { isCredential, MASK, maskUrl } from "../../plan/syntax/secrets.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";
import { sizeOf, startOf } from "../../protocols/contract/request-body.ts";
import { METHODS_WITH_BODY } from "../../protocols/http/grammar.ts";
import { SAMPLE_BYTES } from "../../protocols/http/limits.ts";
import { maskerFor, type RunMask } from "./masking.ts";
import { cutTo, textOf } from "./sample.ts";

/** Names and values alternate in a list of headers. */
type Headers = readonly string[];

/** A failure or a slow request as it happened. Nothing in it is masked. */
export interface Occurrence {
  /** When the request began, or else when the failure happened. */
  readonly atMs: number;
  readonly status: number;
  readonly durationMs?: number | undefined;
  readonly actor?: Pick<Actor, "vu" | "iteration" | "rows" | "screenshot"> | undefined;
  readonly address?: string | undefined;
  readonly instance?: string | undefined;
  /** The request with all the headers that were sent. */
  readonly request?: PreparedRequest | undefined;
  /** The size of the request's body, if `request` has only its first `SAMPLE_BYTES`. */
  readonly requestBytes?: number | undefined;
  /** As in common/exchange-schema.ts. The default is "http". */
  readonly protocol?: string | undefined;
  readonly httpVersion?: string | undefined;
  readonly response?: SeenResponse | undefined;
}

export interface SeenResponse {
  readonly headers: Headers;
  /** The first `SAMPLE_BYTES` of the decompressed body. It is empty if the body was discarded. */
  readonly start: Buffer;
  /** The size of the whole body as it arrived, if that is known. */
  readonly bytes?: number | undefined;
}

/** An exchange keeps this much of each body, of each side's headers, and of the URL. */
const MAX_BODY_BYTES = 4096;
const MAX_HEADERS_LENGTH = 4096;
const MAX_URL_LENGTH = 8192;
/** The end of a body's start is dropped, because a credential that was cut in two there cannot be recognised. */
const UNSAFE_END_LENGTH = 1024;

/** The headers with which common proxies and clouds name a request in their logs, the most specific first. */
const REQUEST_IDS = [
  /^(?:x-)?request-?id$/,
  /^(?:x-)?correlation-?id$/,
  /-request-?id$/,
  /^(?:x-amzn-trace-id|x-amz-cf-id|x-cloud-trace-context|x-azure-ref|cf-ray)$/,
];
const TRACEPARENT = /^[\da-f]{2}-([\da-f]{32})-/;

type Mask = (text: string) => string;

export function exampleOf(
  occurrence: Occurrence,
  runMask: RunMask,
  withExchange: boolean,
): Omit<Example, "id" | "atMs" | "member"> {
  const { status, durationMs, actor, address, instance, request, response } = occurrence;
  const mask = maskerFor(request ?? null, runMask);
  const url = request && maskUrl(mask(request.origin + request.path));
  const requestId = requestIdIn(response?.headers ?? []) ?? requestIdIn(request?.headers ?? []);
  const example = {
    status,
    vu: actor?.vu,
    iteration: actor?.iteration,
    method: short(request && mask(request.method)),
    url: short(url),
    durationMs: durationMs === undefined ? undefined : Math.round(1000 * Math.max(0, durationMs)) / 1000,
    address: short(address),
    instance: short(instance),
    requestId: short(requestId && mask(requestId)),
    traceId: TRACEPARENT.exec(valueIn(request?.headers ?? [], /^traceparent$/) ?? "")?.[1],
    screenshot: actor?.screenshot,
    rows: actor?.rows.length ? actor.rows.slice(0, MAX_ROWS).map(dataRowOf) : undefined,
    exchange: withExchange && request ? JSON.stringify(exchangeOf(occurrence, request, url!, mask)) : undefined,
  };
  return Object.fromEntries(Object.entries(example).filter(([, value]) => value !== undefined)) as unknown as Example;
}

function short(text: string | undefined, maxLength = MAX_TEXT_LENGTH): string | undefined {
  if (!text) return undefined;
  return (text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`).toWellFormed();
}

export function dataRowOf({ source, row }: UsedRow): DataRow {
  const { file, line } = source.placeOf(row);
  return { file: file.slice(-MAX_TEXT_LENGTH).toWellFormed(), line };
}

function valueIn(headers: Headers, name: RegExp): string | undefined {
  const at = headers.findIndex((text, i) => i % 2 === 0 && name.test(text.toLowerCase()));
  return at < 0 ? undefined : headers[at + 1];
}

function requestIdIn(headers: Headers): string | undefined {
  return REQUEST_IDS.map((name) => valueIn(headers, name)).find((id) => id);
}

function exchangeOf(occurrence: Occurrence, request: PreparedRequest, url: string, mask: Mask): RecordedExchange {
  const { protocol = "http", httpVersion, requestBytes = sizeOf(request.body), response } = occurrence;
  const coding = valueIn(request.headers, /^content-encoding$/) ?? null;
  const start = decompressedStart(startOf(request.body, SAMPLE_BYTES), coding).subarray(0, SAMPLE_BYTES);
  return {
    protocol,
    ...(url.length > MAX_TEXT_LENGTH && { url: short(url, MAX_URL_LENGTH)! }),
    ...(httpVersion && { httpVersion }),
    request: {
      ...messageOf({ headers: request.headers, start, bytes: requestBytes }, mask),
      ...unseenBodyOf(request, requestBytes),
    },
    ...(response && { response: messageOf(response, mask) }),
  };
}

/** A package's own client and an iterator send a body that is not seen here. */
function unseenBodyOf(
  { method, headers, isObserved }: PreparedRequest,
  seenBytes: number,
): Pick<RecordedMessage, "body"> {
  if (seenBytes > 0) return {};
  const length = valueIn(headers, /^content-length$/);
  if (length !== undefined) return Number(length) > 0 ? { body: { bytes: Number(length), omitted: "discarded" } } : {};
  const isSent = valueIn(headers, /^transfer-encoding$/) !== undefined || (isObserved && METHODS_WITH_BODY.has(method));
  return isSent ? { body: { omitted: "discarded" } } : {};
}

function messageOf(message: SeenResponse, mask: Mask): RecordedMessage {
  const all = message.headers;
  const headers: [string, string][] = [];
  let [left, isCut] = [MAX_HEADERS_LENGTH, false];
  for (let i = 0; i + 1 < all.length && left > 0; i += 2) {
    const [name, value] = [short(mask(all[i]!)) ?? "", headerValueOf(all[i]!, all[i + 1]!, mask)];
    // One long header, such as a content security policy, must leave room for the others.
    const kept = short(value, MAX_HEADERS_LENGTH / 4) ?? "";
    isCut ||= kept.length < value.length;
    left -= name.length + kept.length + 4;
    headers.push([name, kept]);
  }
  const body = bodyOf(message, mask);
  return { headers, ...((isCut || 2 * headers.length < all.length) && { areHeadersCut: true }), ...(body && { body }) };
}

/** The names of cookies and the scheme of an authorization stay, because they tell what is missing or wrong. */
function headerValueOf(name: string, value: string, mask: Mask): string {
  if (/^(?:set-)?cookie$/i.test(name)) {
    // In `set-cookie`, the parts after the first are attributes.
    const hidden = (part: string): string => mask(/^[^=]*=/.exec(part)?.[0] ?? "") + MASK;
    const isAttribute = (i: number): boolean => i > 0 && /^set-/i.test(name);
    return value
      .split(";")
      .map((part, i) => (isAttribute(i) ? mask(part) : hidden(part)))
      .join(";");
  }
  if (value === "" || !isCredential(name, value)) return mask(value);
  return (/^(?:Bearer|Basic|Digest|Token|NTLM|Negotiate) /i.exec(value)?.[0] ?? "") + MASK;
}

function bodyOf({ headers, start, bytes }: SeenResponse, mask: Mask): RecordedBody | null {
  const size = bytes === undefined ? {} : { bytes };
  if (start.length === 0) return bytes ? { bytes, omitted: "discarded" } : null;
  const text = textOf(start, valueIn(headers, /^content-type$/) ?? null);
  if (text === null) return { ...size, omitted: "binary" };
  const isStart = start.length >= SAMPLE_BYTES || (bytes ?? 0) > Math.max(SAMPLE_BYTES, start.length);
  const masked = mask(text);
  const kept = cutTo(isStart ? masked.slice(0, -UNSAFE_END_LENGTH) : masked, MAX_BODY_BYTES);
  return { ...size, text: kept, ...((isStart || kept.length < masked.length) && { isCut: true }) };
}
