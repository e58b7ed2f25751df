// Decompresses a response body according to its content codings (RFC 9110, 8.4.1).

import {
  brotliDecompressSync,
  constants,
  gunzipSync,
  inflateRawSync,
  inflateSync,
  zstdDecompressSync,
} from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../budget/limits.ts";
import { gunzipped, inflated, unbrotlied } from "./decompressor.ts";
import { derivedOf, sizeOfBuffer } from "./known-bodies.ts";

/** `isPartial` is true if the input may end before the compressed stream does. */
type Decoder = (body: Buffer, maxOutputLength: number, isPartial: boolean) => Buffer;

/** HTTP limits the zstd window to 8 MiB (RFC 9659, 3). Without the limit, a few bytes could demand far more memory. */
const ZSTD_PARAMS = { [constants.ZSTD_d_windowLogMax]: 23 };

const DECODERS: ReadonlyMap<string, Decoder> = new Map([
  ["gzip", gunzip],
  ["x-gzip", gunzip],
  ["deflate", inflate],
  ["br", unbrotli],
  ["zstd", unzstd],
]);

/** Limits the output when only a body's start is decompressed. It must hold a whole zstd block, or none is decoded. */
const MAX_START_BYTES = 256 * 1024;

/** A body with more codings than this is not decoded, because so many layers only waste the client's CPU. */
const MAX_CODINGS = 3;

/**
 * Decodes a body. `coding` is the value of `content-encoding`, which lists the codings in the order applied. The body
 * is returned unchanged if there is no coding or an unknown one (storage services send those), if the body is corrupt,
 * or if it would decompress to more than MAX_KEPT_BODY_BYTES.
 */
export function decompressed(body: Buffer, coding: string | null): Buffer {
  if (coding === null || body.length === 0) return body;
  try {
    return decodersOf(coding).reduceRight((encoded, decode) => derivedOf(encoded, decode, whole, sizeOfBuffer), body);
  } catch {
    return body;
  }
}

function whole(encoded: Buffer, decode: Decoder): Buffer {
  return decode(encoded, MAX_KEPT_BODY_BYTES, false);
}

/** Decodes the start of a body, which may be cut off anywhere. The bytes are returned unchanged if that fails. */
export function decompressedStart(bytes: Buffer, coding: string | null): Buffer {
  if (coding === null) return bytes;
  const decoders = decodersOf(coding);
  // zlib throws if the output exceeds the limit, so binary-search for a prefix of the input whose output fits.
  let tooShort = 0;
  let tooLong = Math.min(bytes.length, MAX_START_BYTES) + 1;
  for (let length = tooLong - 1; length > tooShort; length = (tooShort + tooLong) >> 1) {
    try {
      const part = bytes.subarray(0, length);
      const start = decoders.reduceRight((encoded, decode) => decode(encoded, MAX_START_BYTES, true), part);
      if (start.length > 0) return start;
      tooShort = length;
    } catch (error) {
      if ((error as { code?: unknown }).code !== "ERR_BUFFER_TOO_LARGE") break;
      tooLong = length;
    }
  }
  return bytes;
}

/** Returns the decoders in the order in which the codings were applied, or none if the body is to stay as it is. */
function decodersOf(coding: string): Decoder[] {
  const applied = coding
    .toLowerCase()
    .split(",")
    .map((one) => one.trim())
    .filter((one) => one !== "" && one !== "identity")
    .map((one) => DECODERS.get(one));
  return applied.length <= MAX_CODINGS && applied.every((decode) => decode !== undefined) ? applied : [];
}

function gunzip(body: Buffer, maxOutputLength: number, isPartial: boolean): Buffer {
  return isPartial ? gunzipSync(body, { maxOutputLength, finishFlush: constants.Z_SYNC_FLUSH }) : gunzipped(body);
}

/** Decodes "deflate" with or without the zlib header, which many servers omit. The first byte tells which it is. */
function inflate(body: Buffer, maxOutputLength: number, isPartial: boolean): Buffer {
  const options = { maxOutputLength, finishFlush: isPartial ? constants.Z_SYNC_FLUSH : constants.Z_FINISH };
  if ((body[0]! & 0x0f) !== 8) return inflateRawSync(body, options);
  return isPartial ? inflateSync(body, options) : inflated(body);
}

function unbrotli(body: Buffer, maxOutputLength: number, isPartial: boolean): Buffer {
  if (!isPartial) return unbrotlied(body);
  return brotliDecompressSync(body, { maxOutputLength, finishFlush: constants.BROTLI_OPERATION_FLUSH });
}

function unzstd(body: Buffer, maxOutputLength: number, isPartial: boolean): Buffer {
  const finishFlush = isPartial ? constants.ZSTD_e_flush : constants.ZSTD_e_end;
  return zstdDecompressSync(body, { maxOutputLength, finishFlush, params: ZSTD_PARAMS });
}
