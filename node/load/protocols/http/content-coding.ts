// Decompresses a response body according to its content codings (RFC 9110, 8.4.1).

import {
  brotliDecompressSync,
  constants,
  gunzipSync,
  inflateRawSync,
  inflateSync,
  zstdDecompressSync,
} from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../../limits.ts";

const LIMIT = { maxOutputLength: MAX_KEPT_BODY_BYTES };

/** HTTP limits the zstd window to 8 MiB (RFC 9659, 3). Without the limit, a few bytes could demand far more memory. */
const ZSTD = { ...LIMIT, params: { [constants.ZSTD_d_windowLogMax]: 23 } };

const DECODERS: ReadonlyMap<string, (body: Buffer) => Buffer> = new Map([
  ["gzip", gunzip],
  ["x-gzip", gunzip],
  ["deflate", inflate],
  ["br", (body: Buffer) => brotliDecompressSync(body, LIMIT)],
  ["zstd", (body: Buffer) => zstdDecompressSync(body, ZSTD)],
]);

/**
 * A body with more codings than this is left undecoded, because stacking them only serves to waste the client's CPU.
 */
const MAX_CODINGS = 3;

/**
 * Decodes a body. `coding` is the value of `content-encoding`, which lists the codings in the order applied. The body
 * is returned unchanged if there is no coding or an unknown one (storage services send those), if the body is corrupt,
 * or if it would decompress to more than MAX_KEPT_BODY_BYTES.
 */
export function decompressed(body: Buffer, coding: string | null): Buffer {
  if (coding === null || body.length === 0) return body;
  const applied = coding
    .toLowerCase()
    .split(",")
    .map((one) => one.trim())
    .filter((one) => one !== "" && one !== "identity")
    .map((one) => DECODERS.get(one));
  if (applied.length > MAX_CODINGS || applied.includes(undefined)) return body;
  try {
    return applied.reduceRight((encoded, decode) => decode!(encoded), body);
  } catch {
    return body;
  }
}

function gunzip(body: Buffer): Buffer {
  return gunzipSync(body, LIMIT);
}

/**
 * Many servers omit the zlib header that "deflate" requires. The low four bits of the first byte show if it is there.
 */
function inflate(body: Buffer): Buffer {
  return (body[0]! & 0x0f) === 8 ? inflateSync(body, LIMIT) : inflateRawSync(body, LIMIT);
}
