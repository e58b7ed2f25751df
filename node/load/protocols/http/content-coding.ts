// The body of an answer as it was before it was packed for the way (RFC 9110, 8.4.1).

import {
  brotliDecompressSync,
  constants,
  gunzipSync,
  inflateRawSync,
  inflateSync,
  zstdDecompressSync,
} from "node:zlib";
import { KEPT_BODY_BYTES } from "../../limits.ts";

const LIMIT = { maxOutputLength: KEPT_BODY_BYTES };

/** Windows of 8 MiB are the most that HTTP allows (RFC 9659, 3); else a few octets could ask for far more memory. */
const ZSTD = { ...LIMIT, params: { [constants.ZSTD_d_windowLogMax]: 23 } };

const UNPACK: ReadonlyMap<string, (body: Buffer) => Buffer> = new Map([
  ["gzip", gunzip],
  ["x-gzip", gunzip],
  ["deflate", inflate],
  ["br", (body: Buffer) => brotliDecompressSync(body, LIMIT)],
  ["zstd", (body: Buffer) => zstdDecompressSync(body, ZSTD)],
]);

/** More of them nobody applies to one body, but for whoever wants it to take long. */
const MAX_CODINGS = 3;

/**
 * `coding` is the value of `content-encoding`: what was applied, in that order. The body is returned as it came if there
 * is none, or one that is unknown, as storage services send them; also if it is damaged, or longer than what is kept of a
 * body that is not packed.
 */
export function unpacked(body: Buffer, coding: string | null): Buffer {
  if (coding === null || body.length === 0) return body;
  const applied = coding
    .toLowerCase()
    .split(",")
    .map((one) => UNPACK.get(one.trim()));
  if (applied.length > MAX_CODINGS || applied.includes(undefined)) return body;
  try {
    return applied.reduceRight((packed, unpack) => unpack!(packed), body);
  } catch {
    return body;
  }
}

function gunzip(body: Buffer): Buffer {
  return gunzipSync(body, LIMIT);
}

/** Many leave out the header that the coding asks for; its first octet says "deflate" in four bits. */
function inflate(body: Buffer): Buffer {
  return (body[0]! & 0x0f) === 8 ? inflateSync(body, LIMIT) : inflateRawSync(body, LIMIT);
}
