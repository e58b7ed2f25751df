// Tests the decompression of response bodies with valid and invalid content codings.

import assert from "node:assert/strict";
import { test } from "node:test";
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { decompressed } from "../../node/bodies/content-coding.ts";
import { MAX_KEPT_BODY_BYTES } from "../../node/budget/limits.ts";
import { iterations, planOf, run, scenario, startTarget, step } from "../engine/support.ts";

const PLAIN = Buffer.from('{"id": "größer"}');
const ZIPPED = gzipSync(PLAIN);

const CASES: readonly (readonly [string, Buffer, string | null, Buffer])[] = [
  ["gzip", ZIPPED, "gzip", PLAIN],
  ["gzip under its old name x-gzip", ZIPPED, "X-GZip", PLAIN],
  ["deflate", deflateSync(PLAIN), "deflate", PLAIN],
  ["deflate without a zlib header", deflateRawSync(PLAIN), "deflate", PLAIN],
  ["brotli", brotliCompressSync(PLAIN), "br", PLAIN],
  ["zstd", zstdCompressSync(PLAIN), "zstd", PLAIN],
  [
    "a body that decompresses to exactly the limit",
    gzipSync(Buffer.alloc(MAX_KEPT_BODY_BYTES)),
    "gzip",
    Buffer.alloc(MAX_KEPT_BODY_BYTES),
  ],
  ["two stacked codings", zstdCompressSync(ZIPPED), "gzip, ZSTD", PLAIN],
  ["a list with identity and an empty element", ZIPPED, "identity, gzip,", PLAIN],
  // The following bodies are returned unchanged.
  ["an unknown coding in a list", ZIPPED, "gzip, aws-chunked", ZIPPED],
  ["too many codings", ZIPPED, "gzip, gzip, gzip, gzip", ZIPPED],
  ["no content-encoding header", ZIPPED, null, ZIPPED],
  ["an empty body", Buffer.alloc(0), "gzip", Buffer.alloc(0)],
  ["identity", PLAIN, "identity", PLAIN],
  ["an unknown coding", PLAIN, "aws-chunked", PLAIN],
  ["plain text that is labelled as gzip", PLAIN, "gzip", PLAIN],
  ["a truncated body", ZIPPED.subarray(0, -9), "gzip", ZIPPED.subarray(0, -9)],
];

for (const [name, body, coding, expected] of CASES) {
  test(`content decoding handles ${name}`, () => assert.ok(decompressed(body, coding).equals(expected)));
}

for (const [coding, compress] of [
  ["gzip", gzipSync],
  ["deflate", deflateSync],
  ["br", brotliCompressSync],
  ["zstd", zstdCompressSync],
] as const) {
  test(`a small ${coding} body that would decompress to more than the limit stays compressed`, () => {
    const bomb = compress(Buffer.alloc(MAX_KEPT_BODY_BYTES + 1));
    assert.equal(decompressed(bomb, coding), bomb);
  });
}

for (const client of ["own", "undici"] as const) {
  test(`a gzip response is decompressed before its checks run, with the ${client} client`, async () => {
    await using target = await startTarget((_, response) => response.setHeader("content-encoding", "gzip").end(ZIPPED));
    const checks = [{ name: "id", kind: "json" as const, path: "$.id", equals: "größer" }];
    const { last } = await run(
      planOf(target.url, scenario(iterations(1, 2), [step("/", { checks })], { http: { client } })),
    );
    assert.deepEqual(last.byStep.checks, [{ passed: 2, failed: 0 }]);
  });
}
