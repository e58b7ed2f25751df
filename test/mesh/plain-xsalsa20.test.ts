// Tests that the swarm key's cipher survives any number of connections and chunks of any size.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { describe, it } from "node:test";
// This import loads @libp2p/pnet and its cipher in the same way as an agent does.
import "../../node/mesh/host.ts";
import "../../node/tools/table.ts";

interface Cipher {
  update(input: Uint8Array): Uint8Array;
}
const require = createRequire(import.meta.resolve("@libp2p/pnet"));
const open = require("xsalsa20") as (nonce: Uint8Array, key: Uint8Array) => Cipher;
const opened = (first: number) => open(new Uint8Array(24).fill(first), new Uint8Array(32).fill(7));

describe("cipher streams of the swarm key", () => {
  it("survive a large chunk in one stream", () => {
    const [one, other] = [opened(1), opened(2)];
    one.update(new Uint8Array(700_000));
    for (let i = 0; i < 2000; i++) for (const stream of [one, other]) stream.update(new Uint8Array(10));
  });

  it("survive thousands of other streams", () => {
    const lasting = opened(1);
    for (let i = 0; i < 12_000; i++) {
      opened(2).update(new Uint8Array(10));
      lasting.update(new Uint8Array(10));
    }
  });

  it("produce the XSalsa20 key stream, however the bytes are split into chunks", () => {
    const whole = Buffer.from(opened(1).update(new Uint8Array(300)));
    assert.equal(
      whole.subarray(0, 16).toString("hex"),
      "b6ac34a76c4c445fc7d10653b279ee41",
      "the output matches the WebAssembly implementation",
    );
    const stream = opened(1);
    const cut = [1, 62, 2, 100, 135].map((length) => Buffer.from(stream.update(new Uint8Array(length))));
    assert.deepEqual(Buffer.concat(cut), whole);
    assert.equal(
      typeof (globalThis as { WebAssembly?: unknown }).WebAssembly,
      "object",
      "WebAssembly is still available to other code",
    );
  });
});
