// Follows a simulated run second by second, from the load threads' counters to the JSON that the client gets.
// Process: its own, because it counts the bytes that its process allocates.

import assert from "node:assert/strict";
import { it } from "node:test";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { Reports } from "../../../node/core/results/reports.ts";
import { RunReport } from "../../../node/engine/recording/report.ts";
import { intervalMs } from "../../../node/metrics/results.ts";
import { withPointsOf } from "../../../node/summary/live-series.ts";
import { encodeFrame } from "../../../node/wire/codec.ts";
import { NOW, plan, runOf } from "../support.ts";
import { GatherNet } from "./query-network.ts";

// Optimised code allocates less, and V8 would produce it at unpredictable times.
setFlagsFromString("--no-maglev");
setFlagsFromString("--no-turbofan");

const HOUR_SECONDS = 3600;
const PLANNED_SECONDS = 4 * HOUR_SECONDS + 600;
const DURATIONS_MS = [3, 5, 8, 13, 21];

const arrivals = (seconds) => plan(15, seconds);
function rampOfVus(seconds) {
  const executor = { kind: "ramping-vus", startVUs: 3, stages: [{ durationMs: 1000 * seconds, target: 300 }] };
  const { scenarios } = arrivals(seconds);
  return plan(15, seconds, { countsAsK6: true, scenarios: [{ ...scenarios[0], executor }] });
}

/** Three agents send load. A fourth has done so for the first half of `ageSeconds`, and only its report is left. */
class FollowedRun {
  net = new GatherNet(3, 1, ["gone"]);
  second = 0;
  summary = null;
  responseBytes = 0;
  silent = new Set();
  reports = new Reports();

  constructor(planOf, plannedSeconds, ageSeconds) {
    this.record = runOf(planOf(plannedSeconds), NOW);
    this.widthSeconds = intervalMs(1000 * plannedSeconds) / 1000;
    const [gone, ...agents] = ["gone", ...this.net.ids].map((id) => {
      const report = new RunReport("r", id, this.record.spec.plan, NOW);
      const { arena } = report.addArena();
      return { id, report, arena, slot: arena.series.intern({ metric: "http_reqs", tags: [] }, "requests") };
    });
    this.agents = agents;
    // One report for each interval is enough to fill the time series.
    for (; this.second < ageSeconds - 130; this.second += this.widthSeconds)
      for (const agent of this.second < ageSeconds / 2 ? [gone, ...agents] : agents) this.#count(agent);
    this.gone = gone;
    this.hearOfGone(ageSeconds / 2);
    while (this.second < ageSeconds) this.passSecond();
  }

  hearOfGone(second) {
    const reports = [{ since: 0, snapshot: this.gone.report.snapshot(NOW + 1000 * second, false) }];
    this.reports.add(reports[0]);
    for (const id of this.net.ids) this.net.of(id).results.hear(this.net.ids[1], { reports }, this.net.nowMs);
  }

  #count({ report, arena, slot }) {
    const interval = Math.floor(this.second / this.widthSeconds);
    for (const ms of DURATIONS_MS) {
      arena.started(0, interval, 0);
      arena.series.timings(slot, ms, ms, ms);
      arena.requestEnded(interval, false);
      arena.completed(0, ms);
    }
    arena.vuTime(interval, 1000, 0);
    const atMs = NOW + 1000 * this.second + 999;
    report.sample(atMs);
    report.diagnose([], atMs);
  }

  passSecond() {
    for (const agent of this.agents) this.#count(agent);
    this.net.nowMs = NOW + 1000 * ++this.second;
    for (const { report } of this.agents.filter(({ id }) => !this.silent.has(id))) {
      const snapshot = report.snapshot(this.net.nowMs, false);
      this.reports.add({ since: 0, snapshot });
      this.net.report(snapshot);
    }
    this.net.pass(100);
  }

  /** Returns the response, and keeps the summary as a client does. */
  poll(id = this.net.ids[0]) {
    const { summary } = this.net.gather(id, this.record, this.summary?.seriesCursor);
    const text = JSON.stringify(summary);
    this.responseBytes += text.length;
    this.summary = withPointsOf(this.summary, JSON.parse(text));
    return summary;
  }

  /** Summarises everything that the agents have reported, without anything that was kept from earlier summaries. */
  wholeSummary() {
    const { id, plan } = this.record.spec;
    const record = { ...this.record, spec: { ...this.record.spec, plan: { ...plan } } };
    return summarise(record, this.net.members, this.reports.of(id), this.net.nowMs);
  }

  /** Counts the work of all agents and the client during one interval of the time series. */
  work() {
    this.net.sent = [];
    this.responseBytes = 0;
    const before = getHeapStatistics().total_allocated_bytes;
    for (let i = 0; i < this.widthSeconds; i++) {
      this.passSecond();
      this.poll();
    }
    const allocatedBytes = getHeapStatistics().total_allocated_bytes - before;
    const { sent } = this.net;
    return {
      gatheredPoints: sent.reduce((sum, frame) => sum + (frame.queryResponse?.part?.intervals.length ?? 0), 0),
      frameBytes: sent.reduce((sum, frame) => sum + encodeFrame(frame).length, 0),
      responseBytes: this.responseBytes,
      allocatedBytes,
    };
  }
}

