// Tests how an agent asks for blocks of iteration numbers, and who gets the blocks that are cut.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Blocks } from "../../../node/core/handover/blocks.ts";
import { HANDOVER } from "../../../node/core/limits.ts";
import { range, reportOf } from "./support.ts";

const POOLS = ["numbers", "iterations", "sequence"].map((kind) => ({ kind, vus: 2 }));
const OWN = range(0, 50, 2 ** 30);

it("gives each block to one requester, in the order of the requests", () => {
  const blocks = new Blocks(POOLS, assert.fail);
  for (const id of "bc") blocks.cutFor(id, [range(0, 0, 32)], [OWN]);
  const released = [range(0, 146, 2 ** 30), range(0, 50, 82), range(0, 82, 114), range(0, 114, 146)];
  blocks.report(reportOf({ released }));
  assert.deepEqual(
    released.map((one) => blocks.requesterOf(one)),
    [null, "b", "c", null],
  );
  blocks.sent(released[1]);
  assert.equal(blocks.requesterOf(released[1]), null);
});

it("lends neither a borrowed block nor the numbers of another pool", () => {
  const blocks = new Blocks(POOLS, assert.fail);
  const other = { ...OWN, pool: 2 };
  assert.deepEqual(blocks.cutFor("b", [range(0, 0, 32)], [range(1), other]), []);
  assert.deepEqual(blocks.cutBehind("b", range(0, 90), [other]), []);
});

it("asks the next member after a timeout, and for twice as much once a block has arrived", () => {
  const sent = [];
  const blocks = new Blocks(POOLS, (to, { ranges }) => sent.push(`${to} ${ranges[0].to}`));
  const owners = { staysHere: true, recipients: ["c"], destinationOf: (vu) => (vu === 0 ? "b" : null) };
  const ask = (ms, own = [], more = {}) => {
    blocks.request(own, { ...owners, ...more }, ms);
    return sent.splice(0).join();
  };
  blocks.report(reportOf({ isLimited: [true, true, false] }));
  blocks.received([range(0)]);
  assert.deepEqual([ask(0, [OWN]), ask(0, [], { staysHere: false }), ask(0)], ["", "", "b 32"]);
  blocks.received([OWN]);
  assert.deepEqual([ask(HANDOVER.retryMs - 1), ask(HANDOVER.retryMs)], ["", "c 32"]);
  blocks.received([range(0)]);
  assert.equal(ask(HANDOVER.retryMs), "b 64");
});
