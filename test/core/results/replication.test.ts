// Handing over: neighbours hold all that an agent has told, also those that could not take the first of it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Frame, Query, Report } from "../../../node/core/frame.ts";
import { ACTIVE_RUNS, HANDED_AT_ONCE, HANDED_PER_SECOND, REPLICAS } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Replication } from "../../../node/core/results/replication.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { member, membersOf, NOW, point, snapshot, stepTotals, totals } from "../support.ts";
import { viewOf } from "./query-network.ts";

const IDS = ["a", "b", "c", "d", "e", "f", "g"];

/** An agent linked to all the others, and what it has sent since the last look. */
function agent(known: Set<string> = new Set(["r"])) {
  const [out, reports, view] = [new Outbox(), new Reports(), viewOf(IDS, 1)];
  const members = membersOf(...IDS.map((id) => member(id)));
  const agreement = { lineage: { id: "l", bornMs: 0 }, view, chain: new Chain(view), isExcluded: () => false };
  for (const id of IDS.slice(1)) out.links.add(id);
  const neighbours = IDS.slice(1);
  const replication = new Replication("a", { agreement, members, neighbours }, out, reports, (run) => known.has(run));
  const sent = (): [string, Frame][] => out.take().flatMap((one) => (one.kind === "send" ? [[one.to, one.frame]] : []));
  return { out, reports, members, replication, sent, known };
}

const delta = (of: string, since: number, sequence: number, run = "r"): Report => ({
  since,
  snapshot: snapshot(of, sequence, { run, points: [point(sequence, 1)] }),
});
const toldOf = ([to, { reports = [] }]: [string, Frame]) =>
  reports.map(({ since, snapshot: { member: of, sequence } }) => `${to} ${of} ${since}-${sequence}`);
const asked = (frames: [string, Frame][]) =>
  frames.flatMap(([to, { query }]): [string, Query][] => (query === undefined ? [] : [[to, query]]));

/** The own reports up to a sequence, each handed over. */
function tell(one: ReturnType<typeof agent>, upTo: number, run = "r"): void {
  for (let sequence = one.reports.sequence(run, "a") + 1; sequence <= upTo; sequence++) {
    one.reports.add(delta("a", sequence - 1, sequence, run));
    one.replication.hand(run);
  }
}

describe("what a peer hands over", () => {
  const rows: readonly [string, string, string, boolean][] = [
    ["by a member, of a member, is kept", "b", "c", true],
    ["by a stranger is not, whoever it is of", "x", "c", false],
    ["of an agent that nobody knows is not", "b", "x", false],
    ["of one that never had a share is not", "b", "n", false],
  ];
  for (const [name, from, of, isKept] of rows) {
    it(name, () => {
      const one = agent();
      one.members.merge(member("n", { fromMs: Infinity }));
      one.replication.take([delta(of, 0, 1)], from);
      assert.equal(one.reports.sequence("r", of) === 1, isKept);
    });
  }
});

it("what an agent told of itself it goes on telling when its lineage was left for another one, and nobody else does", () => {
  const one = agent();
  one.replication.take([delta("b", 0, 1)], "b");
  const [view, members] = [viewOf(["a", "x"], 1), membersOf(member("a"), member("x"))];
  const agreement = { lineage: { id: "other", bornMs: 0 }, view, chain: new Chain(view), isExcluded: () => false };
  const later = new Replication("a", { agreement, members, neighbours: [] }, one.out, one.reports, () => true);
  later.take([delta("b", 1, 2)], "c");
  later.take([delta("c", 0, 1)], "c");
  assert.deepEqual(
    [one.reports.sequence("r", "b"), one.reports.sequence("r", "c"), one.out.dropped.reports],
    [1, 0, 2],
  );
  later.take([delta("b", 1, 3)], "b");
  assert.equal(one.reports.sequence("r", "b"), 3);
});

