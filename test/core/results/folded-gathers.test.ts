// Tests the gathers that need only totals and thresholds: they are exact, and cost what has changed.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Folding, foldingBeyond, isFoldable } from "../../../node/metrics/series/folding.ts";
import { foldedKey, mergeValues, sortSeries, union } from "../../../node/metrics/series/merge.ts";
import { encodeFrame } from "../../../node/wire/codec.ts";
import { randomSeries, tag } from "../../metrics/series/random-series.ts";
import { forSeeds } from "../../support/random.ts";
import { NOW, plan, runOf, sketch, snapshot, threshold, totals } from "../support.ts";
import { GatherNet } from "./query-network.ts";

const thresholds = [
  threshold("p(90)<50", "http_req_duration"),
  threshold("max<50", "http_req_duration", { tags: { status: "503" } }),
  threshold("rate<0.1", "http_req_failed"),
];
const RUN = runOf(plan(10, 600, { thresholds }), NOW);

/** Each agent reports URLs that it has never sent before. `reads` counts how often a series' key or value is read. */
function swarm(size, seed = 1) {
  const net = new GatherNet(size, seed);
  const lists = new Map(net.ids.map((id) => [id, []]));
  const state = { net, reads: 0, sequence: 0 };
  const request = () => {
    const failed = net.random.next() < 0.2;
    const name = tag("name", `/item/${net.random.next()}`, false);
    const tags = [tag("expected_response", String(!failed)), name, tag("status", failed ? "503" : "200")];
    const duration = sketch(100 * net.random.next());
    const counts = { count: 1, unanswered: 0, bytesSent: 7, bytesReceived: 9 };
    const value = { type: "requests", ...counts, duration, latency: duration, waiting: duration };
    const get = (series, key) => {
      state.reads++;
      return series[key];
    };
    return new Proxy({ metric: "http_reqs", tags, value }, { get });
  };
  state.second = (urls) => {
    state.sequence++;
    for (const [id, list] of lists) {
      const series = union(list, sortSeries(Array.from({ length: urls }, request)));
      lists.set(id, series);
      net.report(snapshot(id, state.sequence, { atMs: net.nowMs, totals: totals({ series }) }));
    }
    net.pass(1000);
  };
  state.gather = (tablesAtMs) => {
    const found = net.ask(net.ids[0], RUN, true, tablesAtMs);
    while (found.length === 0) net.pass(1);
    return found[0];
  };
  return state;
}

const seriesIn = (frames) => frames.flatMap(({ queryResponse }) => queryResponse?.part?.totals.series ?? []).length;

function figuresOf({ requests, metrics, thresholds, status }) {
  return { ...requests, rate: 0, metrics, thresholds, status };
}

it("with ten times the series, a second of reports and a folded gather send and read about as much", () => {
  const [few, many] = [300, 3000].map((held) => {
    const state = swarm(2);
    state.second(held);
    // The replicas need some seconds' budget for the first report.
    for (let i = 0; i < 8; i++) state.second(0);
    state.gather(Infinity);
    state.reads = 0;
    state.net.sent = [];
    for (let i = 0; i < 3; i++) {
      state.second(20);
      assert.equal(state.gather(Infinity).requests.total, 2 * (held + 20 * (i + 1)));
    }
    return { reads: state.reads, bytes: state.net.sent.reduce((sum, frame) => sum + encodeFrame(frame).length, 0) };
  });
  assert.ok(many.bytes < 1.2 * few.bytes, `${few.bytes} and ${many.bytes} bytes`);
  assert.ok(many.reads < 2 * few.reads, `${few.reads} and ${many.reads} reads`);
});

it("totals and thresholds equal those of a whole gather, with a dead agent, lost frames and an agent that cannot fold", () =>
  forSeeds(3, (random) => {
    const { net, second, gather } = swarm(5, random.integer(1, 1e6));
    const { results } = net.of(net.ids[1]);
    const hear = results.hear.bind(results);
    results.hear = (from, { query, ...frame }, nowMs) =>
      hear(from, { ...frame, ...(query && { query: { ...query, isFolded: undefined } }) }, nowMs);
    Object.assign(net, { duplicates: 0.1, losses: 0.1, lossMs: 200 });
    for (let i = 0; i < 3; i++) second(50);
    net.crash(net.ids[2]);
    net.pass(100);
    const [folded, whole] = [gather(Infinity), gather()];
    assert.equal(whole.requests.total, 750);
    assert.deepEqual(figuresOf(folded), figuresOf(whole));
    assert.ok(Object.keys(folded.steps).length < Object.keys(whole.steps).length);
  }));

it("a follower gets new tables once its own are 10 ms old for each series, and always in a small run", () => {
  const { net, second, gather } = swarm(3);
  const sentFor = (ageMs) => {
    net.sent = [];
    gather(net.nowMs - NOW - ageMs);
    return seriesIn(net.sent);
  };
  second(50);
  assert.equal(sentFor(0), 100);
  second(250);
  // An agent knows its own 300 series, and after a whole gather the 600 of the others.
  assert.deepEqual([sentFor(2900), sentFor(3100), sentFor(5900), sentFor(6100)], [4, 600, 4, 600]);
});

it("a request for whole results does not join a folded gather", () => {
  const { net, second } = swarm(2);
  second(200);
  const { results } = net.of(net.ids[0]);
  const folded = results.gather(RUN, true, net.nowMs, { tablesAtMs: Infinity });
  assert.equal(results.gather(RUN, false, net.nowMs), folded);
  assert.notEqual(results.gather(RUN, true, net.nowMs), folded);
});

it("folding a list that keeps changing gives the sum of its latest version", () =>
  forSeeds(5, (random) => {
    const folding = new Folding();
    let list = randomSeries(random, 500, 400);
    for (let i = 0; i < 6; i++) {
      const sums = new Map();
      for (const series of list) {
        const key = isFoldable(series) ? foldedKey(series) : { metric: series.metric, tags: series.tags };
        const id = JSON.stringify([key, series.value.type]);
        sums.set(id, { ...key, value: sums.has(id) ? mergeValues(sums.get(id).value, series.value) : series.value });
      }
      assert.deepEqual(folding.of(list), sortSeries([...sums.values()]));
      const kept = list.filter(() => random.next() > 0.005);
      list = union(kept, randomSeries(random, random.integer(0, 40), 400));
    }
  }));

it("the folding of an export keeps the first values of each tag, also when earlier keys arrive later", () => {
  const folding = foldingBeyond(2);
  const hit = (name, id) => {
    const tags = [tag("id", id, false), tag("name", name, false)];
    return { metric: "hits", tags, value: { type: "counter", sum: 1 } };
  };
  const rowsOf = (list) => folding.of(list).map(({ tags, value }) => `${tags[0].value} ${tags[1].value} ${value.sum}`);
  const first = [hit("cart", "7"), hit("cart", "8"), hit("cart", "9")];
  assert.deepEqual(rowsOf(first), ["7 cart 1", "8 cart 1", "__other__ cart 1"]);
  const later = union(first, [hit("cart", "1"), hit("pay", "2")]);
  assert.deepEqual(rowsOf(later), ["7 cart 1", "8 cart 1", "__other__ cart 2", "__other__ pay 1"]);
});
