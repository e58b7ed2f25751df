// Tests that replicas end up with everything an agent has reported, even those that missed its first reports.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Frame, Query, Report } from "../../../node/core/frame.ts";
import {
  MAX_ACTIVE_RUNS,
  MAX_HANDOVER_BYTES,
  MAX_REPLICATED_BYTES_PER_SECOND,
  REPLICAS,
} from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Replication } from "../../../node/core/results/replication.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { Transfers } from "../../../node/core/results/transfers.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { member, membersOf, NOW, point, scenarioTotals, snapshot, totals } from "../support.ts";
import { viewOf } from "./query-network.ts";

const IDS = ["a", "b", "c", "d", "e", "f", "g"];

/**
 * Creates agent "a", linked to all other agents. Its `sent` function returns the frames sent since the previous call.
 */
function agent(known: Set<string> = new Set(["r"])) {
  const [out, reports, view] = [new Outbox(), new Reports(), viewOf(IDS, 1)];
  const members = membersOf(...IDS.map((id) => member(id)));
  const agreement = { lineage: { id: "l", bornMs: 0 }, view, chain: new Chain(view), isExcluded: () => false };
  for (const id of IDS.slice(1)) out.links.add(id);
  const neighbours = IDS.slice(1);
  const replication = new Replication(
    "a",
    { agreement, members, neighbours },
    out,
    new Transfers(out),
    reports,
    (run) => known.has(run),
  );
  const sent = (): [string, Frame][] => out.take().flatMap((one) => (one.kind === "send" ? [[one.to, one.frame]] : []));
  return { out, reports, members, replication, sent, known };
}

/** Returns the totals of scenarios that take about this many bytes on the wire. */
function scenariosOf(sizeBytes: number) {
  const index = Array.from({ length: 2000 }, (_, i) => i);
  const duration = { index, count: index.map(() => 1), sum: 0, min: 0, max: 0 };
  return new Array(Math.floor(sizeBytes / 4140)).fill(scenarioTotals({ pacing: duration }));
}

const delta = (of: string, since: number, sequence: number, run = "r"): Report => ({
  since,
  snapshot: snapshot(of, sequence, { run, points: [point(sequence, 1)] }),
});
const describeReports = ([to, { reports = [] }]: [string, Frame]) =>
  reports.map(({ since, snapshot: { member: of, sequence } }) => `${to} ${of} ${since}-${sequence}`);
const asked = (frames: [string, Frame][]) =>
  frames.flatMap(([to, { query }]): [string, Query][] => (query === undefined ? [] : [[to, query]]));

/** Adds and replicates the agent's own reports, one by one, up to sequence `upTo`. */
function reportUpTo(one: ReturnType<typeof agent>, upTo: number, run = "r"): void {
  for (let sequence = one.reports.sequence(run, "a") + 1; sequence <= upTo; sequence++) {
    one.reports.add(delta("a", sequence - 1, sequence, run));
    one.replication.replicate(run);
  }
}

