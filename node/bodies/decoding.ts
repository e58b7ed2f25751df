// Decompresses a response body for k6 and Artillery scripts. Unlike a plan's steps, these scripts fail on a corrupt
// body.

import { brotliDecompressSync, constants, gunzipSync, inflateSync, zstdDecompressSync } from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../budget/limits.ts";
import { type CompactBody, compacted } from "./compact-body.ts";
import { copyOf, type Decompress, gunzipped, inflated, isLent, unbrotlied } from "./decompressor.ts";
import { derivedOf, isKnown, sizeOfBuffer } from "./known-bodies.ts";

const LIMIT = { maxOutputLength: MAX_KEPT_BODY_BYTES };

const DECODERS = new Map<string, (body: Buffer, options: typeof LIMIT & { finishFlush?: number }) => Buffer>([
  ["gzip", gunzipSync],
  ["deflate", inflateSync],
  ["br", brotliDecompressSync],
  ["zstd", zstdDecompressSync],
]);

const WHOLE_DECODERS = new Map<string, Decompress>([
  ["gzip", gunzipped],
  ["deflate", inflated],
  ["br", unbrotlied],
  ["zstd", (body) => zstdDecompressSync(body, LIMIT)],
]);

/** `codings` is the value of `content-encoding`. Unknown codings are skipped. Throws if the body is corrupt or too large. */
export function decoded(body: Buffer, codings: string): Buffer {
  return body.length === 0 ? body : derivedOf(body, codings, decodeWhole, sizeOfBuffer);
}

/** Like `decoded`, for a body that may be kept for long. */
export function compactlyDecoded(body: Buffer, codings: string): CompactBody {
  if (isKnown(body)) return decoded(body, codings);
  const decode = body.length > 0 ? WHOLE_DECODERS.get(codings) : undefined;
  const bytes = decode === undefined ? decoded(body, codings) : decode(body, true);
  // The result may be the input or the decompressor's buffer, and both may be lent.
  return compacted(bytes) ?? (bytes === body || isLent(bytes) ? copyOf(bytes) : bytes);
}

function decodeWhole(body: Buffer, codings: string): Buffer {
  return codings.split(",").reduceRight((bytes, coding) => WHOLE_DECODERS.get(coding.trim())?.(bytes) ?? bytes, body);
}

/** Decodes as much as possible of a body that was cut off. Returns an empty body if that is corrupt too. */
export function decodedPart(body: Buffer, codings: string): Buffer {
  const { BROTLI_OPERATION_FLUSH, Z_SYNC_FLUSH, ZSTD_e_flush } = constants;
  const decode = (bytes: Buffer, coding: string): Buffer => {
    const finishFlush = coding === "br" ? BROTLI_OPERATION_FLUSH : coding === "zstd" ? ZSTD_e_flush : Z_SYNC_FLUSH;
    return DECODERS.get(coding)?.(bytes, { ...LIMIT, finishFlush }) ?? bytes;
  };
  try {
    return codings.split(",").reduceRight((bytes, coding) => decode(bytes, coding.trim()), body);
  } catch {
    return Buffer.alloc(0);
  }
}
