// Tests `report` and `compare` with the results of breakpoint searches.

import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";

const FOLDER = temporaryFolder();
const STORED = join(import.meta.dirname, "../../stored");
let files = 0;

/** Writes a search of a target that passes loads up to `limit`. Each unit of load sends `requests` a second. */
function search(label: string, limit: number, { loads = [10, 20, 22, 40, 44], requests = 2, ...more } = {}): string {
  const steps = loads.map((rate) => {
    const [passed, p95] = [rate <= limit, rate <= limit ? 100 : 900];
    const endpoint = (ms: number, count = 100) => ({ requests: count, failed: 0, p95: ms });
    return {
      rate,
      passed,
      run: "r",
      agents: 1,
      achievedRate: rate,
      servedRate: rate,
      requests: 500,
      failedFraction: 0,
      ...(requests > 0 && { requestsPerSecond: requests * rate }),
      ...(!passed && { limitedBy: "target", reason: "http_req_duration p(95)<500 is 900" }),
      p50: 50,
      p95,
      p99: 1000,
      endpoints: { home: endpoint(10), pay: endpoint(p95), rare: endpoint(p95, 3) },
    };
  });
  const sustainedRate = loads.findLast((rate) => rate <= limit) ?? 0;
  const firstFailingRate = loads.find((rate) => rate > limit) ?? null;
  const limitedBy = firstFailingRate === null ? "max-rate" : "target";
  const result = { schema: "loadswarm.breakpoint/1", plan: "shop", label, sustainedRate, firstFailingRate, limitedBy };
  const path = join(FOLDER, `${files++}.json`);
  writeFileSync(path, JSON.stringify({ ...result, maxRate: 44, steps, ...more }));
  return path;
}

const PARTIAL = { loads: [10], partial: true, limitedBy: null };

for (const [limit, options, answer] of [
  [40, {}, '"b" is better than "a": it sustains 2 times as much (80 against 40 requests/s).'],
  [99, {}, '"b" is better than "a": it sustains at least 2 times as much (at least 88 against at most 44 requests/s).'],
  [10, {}, '"b" is worse than "a": it sustains 50% as much (20 against 40 requests/s).'],
  [1, {}, '"b" is worse than "a": it sustains at most 50% as much (at most 20 against at least 40 requests/s).'],
  [
    20,
    {},
    '"b" is not clearly different from "a": it sustains 40 against 40 requests/s, and the ranges of the limits overlap.',
  ],
  [99, PARTIAL, 'It is not known whether "b" or "a" sustains more: at least 20 against 40 requests/s.'],
  [
    20,
    { unit: "users", requests: 6 },
    '"b" is better than "a": it sustains 3 times as much (120 against 40 requests/s).',
  ],
] as const)
  test(`every format opens with: ${answer}`, async () => {
    const pair = [search("a", 20), search("b", limit, options)];
    const outOf = async (...flags) => (await runCli(["compare", ...pair, ...flags])).out;
    assert.equal((await outOf()).split("\n")[0], answer);
    assert.ok((await outOf("--markdown", "-")).split("\n")[0].endsWith(`\`${answer}\``));
    assert.ok((await outOf("--html", "-")).replaceAll("&quot;", '"').replace("</strong>", "").includes(answer));
    assert.equal(JSON.parse(await outOf("--json")).answer, answer);
  });

test("searches keep their unit if both have users, or factors of the same load", async () => {
  for (const [unit, requests, expected] of [
    ["users", 1, "users"],
    ["factor", 2, "factor"],
    ["factor", 8, "requests"],
  ]) {
    const { out } = await runCli(["compare", search("a", 20, { unit }), search("b", 40, { unit, requests }), "--json"]);
    assert.equal(JSON.parse(out).unit, expected);
  }
});

test("the page has both curves with the threshold, and the endpoints at the highest common load", async () => {
  const page = join(FOLDER, "page.html");
  const { out } = await runCli(["compare", search("a", 20), search("b", 99), "--html", page]);
  assert.match(out, /at 88 requests\/s:\n.*\npay +900ms +100ms +-89%\nhome .*\n\n1 endpoint had too few requests/);
  assert.match(readFileSync(page, "utf8"), /<title>88: a 900ms, b 100ms, threshold of 500ms 500ms</);
});

test("what cannot be compared or reported is refused with the reason", async () => {
  const [a, run] = [search("a", 20), join(STORED, "0.10/summaries/passed.json")];
  for (const [words, reason] of [
    [["compare", run, a], /json is a breakpoint search, but .*passed\.json is a run/],
    [["compare", a, a, a], /have no trend/],
    [["compare", a, a, "--max-worse", "5"], /--max-worse judges runs/],
    [
      ["compare", search("b", 20, { requests: 0 }), search("c", 20, { unit: "users" })],
      /in iterations\/s and the other in users/,
    ],
    [["report", a, "--junit", "-"], /has no --junit report/],
    [["report", search("b", 20, { steps: [] })], /is damaged: steps is/],
    [["report", search("b", 20, { sustainedRate: 7 })], /is damaged: steps is/],
    [["failures", a], /it is the result of a breakpoint search/],
  ]) {
    const { code, err } = await runCli(words);
    assert.match(err, reason);
    assert.equal(code, 104, err);
  }
});

test("the search of every release opens in report and compare", async () => {
  const stored = globSync(join(STORED, "*/breakpoint.json"));
  assert.ok(stored.length >= 9);
  for (const file of [...stored, search("a", 20, { requests: 0 }), search("b", 99, PARTIAL)])
    for (const words of [
      ["report", file],
      ["compare", stored[0], file],
    ]) {
      const { code, out, err } = await runCli([...words, "--html", "-"]);
      assert.equal(code, 0, err);
      assert.match(err, /sustain/);
      assert.doesNotMatch(out + err, /NaN|undefined|Infinity/);
    }
});
