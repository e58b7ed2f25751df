// Tests that a response has the results of every member that cannot respond itself, and those that arrive late.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Outbox } from "../../../node/core/outbox.ts";
import { PartialAggregate } from "../../../node/core/results/partial-aggregate.ts";
import { PendingQueries } from "../../../node/core/results/pending-queries.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { Responder } from "../../../node/core/results/responder.ts";
import { listed, positionsOf } from "../../../node/core/view/bitset.ts";
import { member, membersOf, snapshot } from "../support.ts";
import { viewOf } from "./query-network.ts";

const VIEW = viewOf(["a", "b", "c"], 1);
const setOf = (...ids) =>
  positionsOf(
    ids.map((id) => VIEW.positionOf(id)),
    VIEW.size,
  );

/** Lets `a` query `b`, which holds the reports of `c` and of a former member, and forwards the query to `c`. */
function ask({ scope, have = [], excluded, links = ["a", "c"], isReady = false }) {
  const [frames, reports, pending] = [[], new Reports(), new PendingQueries(new Outbox())];
  for (const id of ["b", "c", "gone"]) reports.add({ since: 0, snapshot: snapshot(id, 2) });
  const agreement = {
    lineage: { id: "l" },
    chain: { at: (n) => (n === 1 ? VIEW : undefined) },
    isExcluded: (id) => id === excluded,
  };
  const responder = new Responder(
    "b",
    { agreement, members: membersOf(member("c")) },
    { links: new Set(links) },
    { send: (_to, frame) => frames.push(frame) },
    reports,
    pending,
    { overLinks: (query, _lineage, rest, nowMs) => pending.ask(query, "c", rest, nowMs) },
    () => isReady,
  );
  const usual = { lineage: "l", view: 1, ask: setOf("b"), avoid: setOf(), silent: setOf(), timeoutMs: 1000 };
  responder.onQuery("a", { id: 7, run: "r", have, scope: { ...usual, ...scope } }, 0);
  return {
    responder,
    frames,
    turn(nowMs) {
      pending.expire(nowMs);
      responder.turn(nowMs);
    },
    hearC(nowMs) {
      const part = new PartialAggregate(VIEW.size);
      part.addOwn(VIEW.positionOf("c"), null);
      pending.onResponse("c", { id: 1, more: true, part }, [], nowMs);
    },
    copies: () => frames.flatMap((frame) => frame.reports ?? []).map((report) => report.snapshot.member),
    all: (set) => frames.flatMap(({ queryResponse: { part } }) => listed(part?.[set] ?? [])).length,
  };
}

const BOTH = { scope: { ask: setOf("b", "c") } };

for (const [name, given, expected] of [
  ["a former member, and of none that can respond", {}, ["gone"]],
  ["a member that the requester has found silent", { scope: { silent: setOf("c") } }, ["c", "gone"]],
  ["a member that is being removed", { excluded: "c" }, ["c", "gone"]],
  ["a member that has not responded in time", BOTH, ["c", "gone"]],
  ["a neighbour whose link has closed", { links: ["a"] }, ["c", "gone"]],
  ["a member whose last report the requester lacks", { have: [{ member: "gone", sequence: 1 }] }, ["gone"]],
  ["nobody if the requester has them all", { have: [{ member: "gone", sequence: 2 }] }, []],
  ["the agent itself if the view is unknown", { scope: { view: 2 } }, ["b", "gone"]],
  ["the agent itself if the view is of another swarm", { scope: { lineage: "other" } }, ["b", "gone"]],
  ["the agent itself if the query does not fit the view", { scope: { silent: positionsOf([3], 4) } }, ["b", "gone"]],
]) {
  it(`a response has the report of ${name}`, () => {
    const { turn, copies, frames } = ask(given);
    turn(800);
    assert.deepEqual(copies(), expected);
    assert.deepEqual(
      frames.map(({ queryResponse }) => queryResponse.more),
      [...expected.map(() => true), undefined],
    );
  });
}

it("an agent adds its results only if they are wanted, and says that it is ready only if it is", () => {
  for (const [given, expected] of [
    [{}, [1, 0]],
    [{ isReady: true }, [1, 1]],
    [{ scope: { silent: setOf("b") } }, [1, 0]],
    [{ scope: { silent: setOf("c") } }, [0, 0]],
    [{ scope: { ask: setOf("c") } }, [0, 0]],
  ]) {
    const { turn, all } = ask(given);
    turn(800);
    assert.deepEqual([all("reported"), all("ready")], expected);
  }
});

it("a slow member holds up no other results, and its own are passed on even after the timeout", () => {
  const { responder, turn, hearC, all } = ask(BOTH);
  assert.ok(responder.nextMs() < 800);
  turn(responder.nextMs());
  assert.equal(all("heard"), 1);
  turn(800);
  hearC(1700);
  turn(1700);
  assert.equal(all("heard"), 2);
  turn(1800);
  assert.equal(responder.nextMs(), Infinity);
});

it("no copy follows the results of a member that were passed on early", () => {
  const { turn, hearC, copies } = ask(BOTH);
  hearC(300);
  turn(300);
  turn(800);
  assert.deepEqual(copies(), ["gone"]);
});
