// Checks that the reused zlib streams behave as Node's one-time functions do, whatever the body before was.

import assert from "node:assert/strict";
import { it } from "node:test";
import zlib from "node:zlib";
import { gunzipped, inflated, unbrotlied } from "../../node/bodies/decompressor.ts";
import { forSeeds } from "../support/random.ts";

const brotli = (bytes) => zlib.brotliCompressSync(bytes, { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 1 } });

function outcomeOf(decode, body) {
  try {
    return decode(body);
  } catch (error) {
    return error.message;
  }
}

for (const [name, ours, nodes, encode] of [
  ["gzip", gunzipped, zlib.gunzipSync, zlib.gzipSync],
  ["deflate", inflated, zlib.inflateSync, zlib.deflateSync],
  ["br", unbrotlied, zlib.brotliDecompressSync, brotli],
]) {
  it(`${name}: whole, cut, corrupt and extended bodies give Node's result or error, and results stay intact`, () => {
    let before = ["", ""];
    forSeeds(120, (random) => {
      const size = random.pick([0, 1, 900, 40_000, 2 ** 18 - 1, 2 ** 18, 2 ** 19, 600_000]);
      const whole = encode(Buffer.alloc(size, `${random.integer(0, 1e9)}`));
      const at = random.integer(1, whole.length);
      const body = random.pick([
        whole,
        whole.subarray(0, at),
        whole.map((byte, i) => (i === at ? byte ^ 4 : byte)),
        Buffer.concat([whole, random.pick([whole, Buffer.alloc(3), Buffer.from("junk")])]),
      ]);
      const now = [outcomeOf(ours, body), outcomeOf(nodes, body)];
      assert.deepEqual(...now);
      assert.deepEqual(...before);
      before = now;
    });
  });

  it(`${name}: a body that expands beyond the limit is refused, and the next one is decoded`, () => {
    assert.throws(() => ours(encode(Buffer.alloc(17 * 2 ** 20))), /expands to more than 16 MiB/);
    assert.equal(ours(encode("next")).toString(), "next");
  });
}

it("another major version of Node gets the public functions, with the same limit", async (t) => {
  const real = Object.getOwnPropertyDescriptor(process.versions, "node");
  t.after(() => Object.defineProperty(process.versions, "node", real));
  Object.defineProperty(process.versions, "node", { value: "99.0.0" });
  const other = await import(`${import.meta.resolve("../../node/bodies/decompressor.ts")}?other`);
  assert.equal(other.inflated(zlib.deflateSync("a")).toString(), "a");
  assert.equal(other.unbrotlied(brotli("b")).toString(), "b");
  assert.throws(() => other.gunzipped(zlib.gzipSync(Buffer.alloc(17 * 2 ** 20))), { code: "ERR_BUFFER_TOO_LARGE" });
});
