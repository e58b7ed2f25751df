// Tests that series reach replicas and gathers whole, however many there are, and within what a peer accepts.

import assert from "node:assert/strict";
import { it } from "node:test";
import "../../../node/tools/table.ts";
import { busySeries, measureReplication } from "../../../bench/replication.ts";
import { SLICE_BYTES } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { PendingQuery } from "../../../node/core/results/pending-queries.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { Transfers } from "../../../node/core/results/transfers.ts";
import { PeerLimits } from "../../../node/mesh/peer-limits.ts";
import { mergeSeries } from "../../../node/metrics/series/merge.ts";
import { decodeFrame, encodeFrame } from "../../../node/wire/codec.ts";
import { randomSeries } from "../../metrics/series/random-series.ts";
import { forSeeds } from "../../support/random.ts";
import { NOW, plan, point, runOf, snapshot, step, totals } from "../support.ts";
import { GatherNet, viewOf } from "./query-network.ts";

const LARGE = busySeries(5000, 100);
const reportWith = (series, of = "a", sequence = 1) => ({
  since: 0,
  snapshot: snapshot(of, sequence, { done: true, totals: totals({ series }) }),
});
const framesOf = (out) => out.take().map(({ frame }) => frame);

it("1,000 busy request names cost less than 100 kB/s, and a crash loses at most 10 s of them", () => {
  const { bytesPerSecond, newestBehindSeconds } = measureReplication(1000, encodeFrame);
  assert.ok(bytesPerSecond < 100_000, `${bytesPerSecond} bytes per second`);
  assert.ok(newestBehindSeconds <= 10, `${newestBehindSeconds} s`);
});

it("a replica that gets only some reports, with only their changes, holds the author's series, evictions included", () => {
  let deltas = 0;
  forSeeds(5, (random) => {
    const [author, replica] = [new Reports(), new Reports()];
    let series = [];
    for (let sequence = 1; sequence <= 30; sequence++) {
      series = mergeSeries(series, randomSeries(random, random.integer(0, 40), 40));
      author.add({ ...reportWith(series, "a", sequence), since: sequence - 1 });
      if (random.next() < 0.5) continue;
      const report = author.changesAfter("r", "a", replica.sequence("r", "a"));
      if (report.isSeriesDelta && report.snapshot.totals.series.length < series.length) deltas++;
      replica.add(decodeFrame(encodeFrame({ reports: [report] })).reports[0]);
      assert.deepEqual(replica.of("r")[0].totals.series ?? [], series);
    }
  });
  assert.ok(deltas > 10, `${deltas} deltas`);
});

it("a report leaves out the series that did not change", () => {
  const [reports, before] = [new Reports(), busySeries(3, 1)];
  const changed = busySeries(3, 2).at(-1);
  reports.add(reportWith(before));
  reports.add(reportWith([...structuredClone(before.slice(0, -1)), changed], "a", 2));
  assert.deepEqual(reports.changesAfter("r", "a", 1).snapshot.totals.series, [changed]);
});

it("a gather keeps the series and points of a replica, whichever copies and retries it arrives in", () => {
  const query = new PendingQuery(viewOf(["a", "b"], 1), { run: "r", have: [], fromPoint: 0, sinceMs: 0 });
  const series = busySeries(1, 1);
  const copy = (since, sequence, more) => ({
    since,
    snapshot: snapshot("a", sequence, { points: [point(sequence, 1)], totals: totals(more) }),
  });
  query.hold(copy(0, 1, { series }));
  assert.deepEqual(query.have(), [{ member: "a", sequence: 1 }]);
  query.hold(copy(1, 2, { series }));
  const reports = new Reports();
  reports.add(query.held.get("a"));
  assert.deepEqual(reports.of("r"), [{ ...copy(0, 2, { series }).snapshot, points: [point(1, 1), point(2, 1)] }]);
});

it("reports of 5,000 steps arrive whole, in small frames that never make the peer pause its reading", () => {
  const out = new Outbox();
  const [sender, receiver, limits] = [new Transfers(out), new Transfers(new Outbox()), new PeerLimits(assert.fail)];
  for (let sequence = 1; sequence <= 7; sequence++) sender.send("b", { reports: [reportWith(LARGE, "a", sequence)] });
  sender.send("b", { queryResponse: { id: 1 } });
  assert.deepEqual(framesOf(out), [{ queryResponse: { id: 1 } }], "a small response does not wait for them");
  const arrived = [];
  for (let nowMs = 0; nowMs < Infinity; nowMs = sender.nextMs()) {
    sender.turn(nowMs);
    for (const frame of framesOf(out)) {
      const bytes = encodeFrame(frame);
      assert.ok(bytes.length < 1.1 * SLICE_BYTES);
      assert.equal(limits.frame("a", bytes.length, nowMs), 0);
      arrived.push(...(receiver.join("a", arrived.length === 0 ? decodeFrame(bytes) : frame)?.reports ?? []));
    }
  }
  assert.deepEqual(
    arrived.map((report) => report.snapshot.sequence),
    [1, 2, 3, 4, 5, 6, 7],
  );
  assert.deepEqual(arrived[0], reportWith(LARGE));
});

it("a report that lacks a slice is dropped and counted, and the next one arrives", () => {
  const out = new Outbox();
  const transfers = new Transfers(out);
  transfers.flush(["b"], [{ reports: [reportWith(LARGE)] }]);
  const frames = framesOf(out);
  const joined = [...frames.toSpliced(2, 1), ...frames].flatMap((frame) => transfers.join("a", frame)?.reports ?? []);
  assert.deepEqual(
    [joined.map((report) => report.snapshot.totals.series.length), out.dropped.reports],
    [[LARGE.length], 1],
  );
});

it("a part that a full link cannot take is dropped and counted, and its query still ends", () => {
  const out = new Outbox();
  const transfers = new Transfers(out);
  const part = { totals: totals({ series: LARGE }) };
  let id = 0;
  while (out.dropped.reports === 0 && id < 20) transfers.send("b", { queryResponse: { id: ++id, part } });
  assert.deepEqual(framesOf(out), [{ queryResponse: { id } }]);
});

it("a gather of 5,000 steps counts every agent once, including one that crashed and one that left", () => {
  const base = plan(10, 10);
  const flow = Array.from({ length: 5000 }, (_, i) => step(`step ${i}`));
  const run = runOf({ ...base, scenarios: [{ ...base.scenarios[0], flow }] }, NOW);
  const net = new GatherNet(7, 1);
  const [asker, crashed, leaver] = net.ids;
  for (const id of net.ids) if (id !== leaver) net.report(reportWith(LARGE, id).snapshot);
  net.pass(1000);
  net.crash(crashed);
  net.report(reportWith(LARGE, leaver).snapshot);
  net.members.merge({ ...net.members.get(leaver), incarnation: 2, state: "left" });
  net.leave(leaver);
  net.pass(200);
  const { summary } = net.gather(asker, run);
  assert.equal(summary.requests.total, 7 * 5000 * LARGE.at(-1).value.count);
  assert.ok(
    net.of(asker).results.shouldSkipGather(run.spec.id, net.nowMs),
    "the abort monitor pauses after such a gather",
  );
});
