// Tests the live figures of a summary: its last complete second, and the agents that take part now.

import assert from "node:assert/strict";
import { it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { member, membersOf, NOW, plan, point, runOf, snapshot, totals } from "../support.ts";

const seconds = (from, to, started) =>
  Array.from({ length: to - from }, (_, i) => ({ ...point(from + i, started), agents: 1 }));
const report = (id, recent, sequence = 1) => snapshot(id, sequence, { done: false, totals: totals({ recent }) });

it("a long run shows the last second on which every agent has reported, and the seconds before it", () => {
  const run = runOf(plan(10, 4 * 3600), NOW);
  const reports = [report("a", seconds(81, 201, 6)), report("b", seconds(80, 200, 4))];
  const { current, recent } = summarise(run, membersOf(member("a"), member("b")), reports, NOW + 201_200);
  assert.deepEqual([current.t, current.started, current.target, current.agents], [199, 10, 10, 2]);
  assert.deepEqual(
    [recent[0].t, recent.length, new Set(recent.map(({ started }) => started))],
    [81, 119, new Set([10])],
  );
});

it("an agent that has left is not counted as working, and as lost only if its last report never comes", () => {
  const run = runOf(plan(10, 300), NOW);
  const members = membersOf(member("a"), member("b", { state: "left", untilMs: NOW + 5000 }));
  const reports = ["a", "b"].map((id) => snapshot(id, 1, { done: false, points: seconds(0, 6, 5) }));
  const { agents, current } = summarise(run, members, reports, NOW + 6000);
  assert.deepEqual([agents.lost, current.agents, current.started], [0, 1, 10]);
  assert.equal(summarise(run, members, reports, NOW + 200_000).agents.lost, 1);
});

it("a replica is sent only the new seconds, and keeps the earlier ones", () => {
  const [own, replica] = [new Reports(), new Reports()];
  for (let sequence = 1; sequence <= 130; sequence++) {
    const latest = report("a", seconds(Math.max(0, sequence - 120), sequence, 1), sequence);
    own.add({ since: 0, snapshot: latest });
    const delta = own.changesAfter(latest.run, "a", sequence - 1);
    assert.ok(delta.snapshot.totals.recent.length <= 4 && replica.add(delta));
    assert.deepEqual(replica.of(latest.run)[0].totals.recent, latest.totals.recent);
  }
});
