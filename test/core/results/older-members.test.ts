// Tests gathers in a view with older members, which drop series from what they forward.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { firstIncarnation } from "../../../node/core/view/levels.ts";
import { assertComplete, GatherNet, reported } from "./query-network.ts";

describe("a gather in a view with older members", () => {
  for (const every of [2, 5, 20]) {
    it(`reaches everyone and passes no newer member's results through them, if one in ${every} is newer`, () => {
      const isNewer = (id) => Number(id.slice(1)) % every === 0;
      const net = new GatherNet(200, every, [], (id) => firstIncarnation(isNewer(id) ? 1 : 0) + 1);
      const started = reported(net);
      const relayed = [];
      for (const [id, { results, view }] of net.nodes) {
        const hear = results.hear.bind(results);
        results.hear = (from, frame, nowMs) => {
          const heard = frame.queryResponse?.part?.heard ?? [];
          const newer = view.ids.filter((one, i) => isNewer(one) && (heard[i >> 5] >>> (i & 31)) & 1);
          if (!isNewer(id)) relayed.push(...newer);
          return hear(from, frame, nowMs);
        };
      }
      assertComplete(net.gather("m0000").summary, 200, started);
      assert.deepEqual(relayed, []);
    });
  }
});
