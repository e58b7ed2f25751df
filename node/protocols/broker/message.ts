// Converts the parts of a message for the brokers' client libraries, and builds the error for a broker's refusal.

import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import type { MessageSettings } from "../../plan/types.ts";
import type { Body } from "../contract/request-body.ts";

export function bufferOf(body: Body): Buffer {
  if (typeof body === "string") return Buffer.from(body);
  if (Buffer.isBuffer(body)) return body;
  return body instanceof Uint8Array ? Buffer.from(body.buffer, body.byteOffset, body.length) : Buffer.concat(body);
}

/** Returns the message's headers with their variables filled in, or undefined if it has none. */
export function headersOf({ settings, values }: MessageSettings): [string, string | number | boolean][] | undefined {
  const written = settings!["headers"] as Readonly<Record<string, string | number | boolean>> | undefined;
  return written && Object.entries(written).map(([name, value]) => [name, values![`headers.${name}`] ?? value]);
}

/** Returns the error for a login or a message that the broker has refused with this code and text. */
export function refusal(code: string, text: string): ErrorDetail {
  return errorDetail("refused", `${code}: ${withoutValues(text)}`);
}
