// Bodies packed in every way that answers use, and in ways that they should not.

import assert from "node:assert/strict";
import { test } from "node:test";
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { KEPT_BODY_BYTES } from "../../../../node/load/limits.ts";
import { unpacked } from "../../../../node/load/protocols/http/content-coding.ts";
import { planOf, rate, run, scenario, startTarget, step } from "../../support.ts";

const PLAIN = Buffer.from('{"id": "größer"}');
const ZIPPED = gzipSync(PLAIN);

const CASES: readonly (readonly [string, Buffer, string | null, Buffer])[] = [
  ["gzip", ZIPPED, "gzip", PLAIN],
  ["gzip by its old name", ZIPPED, "X-GZip", PLAIN],
  ["deflate", deflateSync(PLAIN), "deflate", PLAIN],
  ["deflate without its header", deflateRawSync(PLAIN), "deflate", PLAIN],
  ["brotli", brotliCompressSync(PLAIN), "br", PLAIN],
  ["zstd", zstdCompressSync(PLAIN), "zstd", PLAIN],
  ["just as long as is kept", gzipSync(Buffer.alloc(KEPT_BODY_BYTES)), "gzip", Buffer.alloc(KEPT_BODY_BYTES)],
  ["one packed after the other", zstdCompressSync(ZIPPED), "gzip, ZSTD", PLAIN],
  // As they came:
  ["one of several that nobody knows", ZIPPED, "gzip, aws-chunked", ZIPPED],
  ["more than anybody means", ZIPPED, "gzip, gzip, gzip, gzip", ZIPPED],
  ["nothing packed", ZIPPED, null, ZIPPED],
  ["an answer without a body", Buffer.alloc(0), "gzip", Buffer.alloc(0)],
  ["identity", PLAIN, "identity", PLAIN],
  ["a coding that nobody knows", PLAIN, "aws-chunked", PLAIN],
  ["text that only says it is packed", PLAIN, "gzip", PLAIN],
  ["a body cut short", ZIPPED.subarray(0, -9), "gzip", ZIPPED.subarray(0, -9)],
];

for (const [name, body, coding, expected] of CASES) {
  test(`content coding: ${name}`, () => assert.ok(unpacked(body, coding).equals(expected)));
}

for (const [coding, pack] of [
  ["gzip", gzipSync],
  ["deflate", deflateSync],
  ["br", brotliCompressSync],
  ["zstd", zstdCompressSync],
] as const) {
  test(`a small body in ${coding} that would unpack to more than is kept of any stays packed`, () => {
    const bomb = pack(Buffer.alloc(KEPT_BODY_BYTES + 1));
    assert.equal(unpacked(bomb, coding), bomb);
  });
}

for (const client of ["own", "undici"] as const) {
  test(`an answer in gzip passes a check of its text, with the ${client} client`, async () => {
    await using target = await startTarget((_, response) => response.setHeader("content-encoding", "gzip").end(ZIPPED));
    const checks = [{ name: "id", kind: "json" as const, path: "$.id", equals: "größer" }];
    const { last } = await run(
      planOf(target.url, scenario(rate(10, 10, 200), [step("/", { checks })], { http: { client } })),
    );
    assert.deepEqual(last.totals.checks, [{ passed: target.seen.length, failed: 0 }]);
  });
}
