// Handles lists of headers in which names and values alternate. Names have k6's spelling, such as `Content-Type`.

import { memoized } from "../../../../engine/javascript/memoized.ts";
import { bytesAsText } from "./url.ts";

const MAX_CACHED_NAMES = 1000;
/**
 * A list that keeps coming usually stays until the target's `date` changes, so it becomes the known one. With a lower value,
 * a script with a few endpoints would build objects again and again.
 */
const REPEATS_TO_REBUILD = 8;
const NOT_ASCII = /[^\0-\x7f]/;
const NEEDS_CARE = /[^\0-\x7f]|^\s|\s$/;

export const canonicalName = memoized(MAX_CACHED_NAMES, (name: string): string =>
  name.toLowerCase().replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase()),
);

export function headerOf(headers: readonly string[], name: string): string | undefined {
  for (let i = 0; i < headers.length; i += 2) if (headers[i] === name) return headers[i + 1];
  return undefined;
}

export function setHeader(headers: string[], name: string, value: string): string[] {
  for (let i = 0; i < headers.length; i += 2) {
    if (headers[i] !== name) continue;
    headers[i + 1] = value;
    return headers;
  }
  headers.push(name, value);
  return headers;
}

export function withoutHeaders(headers: readonly string[], names: readonly string[]): string[] {
  return headers.filter((_, i) => !names.includes(headers[i - (i % 2)]!));
}

export function areEqual(a: readonly string[], b: readonly string[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = a.length - 1; i >= 0; i--) if (a[i] !== b[i]) return false;
  return true;
}

/** Returns the headers to send. As in k6, a script cannot set `Content-Length` or `Transfer-Encoding`. */
export function sendable(headers: readonly string[], onLeftOut: (name: string) => void): string[] {
  const sent: string[] = [];
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i]!;
    const value = headers[i + 1]!;
    if (name === "Transfer-Encoding") onLeftOut(name);
    // As in k6, drop `Content-Length` (it is computed from the body) and an empty `User-Agent` or `Host`.
    else if (name !== "Content-Length" && (value !== "" || (name !== "User-Agent" && name !== "Host")))
      sent.push(name, NEEDS_CARE.test(value) ? bytesAsText(value.replace(/^[ \t]+|[ \t]+$/g, "")) : value);
  }
  return sent;
}

/** Returns true for a WebSocket upgrade request, which k6 sends over HTTP/1.1 even if the target offers HTTP/2. */
export function asksForWebSocket(headers: readonly string[]): boolean {
  const upgrade = headerOf(headers, "Upgrade");
  if (upgrade === undefined) return false;
  return (
    upgrade.toLowerCase() === "websocket" && /(?:^|[ ,])upgrade(?:$|[ ,])/i.test(headerOf(headers, "Connection") ?? "")
  );
}

/** Decodes a header value as UTF-8, as k6 does. The HTTP clients deliver it as Latin-1. */
export function receivedText(value: string): string {
  return NOT_ASCII.test(value) ? Buffer.from(value, "latin1").toString() : value;
}

/** The headers of an earlier response, and their object once a second response has had the same names. */
let known: readonly string[] = [];
let knownObject: Record<string, string> | null = null;
/** True if each of those headers has a property of its own, which is not so if a name is repeated or hidden. */
let isOneToOne = false;
let previous: readonly string[] = [];
let repeats = 0;

/** Responses mostly differ in a few values, and copying an object and setting those is faster than building it. */
export function responseHeadersOf(received: readonly string[]): Record<string, string> {
  repeats = received === previous ? repeats + 1 : 0;
  previous = received;
  if (received === known) return { ...(knownObject ??= objectOf(known)) };
  if (repeats === REPEATS_TO_REBUILD || !haveSameNames(received, known)) return builtAnew(received);
  if (!isOneToOne && !areEqual(received, known)) return builtAnew(received);
  const headers = { ...(knownObject ??= objectOf(known)) };
  for (let i = 1; i < received.length; i += 2)
    if (received[i] !== known[i]) headers[canonicalName(received[i - 1]!)] = receivedText(received[i]!);
  return headers;
}

function haveSameNames(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 2) if (a[i] !== b[i]) return false;
  return true;
}

function builtAnew(received: readonly string[]): Record<string, string> {
  known = received;
  knownObject = null;
  const headers = objectOf(received);
  isOneToOne = 2 * Object.keys(headers).length === received.length;
  return headers;
}

function objectOf(received: readonly string[]): Record<string, string> {
  const headers: Record<string, string> = {};
  for (let i = 0; i < received.length; i += 2) {
    const name = canonicalName(received[i]!);
    const value = receivedText(received[i + 1]!);
    // k6 does not show `Transfer-Encoding` to scripts.
    if (name !== "Transfer-Encoding")
      headers[name] = Object.hasOwn(headers, name) ? `${headers[name]}, ${value}` : value;
  }
  return headers;
}