describe("a replicated report", () => {
  const rows: readonly [string, string, string, boolean][] = [
    ["from a member about a member is kept", "b", "c", true],
    ["from a non-member is dropped, even if it is about a member", "x", "c", false],
    ["about an unknown agent is dropped", "b", "x", false],
    ["about an agent that never had a share is dropped", "b", "n", false],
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

it("after a change of lineage, a former member may still update its own report, and no other peer may", () => {
  const one = agent();
  one.replication.take([delta("b", 0, 1)], "b");
  const [view, members] = [viewOf(["a", "x"], 1), membersOf(member("a"), member("x"))];
  const agreement = { lineage: { id: "other", bornMs: 0 }, view, chain: new Chain(view), isExcluded: () => false };
  const later = new Replication(
    "a",
    { agreement, members, neighbours: [] },
    one.out,
    new Transfers(one.out),
    one.reports,
    () => true,
  );
  later.take([delta("b", 1, 2)], "c");
  later.take([delta("c", 0, 1)], "c");
  assert.deepEqual(
    [one.reports.sequence("r", "b"), one.reports.sequence("r", "c"), one.out.dropped.reports],
    [1, 0, 2],
  );
  later.take([delta("b", 1, 3)], "b");
  assert.equal(one.reports.sequence("r", "b"), 3);
});

describe("an agent's own report", () => {
  const replicas = firstInHashOrder("a", IDS.slice(1), REPLICAS);

  it("is sent to a few neighbours in turns, each of which gets only what is new to it", () => {
    const one = agent();
    reportUpTo(one, 3);
    assert.deepEqual(one.sent().flatMap(describeReports), [
      ...replicas.map((to) => `${to} a 0-1`),
      ...replicas.slice(0, 2).map((to) => `${to} a 1-2`),
      ...replicas.slice(2).map((to) => `${to} a 1-3`),
    ]);
    one.replication.replicate("r");
    assert.deepEqual(
      one.sent().flatMap(describeReports),
      replicas.slice(0, 2).map((to) => `${to} a 2-3`),
    );
    one.replication.replicate("r");
    assert.deepEqual(one.sent(), [], "nothing is new");
  });

  it("goes to one replica after another if it is large, but to all at once when it is final", () => {
    const one = agent();
    const scenarios = scenariosOf(1.9 * MAX_REPLICATED_BYTES_PER_SECOND);
    const sent: string[] = [];
    for (let second = 1; second <= 10; second++) {
      const more = { totals: totals({ scenarios }), atMs: NOW + 1000 * second, done: second === 10 };
      one.reports.add({ since: second - 1, snapshot: snapshot("a", second, more) });
      one.replication.replicate("r");
      sent.push(
        one
          .sent()
          .map(([to]) => replicas.indexOf(to))
          .join(""),
      );
    }
    assert.deepEqual(sent, ["0", "1", "", "2", "", "3", "", "0", "", "0123"]);
  });

  it("is sent in full to another peer when the link to a replica closes", () => {
    const one = agent();
    reportUpTo(one, 3);
    one.sent();
    one.out.links.delete(replicas[0]!);
    one.replication.linkDown(replicas[0]!);
    const next = firstInHashOrder("a", [...one.out.links], REPLICAS).at(-1);
    assert.deepEqual(one.sent().flatMap(describeReports), [`${replicas[1]} a 2-3`, `${next} a 0-3`]);
  });

  it("is sent later, exactly once, if there were no links when it was made", () => {
    const one = agent();
    const links = [...one.out.links];
    one.out.links.clear();
    reportUpTo(one, 3);
    for (const id of links) one.out.links.add(id);
    one.replication.replicateMissing();
    assert.deepEqual(
      one.sent().flatMap(describeReports),
      replicas.map((to) => `${to} a 0-3`),
    );
    one.replication.replicateMissing();
    assert.deepEqual(one.sent(), []);
  });

  it("is sent again once the agent has a share, if it had none the first time", () => {
    const one = agent();
    one.members.replace(member("a", { fromMs: Infinity }));
    reportUpTo(one, 3);
    one.replication.replicateMissing();
    assert.equal(one.sent().length, REPLICAS + 2 + 2);
    one.members.replace(member("a"));
    one.replication.replicateMissing();
    assert.deepEqual(
      one.sent().flatMap(describeReports),
      replicas.map((to) => `${to} a 0-3`),
    );
  });

  it("is sent in full before the agent leaves, with its replicas of departed members", () => {
    const one = agent();
    reportUpTo(one, 3);
    one.members.merge(member("a", { incarnation: 2, state: "left" }));
    one.members.merge(member("g", { incarnation: 2, state: "lost" }));
    for (const id of ["f", "g"]) one.replication.take([delta(id, 0, 5)], id);
    one.sent();
    one.replication.replicateAll();
    const to = firstInHashOrder("a", IDS.slice(1, -1), REPLICAS);
    assert.deepEqual(
      one.sent().flatMap(describeReports),
      to.flatMap((peer) => [`${peer} a 0-3`, `${peer} g 0-5`]),
    );
  });

  it("is accompanied by as many replicas as a link can queue, newest runs first", () => {
    const one = agent(new Set(["old", "new"]));
    const scenarios = scenariosOf(MAX_HANDOVER_BYTES / 3.5);
    one.members.merge(member("g", { incarnation: 2, state: "lost" }));
    one.members.merge(member("f", { incarnation: 2, state: "lost" }));
    for (const [run, atMs] of [
      ["old", NOW],
      ["new", NOW + 1],
    ] as const) {
      for (const id of ["f", "g"])
        one.replication.take(
          [{ since: 0, snapshot: snapshot(id, 1, { run, atMs, totals: totals({ scenarios }) }) }],
          id,
        );
    }
    one.replication.replicateAll();
    const sent = new Set(
      one.sent().flatMap(([, { reports = [] }]) => reports.map(({ snapshot: { run, member: of } }) => `${run} ${of}`)),
    );
    assert.deepEqual([[...sent], one.out.dropped.reports], [["new f", "new g", "old f"], 1]);
  });
});

describe("a replica", () => {
  it("requests everything after its stored sequence when a report leaves a gap", () => {
    const one = agent();
    one.replication.take([delta("b", 0, 2)], "b");
    assert.deepEqual(one.sent(), [], "there was no gap");
    one.replication.take([delta("b", 4, 5)], "b");
    assert.deepEqual(asked(one.sent()), [["b", { id: 0, run: "r", have: [{ member: "b", sequence: 2 }] }]]);
    one.replication.take([delta("b", 2, 5)], "b");
    assert.equal(one.reports.sequence("r", "b"), 5);
  });

  it("requests the reports that it missed as soon as it knows the run", () => {
    const one = agent(new Set());
    one.replication.take([delta("b", 0, 5), delta("c", 0, 1, "other")], "b");
    one.replication.take([delta("c", 0, 5)], "c");
    one.replication.onRunKnown("r");
    assert.deepEqual(one.sent(), [], "the run is not known yet");
    one.known.add("r");
    one.replication.onRunKnown("r");
    assert.deepEqual(
      asked(one.sent()).map(([to, { run }]) => [to, run]),
      [
        ["b", "r"],
        ["c", "r"],
      ],
    );
    one.replication.onRunKnown("r");
    assert.deepEqual(one.sent(), [], "once");
  });

  it("does not query a peer whose link has closed, which would need a dial", () => {
    const one = agent(new Set());
    one.replication.take([delta("b", 0, 5)], "b");
    one.out.links.delete("b");
    one.replication.linkDown("b");
    one.known.add("r");
    one.replication.onRunKnown("r");
    one.replication.take([delta("b", 4, 5)], "b");
    assert.deepEqual(one.sent(), []);
  });

  it("stores no reports on unknown runs, and remembers misses for a limited number of runs", () => {
    const one = agent(new Set());
    for (let i = 0; i <= MAX_ACTIVE_RUNS; i++) one.replication.take([delta("b", 0, 1, `r${i}`)], "b");
    assert.deepEqual(one.reports.all(), []);
    for (let i = 0; i <= MAX_ACTIVE_RUNS; i++) {
      one.known.add(`r${i}`);
      one.replication.onRunKnown(`r${i}`);
    }
    assert.equal(asked(one.sent()).length, MAX_ACTIVE_RUNS);
  });

  it("ignores reports about itself from other agents", () => {
    const one = agent();
    one.replication.take([delta("a", 0, 9), delta("a", 5, 9)], "b");
    assert.deepEqual([one.reports.all(), one.sent()], [[], []]);
  });
});
