// Tests that the messages of a stream are reassembled however their bytes arrive.

import assert from "node:assert/strict";
import { test } from "node:test";
import { framed, MessageReader } from "../../../node/protocols/grpc/framing.ts";
import { keptBytes } from "../../../node/protocols/http/body.ts";
import { forSeeds } from "../../support/random.ts";

const response = { header: () => "gzip" };

test("messages are the same wherever the stream is cut", () => {
  forSeeds(300, (random) => {
    const sent = Array.from({ length: random.integer(0, 8) }, (_, i) =>
      Buffer.alloc(random.pick([0, 1, 4, 5, 300]), i),
    );
    const bytes = Buffer.concat(sent.map((message) => framed(message, random.pick([undefined, "gzip"]))));
    const [reader, received] = [new MessageReader(), []];
    const take = (message) => {
      received.push(Buffer.from(message));
      return null;
    };
    for (let at = 0; at < bytes.length;)
      assert.equal(reader.read(response, bytes.subarray(at, (at += random.pick([1, 2, 5, 7, 400]))), take), null);
    assert.deepEqual([received, reader.isWithinMessage, keptBytes()], [sent, false, 0]);
  });
});

test("a message is refused if it is too large, before or after decompression, or damaged", () => {
  const kindOf = (bytes) => new MessageReader(100).read(response, bytes, () => null)?.kind;
  const large = Buffer.alloc(101);
  const frames = [framed(large).subarray(0, 5), framed(large, "gzip"), framed(large, "deflate"), Buffer.from("<html>")];
  assert.deepEqual(frames.map(kindOf), ["too_large", "too_large", "protocol", "protocol"]);
});
