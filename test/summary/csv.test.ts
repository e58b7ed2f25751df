import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "csv-parse/sync";
import { csv, failuresCsv, seriesCsv } from "../../node/summary/rendering/csv.ts";

const trend = { count: 4, avg: 2, min: 1, med: 2, max: 9, "p(90)": 3, "p(95)": 4, "p(99)": 5, "p(99.9)": 6 };
const step = { requests: 4, failed: 1, duration: trend, latency: trend, waiting: trend };

function summaryWith(names) {
  return {
    durationSeconds: 2,
    requests: { total: 4 * names.length, failed: names.length },
    metrics: { http_req_duration: trend },
    steps: Object.fromEntries(names.map((name) => [name, step])),
    failures: names.map((name) => ({ name, kind: "status", status: 500, reason: name, count: 1, sample: name })),
    series: [{ t: 0, target: 2, started: 2, requests: 4, failed: 1, vus: 3, p50: 1, p95: 2, p99: 3, agents: 1 }],
  };
}

test("a CSV reader gets each step, the sum and each point back", () => {
  const summary = summaryWith(["GET /a", 'a "b", c']);
  const rows = parse(csv(summary), { columns: true });
  assert.deepEqual(
    rows.map((row) => [row.Name, row.Requests, row.Failures, row["Requests/s"], row["p(95) ms"]]),
    [
      ["GET /a", "4", "1", "2", "4"],
      ['a "b", c', "4", "1", "2", "4"],
      ["Aggregated", "8", "2", "4", "4"],
    ],
  );
  const [point] = parse(seriesCsv(summary), { columns: true });
  assert.deepEqual([point["Requests/s"], point.VUs, point["Target CPU %"]], ["4", "3", ""]);
});

test("no cell starts a formula, whether commas or semicolons separate the cells", () => {
  const summary = summaryWith(["=1+1", "+1", "-1+1", "@SUM(A1)", " =1", "\t=1", "a\r\n=1", "a;=1", 'a;"=1', "＝1"]);
  for (const text of [csv(summary), failuresCsv(summary)]) {
    const cells = [...parse(text).flat(), ...text.split(/;|\r\n/)];
    for (const cell of cells) assert.doesNotMatch(cell, /^[\s"]*[=+\-@＝]/);
  }
});
