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
function search(
  label: string,
  limit: number,
  { loads = [10, 20, 22, 40, 44], requests = 2, step = {}, ...more } = {},
): string {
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
      ...step,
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
  [99, {}, '"b" is better than "a": it sustains at least 2 times as much (at least 88 against 40 to 44 requests/s).'],
  [10, { loads: [10, 11] }, '"b" is worse than "a": it sustains 50% as much (20 against 40 requests/s).'],
  [10, {}, '"b" is worse than "a": it sustains less (20 to 40 against 40 to 44 requests/s).'],
  [22, {}, '"b" is better than "a": it sustains more (44 to 80 against 40 to 44 requests/s).'],
  [
    50,
    { loads: [50, 100] },
    '"b" is better than "a": it sustains at least 2.2 times as much (100 to 200 against 40 to 44 requests/s).',
  ],
  [1, {}, '"b" is worse than "a": it sustains at most 50% as much (under 20 against 40 to 44 requests/s).'],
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

test("the page has both curves with the threshold, and the endpoints that changed", async () => {
  const page = join(FOLDER, "page.html");
  const { out } = await runCli(["compare", search("a", 20), search("b", 99), "--html", page]);
  assert.match(out, /at 88 requests\/s:\n.*\npay +900ms +100ms +-89%\n\n1 endpoint had too few requests/);
  assert.match(readFileSync(page, "utf8"), /<title>88: a 900ms, b 100ms, threshold of 500ms 500ms</);
});

const compared = async (...files) => JSON.parse((await runCli(["compare", ...files, "--json"])).out);

test("a stored range that reaches to the first overshoot is narrowed to the lowest failure", async () => {
  const a = search("a", 207, { loads: [50, 199, 207, 215, 500], range: [199, 500], requests: 1 });
  const b = search("b", 316, { loads: [50, 295, 316, 323, 500], range: [295, 500], requests: 1 });
  assert.match((await runCli(["report", a])).out, /The limit is 197 to 226 iterations.s .197 to 226 requests/);
  assert.match((await compared(a, b)).answer, /better than "a": it sustains 1.5 times as much/);
});

test("searches of other tests or under other thresholds are not ranked", async () => {
  const sending = (...names) => ({
    endpoints: Object.fromEntries(names.map((name) => [name, { requests: 100, failed: 0, p95: 1 }])),
  });
  const under = (...all) => ({ thresholds: all.map(([metric, expression]) => ({ metric, expression })) });
  const [fast, usual] = [
    ["http_req_duration", "p(95)<500"],
    ["http_req_failed", "rate < 0.01"],
  ];
  const a = search("a", 20, { step: { ...sending("http://a/1", "/x", "/y"), ...under(fast) } });
  for (const [plan, names, thresholds, answer] of [
    ["other", ["/1", "/x", "/z"], [fast], /^"b" is another test than "a": it sustains 80 against 40 requests.s.$/],
    ["shop", ["/z"], [fast], /is another test than/],
    ["shop", ["/1", "/x", "/z"], [fast], /is better than/],
    ["other", ["http://b/2", "/x", "/y"], [usual, fast], /is better than/],
    ["shop", ["/1", "/x", "/y"], [["http_req_failed", "rate<0.8"]], /other thresholds than "a": .*rate<0.8.*p.95.<500/],
  ]) {
    const b = search("b", 40, { plan, step: { ...sending(...names), ...under(...thresholds) } });
    assert.match((await compared(a, b)).answer, answer);
  }
});

test("searches that sustained nothing say what to change, and are compared by their common step", async () => {
  const failing = (label, failedFraction) =>
    search(label, 0, { loads: [1], unit: "factor", endedBy: "whole-users", step: { failedFraction, unit: "factor" } });
  const [a, b] = [failing("a", 0.26), failing("b", 0.86)];
  assert.match((await runCli(["report", a])).out, /To try lower loads, give the scenario with the fewest users a rate/);
  assert.match((await compared(a, b)).answer, /^Neither search found a limit.* at 1 times .*"b" had 86.00% .* 26.00%/);
});

test("an interruption is named, and endpoints are compared at a fair load that one target sustains", async () => {
  const outOf = async (...files) => (await runCli(["compare", ...files])).out;
  const a = search("a", 100, { loads: [50, 100, 106, 500], requests: 1 });
  const stopped = search("b", 100, { ...PARTIAL, loads: [50, 100], requests: 1 });
  assert.match((await runCli(["compare", a, stopped])).err, /"b" was interrupted/);
  assert.match(await outOf(a, stopped), /no endpoint changed at 100 requests.s/i);
  const b = search("b", 300, { loads: [50, 110, 500], requests: 1 });
  assert.match(await outOf(a, b), /at 106 and 110 requests.s:\n.*\npay +900ms +100ms/);
});

test("a step too short for its rate does not inflate the requests of an iteration", async () => {
  const file = search("a", 0, { loads: [0.196], step: { achievedRate: 0.5, requestsPerSecond: 0.5 } });
  assert.match((await runCli(["report", file])).out, /below 0.2 iterations.s .0.2 requests.s/);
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
    [["report", search("b", 20, { endedBy: "x" })], /is damaged: endedBy is/],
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