describe("what an agent has counted", () => {
  const holders = firstInHashOrder("a", IDS.slice(1), REPLICAS);

  it("goes to a few neighbours, to each what is new to it", () => {
    const one = agent();
    tell(one, 2);
    assert.deepEqual(one.sent().flatMap(toldOf), [
      ...holders.map((to) => `${to} a 0-1`),
      ...holders.map((to) => `${to} a 1-2`),
    ]);
    one.replication.hand("r");
    assert.deepEqual(one.sent(), [], "nothing is new");
  });

  it("goes less often the more it is, but at once when it is final", () => {
    const one = agent();
    const duration = {
      index: Array.from({ length: 1000 }, (_, i) => i),
      count: new Array(1000).fill(1),
      sum: 0,
      min: 0,
      max: 0,
    };
    const steps = new Array(100).fill(stepTotals({ duration }));
    const handedAtSeconds: number[] = [];
    for (let second = 1; second <= 10; second++) {
      const snapshotThen = snapshot("a", second, {
        totals: totals({ steps }),
        atMs: NOW + 1000 * second,
        done: second === 10,
      });
      one.reports.add({ since: second - 1, snapshot: snapshotThen });
      one.replication.hand("r");
      if (one.sent().length === REPLICAS) handedAtSeconds.push(second);
    }
    assert.equal((2 * 100 * 1000) / HANDED_PER_SECOND, 2, "seconds between two of them");
    assert.deepEqual(handedAtSeconds, [1, 3, 5, 7, 9, 10]);
  });

  it("goes to somebody else, all of it, when the link to one of them closes", () => {
    const one = agent();
    tell(one, 3);
    one.sent();
    one.out.links.delete(holders[0]!);
    one.replication.linkDown(holders[0]!);
    const next = firstInHashOrder("a", [...one.out.links], REPLICAS).at(-1);
    assert.deepEqual(one.sent().flatMap(toldOf), [`${next} a 0-3`]);
  });

  it("goes to them later if there was nobody when it was told, and once", () => {
    const one = agent();
    const links = [...one.out.links];
    one.out.links.clear();
    tell(one, 3);
    for (const id of links) one.out.links.add(id);
    one.replication.handUnheld();
    assert.deepEqual(
      one.sent().flatMap(toldOf),
      holders.map((to) => `${to} a 0-3`),
    );
    one.replication.handUnheld();
    assert.deepEqual(one.sent(), []);
  });

  it("goes to them again once it has a share, if it had none when they were told", () => {
    const one = agent();
    one.members.replace(member("a", { fromMs: Infinity }));
    tell(one, 3);
    one.replication.handUnheld();
    assert.equal(one.sent().length, 3 * REPLICAS);
    one.members.replace(member("a"));
    one.replication.handUnheld();
    assert.deepEqual(
      one.sent().flatMap(toldOf),
      holders.map((to) => `${to} a 0-3`),
    );
  });

  it("goes to them in full before it leaves, with what it holds of others that are gone", () => {
    const one = agent();
    tell(one, 3);
    one.members.merge(member("a", { incarnation: 2, state: "left" }));
    one.members.merge(member("g", { incarnation: 2, state: "lost" }));
    for (const id of ["f", "g"]) one.replication.take([delta(id, 0, 5)], id);
    one.sent();
    one.replication.handAll();
    const to = firstInHashOrder("a", IDS.slice(1, -1), REPLICAS);
    assert.deepEqual(
      one.sent().flatMap(toldOf),
      to.flatMap((peer) => [`${peer} a 0-3`, `${peer} g 0-5`]),
    );
  });

  it("goes with what it holds of others as far as a link takes that at once, the newest runs first", () => {
    const one = agent(new Set(["old", "new"]));
    const duration = {
      index: Array.from({ length: 2000 }, (_, i) => i),
      count: new Array(2000).fill(1),
      sum: 0,
      min: 0,
      max: 0,
    };
    const steps = new Array(Math.floor(HANDED_AT_ONCE / 3 / (3 * 2 * 2000))).fill(
      stepTotals({ duration, latency: duration, waiting: duration }),
    );
    one.members.merge(member("g", { incarnation: 2, state: "lost" }));
    one.members.merge(member("f", { incarnation: 2, state: "lost" }));
    for (const [run, atMs] of [
      ["old", NOW],
      ["new", NOW + 1],
    ] as const) {
      for (const id of ["f", "g"])
        one.replication.take([{ since: 0, snapshot: snapshot(id, 1, { run, atMs, totals: totals({ steps }) }) }], id);
    }
    one.replication.handAll();
    const told = new Set(
      one.sent().flatMap(([, { reports = [] }]) => reports.map(({ snapshot: { run, member: of } }) => `${run} ${of}`)),
    );
    assert.deepEqual([[...told], one.out.dropped.reports], [["new f", "new g", "old f"], 1]);
  });
});

describe("a holder", () => {
  it("asks for everything since what it holds when a report leaves a gap", () => {
    const one = agent();
    one.replication.take([delta("b", 0, 2)], "b");
    assert.deepEqual(one.sent(), [], "there was no gap");
    one.replication.take([delta("b", 4, 5)], "b");
    assert.deepEqual(asked(one.sent()), [["b", { id: 0, run: "r", have: [{ member: "b", sequence: 2 }] }]]);
    one.replication.take([delta("b", 2, 5)], "b");
    assert.equal(one.reports.sequence("r", "b"), 5);
  });

  it("asks for what it has missed as soon as it knows the run", () => {
    const one = agent(new Set());
    one.replication.take([delta("b", 0, 5), delta("c", 0, 1, "other")], "b");
    one.replication.take([delta("c", 0, 5)], "c");
    one.replication.learnt("r");
    assert.deepEqual(one.sent(), [], "it does not know it yet");
    one.known.add("r");
    one.replication.learnt("r");
    assert.deepEqual(
      asked(one.sent()).map(([to, { run }]) => [to, run]),
      [
        ["b", "r"],
        ["c", "r"],
      ],
    );
    one.replication.learnt("r");
    assert.deepEqual(one.sent(), [], "once");
  });

  it("asks nobody whose link has closed: that would be a dial", () => {
    const one = agent(new Set());
    one.replication.take([delta("b", 0, 5)], "b");
    one.out.links.delete("b");
    one.replication.linkDown("b");
    one.known.add("r");
    one.replication.learnt("r");
    one.replication.take([delta("b", 4, 5)], "b");
    assert.deepEqual(one.sent(), []);
  });

  it("keeps nothing of runs it does not know, and of few that it has missed something", () => {
    const one = agent(new Set());
    for (let i = 0; i <= ACTIVE_RUNS; i++) one.replication.take([delta("b", 0, 1, `r${i}`)], "b");
    assert.deepEqual(one.reports.all(), []);
    for (let i = 0; i <= ACTIVE_RUNS; i++) {
      one.known.add(`r${i}`);
      one.replication.learnt(`r${i}`);
    }
    assert.equal(asked(one.sent()).length, ACTIVE_RUNS);
  });

  it("takes nobody's word for its own results", () => {
    const one = agent();
    one.replication.take([delta("a", 0, 9), delta("a", 5, 9)], "b");
    assert.deepEqual([one.reports.all(), one.sent()], [[], []]);
  });
});