/** Counts get more digits, and a few lists with a number or a reference for each interval are still copied. */
const MAX_GROWTH = { gatheredPoints: 1, frameBytes: 1.1, responseBytes: 1.1, allocatedBytes: 1.25 };

for (const planOf of [arrivals, rampOfVus]) {
  it(`following ${planOf.name} takes no more work after four hours than after ten minutes`, (t) => {
    const runs = [600, 4 * HOUR_SECONDS].map((ageSeconds) => new FollowedRun(planOf, PLANNED_SECONDS, ageSeconds));
    // This fetches the whole series, and lets V8 compile the code.
    for (const run of runs) run.work();
    const [early, late] = runs.map((run) => run.work());
    t.diagnostic(JSON.stringify({ early, late }));
    assert.ok(runs[1].summary.series.filter(({ requests }) => requests > 0).length > 575);
    const grown = Object.keys(MAX_GROWTH).filter((count) => !(late[count] <= MAX_GROWTH[count] * early[count]));
    assert.deepEqual(grown, [], JSON.stringify({ early, late }));
  });

  for (const plannedSeconds of [600, 4800]) {
    it(`a follower of ${planOf.name} over ${plannedSeconds} s has the whole series, even if early points change`, () => {
      const run = new FollowedRun(planOf, plannedSeconds, 200);
      const { net, agents, gone } = run;
      const changes = [
        () => agents[1].arena.requestEnded(2, true),
        () => agents[0].arena.started(0, 3, 0),
        () => run.silent.add(net.ids[2]),
        () => {},
        () => run.silent.clear(),
        () => {
          gone.arena.requestEnded(1, true);
          run.hearOfGone(100);
        },
        () => net.members.merge({ ...net.members.get("gone"), id: "late", untilMs: NOW + 50_000 }),
        () => {
          const scaling = { factors: [{ fromMs: 100_000, factor: 2 }] };
          run.record = { ...run.record, control: { ...run.record.control, scaling } };
        },
      ];
      let shortened = 0;
      for (let i = 0; i < 6 * changes.length; i++) {
        if (i % 6 === 3) changes[(i - 3) / 6]();
        run.passSecond();
        const response = run.poll(net.ids[i % 2]);
        if (response.series.length < 10 && (response.recent?.length ?? 0) < 15) shortened++;
        const whole = JSON.parse(JSON.stringify(run.wholeSummary()));
        assert.deepEqual(run.summary.series.slice(0, -1), whole.series.slice(0, -1), `second ${run.second}`);
        assert.deepEqual([run.summary.current, run.summary.recent], [whole.current, whole.recent]);
      }
      assert.ok(shortened >= 30, `only ${shortened} responses left points out`);
    });
  }
}

it("a cursor that is wrong or belongs to a later time gets the whole series", () => {
  const { net, record } = new FollowedRun(arrivals, 600, 200);
  const gather = (cursor) => net.gather(net.ids[0], record, cursor).summary;
  const { series, seriesCursor } = gather();
  assert.ok(gather(seriesCursor).seriesOmitted > 190);
  for (const cursor of ["", "x", "-1-0", "100-0", "1e9-0", `${seriesCursor}0`, seriesCursor.replace(/^\d+/, "500")])
    assert.deepEqual([gather(cursor).series.length, gather(cursor).seriesOmitted], [series.length, undefined], cursor);
});

it("clients that share a gather get the whole series unless they have the same cursor", () => {
  const { net, record } = new FollowedRun(arrivals, 600, 200);
  const { seriesCursor } = net.gather(net.ids[0], record).summary;
  const isWhole = (first, second) => {
    net.ask(net.ids[0], record, true, undefined, first);
    return net.gather(net.ids[0], record, second).summary.series[0].t === 0;
  };
  const cursors = [seriesCursor, "any", undefined, "7-0"];
  for (const first of cursors)
    for (const second of cursors)
      assert.equal(isWhole(first, second), Math.max(cursors.indexOf(first), cursors.indexOf(second)) > 1);
});
