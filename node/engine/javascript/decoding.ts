// Decompresses a response body for k6 and Artillery scripts. Unlike a plan's steps, these scripts fail on a corrupt
// body.

import { brotliDecompressSync, gunzipSync, inflateSync, zstdDecompressSync } from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../limits.ts";

const LIMIT = { maxOutputLength: MAX_KEPT_BODY_BYTES };

const DECODERS = new Map<string, (body: Buffer, limit: typeof LIMIT) => Buffer>([
  ["gzip", gunzipSync],
  ["deflate", inflateSync],
  ["br", brotliDecompressSync],
  ["zstd", zstdDecompressSync],
]);

/** `codings` is the value of `content-encoding`. Unknown codings are skipped. Throws if the body is corrupt or too large. */
export function decoded(body: Buffer, codings: string): Buffer {
  if (body.length === 0) return body;
  return codings.split(",").reduceRight((bytes, coding) => DECODERS.get(coding.trim())?.(bytes, LIMIT) ?? bytes, body);
}
