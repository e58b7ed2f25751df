// Formats requests, responses and their timings for `debug`. Secrets are masked, and the caller escapes the lines.

import { decompressed } from "../../bodies/content-coding.ts";
import { headersOf } from "../../engine/session/occurrence.ts";
import { GRPC_CODES } from "../../plan/schema/grpc-codes.ts";
import type { Protocol } from "../../plan/types.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { startOf } from "../../protocols/contract/request-body.ts";
import { reasonOfStatus } from "../../protocols/http/response-text.ts";
import { fillerOf } from "../../protocols/socket/filler.ts";
import { bodyLines, type Style } from "./body-lines.ts";

const NO_BODY = Buffer.alloc(0);

export function requestLines(protocol: Protocol, request: PreparedRequest, style: Style): string[] {
  const sizeBytes = request.message?.sizeBytes;
  const body = sizeBytes === undefined ? startOf(request.body) : fillerOf(sizeBytes);
  const [start, fields] = requestHeadOf(protocol, request, body.length);
  return messageLines(style.masking.text(start), fields, bodyLines(body, style), style);
}

/** Returns the first line of a request, and its headers or settings as alternating names and values. */
function requestHeadOf(protocol: Protocol, request: PreparedRequest, bodyBytes: number): [string, readonly string[]] {
  const { method, origin, path } = request;
  const headers = headersOf(protocol === "sse" ? "http" : protocol, request, bodyBytes);
  switch (protocol) {
    case "http":
    case "sse":
      return [`${method} ${origin}${path}`, headers];
    case "grpc":
      return [`gRPC ${origin}${path}`, headers];
    case "ws":
      return [`${method.toLowerCase()} ${origin}${path}`, headers];
    case "socket":
      return [`send ${bodyBytes} bytes to ${origin}`, []];
    default:
      return [`${method.toLowerCase()} to ${origin}${path}`, headers];
  }
}

/** Formats the part of a response that has arrived. After most errors, that is nothing. */
export function responseLines(protocol: Protocol, exchange: Exchange, style: Style): string[] {
  const body = bodyLines(
    decompressed(exchange.body, exchange.header("content-encoding")),
    style,
    exchange.header("content-type"),
  );
  const headers = exchange.headers?.() ?? [];
  switch (protocol) {
    case "http":
    case "sse":
    case "ws":
      // On a WebSocket, only the step that opens the connection gets a response with headers.
      if (protocol === "ws" && headers.length === 0) return body;
      if (exchange.status === 0) return [];
      return messageLines(statusLine(exchange.status), headers, body, style);
    case "grpc": {
      if (headers.length === 0) return [];
      const [code] = GRPC_CODES[Number(exchange.header("grpc-status"))] ?? ["UNKNOWN"];
      // If the call returned no message, show `sample()`, which holds the gRPC status message or a proxy's error page.
      return messageLines(code, headers, body.length > 0 ? body : bodyLines(exchange.sample(), style), style);
    }
    default:
      return body;
  }
}

export function statusLine(status: number): string {
  return `${status} ${reasonOfStatus(status, NO_BODY)}`;
}

export function messageLines(start: string, fields: readonly string[], body: string[], { masking }: Style): string[] {
  const head = fields.flatMap((name, i) => (i % 2 === 0 ? [`${name}: ${masking.value(name, fields[i + 1]!)}`] : []));
  return body.length === 0 ? [start, ...head] : [start, ...head, "", ...body];
}

/** Formats the duration of each phase of a request. Some protocols cannot time connecting and sending separately. */
export function timingsOf({ setup, startMs, writtenMs, firstByteMs, endMs }: Exchange): string {
  const phases: [string, number][] = [];
  if (setup) phases.push(["blocked", setup.blockedMs], ["connecting", setup.connectingMs]);
  if (setup && setup.tlsMs > 0) phases.push(["TLS", setup.tlsMs]);
  const setupMs = phases.reduce((sum, [, ms]) => sum + ms, 0);
  if (writtenMs > 0)
    phases.push([setup === undefined ? "connecting and sending" : "sending", writtenMs - startMs - setupMs]);
  if (writtenMs > 0 && firstByteMs > 0)
    phases.push(["waiting", firstByteMs - writtenMs], ["receiving", endMs - firstByteMs]);
  const parts = phases.map(([name, ms]) => `${name} ${Math.max(0, ms).toFixed(1)}`).join(", ");
  return `${(endMs - startMs).toFixed(1)} ms${parts === "" ? "" : ` (${parts})`}`;
}

/** Formats the one line of a request that passed. A name with a slash only repeats the address in `sent`. */
export function passedLine(name: string, [sent, ...facts]: readonly string[]): string {
  return `  ✓ ${sent && name.includes("/") ? "" : `${name}: `}${[sent, ...facts].filter(Boolean).join(", ")}`;
}
