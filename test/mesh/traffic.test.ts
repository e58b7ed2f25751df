// Tests that sent and received traffic is counted separately for links and gossip.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Traffic } from "../../node/mesh/traffic.ts";

it("messages and bytes are counted by carrier and direction, and every combination starts at zero", () => {
  const traffic = new Traffic();
  traffic.count("frames", "out", 100);
  traffic.count("frames", "out", 50);
  traffic.count("runs", "in", 7);
  assert.deepEqual(
    traffic.counts().map(({ carrier, direction, messages, bytes }) => [carrier, direction, messages, bytes]),
    [
      ["frames", "in", 0, 0],
      ["frames", "out", 2, 150],
      ["runs", "in", 1, 7],
      ["runs", "out", 0, 0],
    ],
  );
});
