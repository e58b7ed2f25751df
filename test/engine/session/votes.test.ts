// Tests what the failures of one cause are found to have in common, and which part of a step's requests has that too.
// Kind: simulated, because the times are given.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Actor } from "../../../node/common/actor.ts";
import { Served } from "../../../node/engine/session/served.ts";
import { Votes } from "../../../node/engine/session/votes.ts";

const fileOf = (file, more) => ({ placeOf: (row) => ({ file, line: row + 2 }), shareOf: () => 0.1, ...more });

/** Each failure has the arguments of `Votes.add`. The swarm's clock is a second ahead. */
function spreadOf(failures) {
  const votes = new Votes();
  for (const failure of failures) votes.add(...failure);
  return votes.spread((atMs) => atMs + 1000);
}

const talliesOf = (failures) =>
  spreadOf(failures).tallies.map(({ kind, name, number, count, share }) => [kind, name, number, count, share]);

for (const [name, vus, winner, count] of [
  ["a VU that has all failures is counted exactly", [7, 7, 7], 7, 3],
  ["a few others do not take its lead", [7, 7, 1, 2, 7], 7, 3],
  ["a majority that comes late wins, with too low a count", [1, 1, 7, 7, 7, 7], 7, 2],
])
  it(name, () => assert.deepEqual(talliesOf(vus.map((vu) => [0, new Actor(vu)])), [["vu", "", winner, count, 0]]));

it("the first and the last failure are found in any order, in the swarm's time", () => {
  const { firstMs, lastMs, tallies } = spreadOf([[20], [10.4], [30.6], [25]]);
  assert.deepEqual([firstMs, lastMs, tallies], [1010, 1031, []]);
});

it("the failures of one iteration are one trial, and each failure without an iteration is one", () => {
  const [first, second] = [new Actor(), new Actor()];
  const { iterations, tallies } = spreadOf([undefined, undefined, first, first, second].map((actor) => [0, actor]));
  assert.deepEqual([iterations, tallies], [4, []]);
});

it("the leading instance keeps its own latest share", () => {
  const failures = [
    ["a", 0.2],
    ["a", 0.3],
    ["b", 0.7],
    [undefined, 0],
    [undefined, 0],
  ];
  assert.deepEqual(talliesOf(failures.map((one) => [0, undefined, ...one])), [["instance", "a", 0, 2, 0.3]]);
});

it("the row that most failures have is counted", () => {
  const source = fileOf("a");
  const failures = [3, 3, 3, 8].map((row) => [0, new Actor(undefined, 0, [{ source, row }])]);
  assert.deepEqual(talliesOf(failures), [["row", "a", 5, 3, 0.1]]);
});

it("the rows of the first four files are counted", () => {
  const rows = Array.from("abcde", (file) => ({ source: fileOf(file), row: 3 }));
  const failure = [0, new Actor(undefined, 0, rows)];
  assert.deepEqual(
    talliesOf([failure, failure]),
    Array.from("abcd", (file) => ["row", file, 5, 2, 0.1]),
  );
});

for (const [name, isPicked, sent, share] of [
  ["a row that a script picks has the share of the step's requests", true, [3, 3, 3, 4], 0.75],
  ["a row that is dealt out has its share of the file", false, [3, 3, 3, 4], 0.1],
  ["a row has at least its share of the file", true, [4], 0.1],
  ["rows that are 64 apart are counted together", true, [3, 67, 35, 4], 0.5],
])
  it(name, () => {
    const [source, served] = [fileOf("a", { isPicked }), new Served()];
    for (const row of sent) served.addRows([{ source, row }]);
    const actor = new Actor(undefined, 0, [{ source, row: 3 }]);
    assert.deepEqual(talliesOf([[0, actor, undefined, 0, served]]), [["row", "a", 5, 1, share]]);
  });

it("an instance has its share of a step's requests only if the thread knows other instances", () => {
  const served = new Served();
  served.add({ index: 2 }, 3);
  served.add({ index: 0 });
  const shares = [0, 1, 2, 3].map((index) => served.shareOf({ index, hasSiblings: true }));
  assert.deepEqual([...shares, served.shareOf({ index: 2 }), served.shareOf(undefined)], [0.25, 0, 0.75, 0, 0, 0]);
});

it("each step of a scenario is counted by itself, in each thread", () => {
  const thread = {};
  const steps = [
    [thread, 0, "a"],
    [thread, 0, "a"],
    [thread, 1, "a"],
    [thread, 0, "b"],
    [{}, 0, "a"],
  ];
  const counters = steps.map((step) => Served.of(...step));
  assert.deepEqual(
    counters.map((one) => counters.indexOf(one)),
    [0, 0, 2, 3, 4],
  );
});

it("an iteration has the latest row of each file, and an earlier list of its rows does not change", () => {
  const actor = new Actor();
  actor.use("a", 1);
  actor.use("b", 2);
  const before = actor.rows;
  actor.use("a", 3);
  const textOf = (rows) => rows.map(({ source, row }) => source + row).join();
  assert.deepEqual([textOf(before), textOf(actor.rows)], ["a1,b2", "a3,b2"]);
});
