// Tests which numbers a member lends to an agent that has none.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Blocks } from "../../../node/core/handover/blocks.ts";

const HELD = [9, 7, 8, 7].map((from, vu) => ({ pool: 0, vu, from, to: 2 ** 30 }));

/** Returns each VU that lends numbers, with their count. */
function lent(kind, size) {
  const blocks = new Blocks([{ kind, scenario: 0, vus: 4, total: 2 ** 40, isMovable: true }], assert.fail);
  return blocks.cutFor("b", [{ pool: 0, vu: 0, from: 0, to: size }], HELD).map(({ vu, to }) => `${vu}: ${to}`);
}

it("takes a script's numbers from the VU that is furthest behind", () => {
  assert.deepEqual(lent("numbers", 4096), ["1: 4096"]);
});

it("takes the numbers of a sequence from many VUs, and only a bounded count", () => {
  assert.deepEqual(lent("sequence", 2), ["1: 1", "3: 1"]);
  assert.deepEqual(lent("sequence", 4096), ["1: 256", "3: 256", "2: 256", "0: 256"]);
});

it("lends no fixed iterations", () => {
  assert.deepEqual(lent("iterations", 32), []);
});

it("tells two partners the mean round, and lends half of what is more than a round behind that", () => {
  const sent = [];
  const pools = [{ kind: "numbers", scenario: 0, vus: 4, total: 2 ** 40, isMovable: true }];
  const blocks = new Blocks(pools, (to, { ranges }) => sent.push([to, ranges[0].from]));
  for (const nowMs of [0, 500]) blocks.requestBehind(() => HELD, ["a", "b", "c"], nowMs);
  assert.deepEqual(sent, [
    ["a", 7],
    ["b", 7],
  ]);
  const behind = (from) => blocks.cutBehind("b", { pool: 0, from }, HELD).map(({ vu, to }) => `${vu}: ${to}`);
  assert.deepEqual([8, 9, 15].map(behind), [[], ["1: 1", "3: 1"], ["1: 4", "3: 4", "2: 4", "0: 3"]]);
});

it("asks the owner of a VU's place for numbers, also if the scenario's places do not begin at 0", () => {
  const asked = [];
  const pool = { kind: "numbers", scenario: 1, vus: 2, total: 2 ** 40, isMovable: true, firstPlace: 5 };
  const blocks = new Blocks([pool], (to) => asked.push(to));
  blocks.report({ isLimited: [true], released: [] });
  const owners = { staysHere: true, recipients: [], destinationOf: (place) => `owner of ${place}` };
  for (const nowMs of [0, 60_000, 120_000]) blocks.request([], owners, nowMs);
  assert.deepEqual(asked, ["owner of 5", "owner of 6", "owner of 5"]);
});
