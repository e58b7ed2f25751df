// Tests the content of the HTML report, and that names from a plan cannot inject markup into it.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeriesPoint, Summary } from "../../node/core/summary-type.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { tilesOf } from "../../node/summary/rendering/tiles.ts";
import { timelineOf } from "../../node/summary/rendering/timeline.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { fullSummary } from "./summaries.ts";
import { summaryWithZones } from "./zone-summaries.ts";

const EMPTY: Partial<Summary> = {
  state: "scheduled",
  startedAt: null,
  durationSeconds: 0,
  thresholds: [],
  metrics: {},
  steps: {},
  scenarios: {},
  checks: {},
  status: {},
  errors: [],
  series: [],
  iterations: { scheduled: 0, started: 0, completed: 0, dropped: {}, lost: 0 },
  requests: { total: 0, failed: 0, unanswered: 0, rate: 0, bytesSent: 0, bytesReceived: 0 },
};
const point = (change: Partial<SeriesPoint>): SeriesPoint => ({
  t: 0,
  target: 0,
  started: 0,
  failed: 0,
  p50: 0,
  p95: 0,
  p99: 0,
  agents: 1,
  ...change,
});

const OUTCOMES: readonly (readonly [string, Partial<Summary>])[] = [
  ["passed", { verdict: "pass", thresholds: fullSummary().thresholds.slice(0, 1) }],
  ["finished", { verdict: "none", thresholds: [] }],
  ["failed", {}],
  [
    "rate not met",
    { thresholds: [], iterations: { scheduled: 100, started: 50, completed: 50, dropped: { late: 50 }, lost: 0 } },
  ],
  ["stopped", { state: "stopped" }],
  ["aborted by a threshold", { state: "aborted" }],
  ["running", { state: "running" }],
  ["scheduled", EMPTY],
];

for (const [outcome, change] of OUTCOMES) {
  test(`the outcome "${outcome}" appears in the heading and the title`, () => {
    const page = summaryPage(fullSummary(change));
    assert.match(page, new RegExp(`<title>movies-baseline: ${outcome}</title>`));
    assert.match(page, new RegExp(`<span class="badge \\w*">${outcome}</span>`));
  });
}

const SERIES: readonly (readonly [string, readonly SeriesPoint[]])[] = [
  ["an empty series", []],
  ["a series of one second", [point({ started: 1, p50: 1, p95: 1, p99: 1 })]],
  ["a series of idle seconds", [point({}), point({ t: 1 }), point({ t: 2 })]],
  ["a series with missing seconds", [point({ p99: 5 }), point({ t: 1, p99: 5 }), point({ t: 7, p99: 5, agents: 2 })]],
];

for (const [name, series] of SERIES) {
  test(`with ${name}, the page shows no NaN, undefined, Infinity or null`, () => {
    for (const change of [{}, EMPTY])
      assert.doesNotMatch(summaryPage(fullSummary({ ...change, series: [...series] })), /NaN|undefined|Infinity|null/);
  });
}

test("names are escaped, and the page loads no resources and runs no scripts", () => {
  const evil = `"><script src="//x">'&amp;`;
  const full = fullSummary();
  const page = summaryPage({
    ...full,
    run: evil,
    plan: evil,
    steps: { [evil]: full.steps["search"]! },
    checks: { [evil]: { passes: 0, fails: 1 } },
    scenarios: { [evil]: full.scenarios["browse"]!, b: full.scenarios["browse"]! },
    errors: [{ kind: evil, count: 1 }],
    thresholds: [{ metric: evil, expression: evil, ok: false, value: 1 }],
  });
  assert.doesNotMatch(page, /<script|<link|<img|<iframe|@import|url\(|<[^>]* (src|href|on\w+)=/);
  assert.ok(page.split("&quot;&gt;&lt;script src=&quot;//x&quot;&gt;'&amp;amp;").length > 8);
  assert.match(page, /content="default-src 'none'; style-src 'unsafe-inline'"/);
});

test("the page reloads only until the run ends, and only if a refresh interval is given", () => {
  const refreshes = (state: Summary["state"], refreshS: number | null) =>
    summaryPage(fullSummary({ state }), refreshS).includes(`http-equiv="refresh"`);
  assert.deepEqual(
    [refreshes("running", 5), refreshes("scheduled", 5), refreshes("finished", 5), refreshes("running", null)],
    [true, true, false, false],
  );
});

test("an incomplete last second is not drawn as a drop in the rate", () => {
  const series = [0, 1, 2, 3].map((t) => point({ t, started: t === 3 ? 1 : 100, p99: 1 }));
  const times = (change: Partial<Summary>) =>
    [...summaryPage(fullSummary({ series, ...change })).matchAll(/<title>0:0(\d): achieved/g)].map(([, t]) =>
      Number(t),
    );
  assert.deepEqual(times({ durationSeconds: 3.01 }), [1, 2, 3]);
  assert.deepEqual(times({ durationSeconds: 4 }), [1, 2, 3, 4]);
  assert.deepEqual(times({ durationSeconds: 3.5, state: "running" }), [1, 2]);
  assert.deepEqual(times({ durationSeconds: 0.5, state: "running" }), []);
  assert.deepEqual(times({ durationSeconds: 0.5 }), [1, 2, 3, 4]);
});

test("the page flags agents that did not report and checks that never ran", () => {
  const page = summaryPage(
    fullSummary({
      agents: { planned: 3, reported: 1, lost: 0, coverage: 0.333 },
      checks: { idle: { passes: 0, fails: 0 } },
    }),
  );
  assert.match(page, /<dd class="figure bad">3<\/dd><dd class="faint">1 reported/);
  assert.match(page, /<td>idle<\/td>\n<td>never ran<\/td>/);
});

test("a crossed threshold comes before the zones, and counts are written as in the console", () => {
  const page = summaryPage(summaryWithZones());
  assert.match(page, /<h2>Thresholds[^]*class="badge bad">failed[^]*<h2>Zones/);
  assert.match(page, /89,776 in total/);
  assert.match(page, /<th>Latency p99<\/th>[^]*Latency p99 counts from/);
});

test("only a run with a number of users has a figure for them", () => {
  const { browse } = fullSummary().scenarios;
  const hasUsers = (executor: string) =>
    summaryPage(fullSummary({ state: "running", scenarios: { s: { ...browse, executor } } })).includes("<dt>Users");
  assert.deepEqual(["constant-arrival-rate", "ramping-arrival-rate", "constant-vus"].map(hasUsers), [
    false,
    false,
    true,
  ]);
});

test("the page has the console's colours, and the dark ones if the system asks for them", () => {
  assert.match(
    summaryPage(fullSummary()),
    /--blue: #0a60d1[^]*prefers-color-scheme:dark\)\{:root\{[^}]*--blue: #58a6ff/,
  );
});

test("below one request a second, the rates are steady and the agents stay", () => {
  const series = Array.from({ length: 40 }, (_, t) => {
    const n = Number(t % 4 === 0);
    return { t, target: n, started: n, requests: n, failed: 0, p50: n, p95: n, p99: n, agents: n };
  });
  const summary = fullSummary({
    series,
    durationSeconds: 40,
    state: "running",
    requests: { total: 10 },
    iterations: { scheduled: 10 },
  });
  const lines = timelineOf({ ...upgraded(summary), state: "finished" }).flatMap((chart) => chart.lines);
  const valuesOf = (name) => [...new Set(lines.find((line) => line.name === name).values)];
  assert.deepEqual(["requests", "planned", "agents"].map(valuesOf), [[0.25], [0.25], [1]]);
});

test("the charts shade a warm-up in a colour that no line has, and the key figures leave it out", () => {
  const summary = fullSummary({
    durationSeconds: 6,
    warmUp: { seconds: 4, requests: 2, failed: 0, iterations: 2 },
    iterations: { scheduled: 16, started: 16, completed: 16, dropped: {}, lost: 0 },
    series: [0, 1, 2, 3, 4, 5].map((t) => point({ t, started: 1, vus: 2 })),
  });
  const charts = timelineOf(summary);
  const [{ fromS, toS, colour }] = charts[0].bands;
  const isTaken = charts.some(({ lines }) => lines.some((line) => line.colour === colour && !line.isDashed));
  assert.deepEqual([fromS, toS, isTaken], [0, 4, false]);
  const { value, note } = tilesOf(summary).find(({ name }) => name === "Iterations per second");
  assert.deepEqual([value, note], ["7", "14 completed"]);
});

test("every chart has a legend for its bands and marks, and a lost agent is marked where the rate begins to fall", () => {
  const changes = { 7: { lost: 1 }, 8: { joined: 1 }, 9: { joined: 2 } };
  const summary = fullSummary({
    durationSeconds: 10,
    series: Array.from({ length: 10 }, (_, t) => point({ t, started: t < 5 ? 3 : 2, ...changes[t] })),
    timeline: [{ kind: "agent_lost", side: "generator", atSeconds: 5, seconds: 2.2, names: ["a"] }],
    warmUp: { seconds: 2, requests: 0, failed: 0, iterations: 0 },
  });
  const { atS, lines, marks } = timelineOf(summary).find(({ title }) => title.startsWith("Iterations"));
  assert.deepEqual([atS[lines[0].values.lastIndexOf(3)], marks[0].atS], [5, 5]);
  const charts = summaryPage(summary).match(/<section class="card chart">[^]*?<\/section>/g);
  assert.equal(charts.length, 4);
  for (const chart of charts)
    assert.deepEqual(chart.split("key events")[1].match(/(?<=<\/span>)[^<]+/g), [
      "generator: agent a lost from 0:05",
      "1 agent joined at 0:08, 2 agents joined at 0:09",
      "the warm-up, which the results leave out",
    ]);
});

test("the raw tables are folded, and measured calls are not custom metrics", () => {
  const trend = fullSummary().metrics.http_req_duration;
  const counter = { type: "counter", count: 1, rate: 1 };
  const metrics = { call_duration: trend, "call_duration{name:a}": trend, calls: counter, basket: trend };
  const page = summaryPage(fullSummary({ metrics, packages: { connections: 0, calls: 1, failedCalls: 0 } }));
  const folded = page.matchAll(/<details class="card"><summary><h2>(.*?)<([^]*?)<\/details>/g);
  const names = Object.fromEntries(folded.map(([, title, body]) => [title, body.match(/(?<=<tr><td>)[^<]+/g)]));
  assert.deepEqual(names["Custom trends"], ["basket"]);
  assert.deepEqual(names["Times of measured calls"], ["call_duration", "call_duration{name:a}"]);
  assert.deepEqual(names["Counts of measured calls"], ["calls"]);
  assert.ok(names.Counts.includes("Iterations started"));
});
