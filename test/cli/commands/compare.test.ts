// Tests the output of `loadswarm compare` and the exit code of --max-worse.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import { runMaker } from "../../summary/noisy-runs.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";

const FOLDER = temporaryFolder();

/** Writes the summary of a run that lasted `seconds` and in which every request took `ms`. Returns the file's path. */
function file(ms: number, seconds = 20): string {
  const point = { target: 1, started: 1, failed: 0, p50: ms, p95: ms, p99: ms, agents: 1 };
  const full = fullSummary({
    steps: {},
    thresholds: [],
    series: Array.from({ length: seconds }, (_, t) => ({ t, ...point })),
  });
  const duration = { ...full.metrics["http_req_duration"]!, med: ms, "p(90)": ms, "p(95)": ms, "p(99)": ms };
  const path = join(FOLDER, `${ms}-${seconds}.json`);
  writeFileSync(path, JSON.stringify({ ...full, metrics: { http_req_duration: duration } }));
  return path;
}

test("compare shows what changed and by how much", async () => {
  const { code, out } = await runCli(["compare", file(10), file(12)]);
  assert.equal(code, 0);
  assert.match(
    out,
    /^Worse than before: p\(95\) rose from 10ms to 12ms \(\+20%\)\.\n\nbefore {2}movies-baseline: run \S+, finished after 2m30s; 4 of 5 agents reported; its generator was strained, which may distort the results; PASSED\nafter /,
  );
  assert.match(out, /^http_req_duration med +10ms +12ms +\+20% +\+19% to \+21% +worse$/m);
  assert.match(out, /^http_req_failed rate +0\.013% +0\.013% +- +- +same$/m);
});

for (const [after, maxWorse, code] of [
  [12, 25, 0],
  [12, 15, 99],
  [8, 0, 0],
  [10, 0, 0],
] as const) {
  test(`a change from 10 to ${after} ms with --max-worse ${maxWorse} exits with ${code}`, async () => {
    assert.equal((await runCli(["compare", file(10), file(after), "--max-worse", String(maxWorse)])).code, code);
  });
}

test("only the statistics that exceed --max-worse are listed", async () => {
  const { err } = await runCli(["compare", file(10), file(12), "--max-worse", "15"]);
  assert.equal(
    err,
    "warning: it takes 5 baselines to know the noise\n" +
      "worse by more than 15%: http_req_duration med, http_req_duration p(95), http_req_duration p(99)\n" +
      "FAILED: http_req_duration med is 20% worse than the baseline, maybe by chance; 3 figures are worse; 12 of 89776 requests failed\n",
  );
});

test("short runs are judged as --baseline judges them", async () => {
  assert.equal((await runCli(["compare", file(10, 5), file(12, 5), "--max-worse", "15"])).code, 99);
});

test("a slower run whose target shared the generator's pauses exits with 111, and with 99 if it was remote", async () => {
  const run = runMaker(0.002);
  const generator = { verdict: "strained", pauses: { fraction: 0.6, avgWaitMs: 20, maxMs: 60 } };
  for (const [host, code] of Object.entries({ localhost: 111, "shop.test": 99 })) {
    const files = [run(), { ...run({ level: 1.5 }), generator }].map((summary) => {
      const path = join(FOLDER, `${summary.run}-${host}.json`);
      writeFileSync(path, JSON.stringify({ ...summary, targets: [`http://${host}`] }));
      return path;
    });
    assert.equal((await runCli(["compare", ...files, "--max-worse", "10"])).code, code, host);
  }
});

test("a run without requests cannot be compared", async () => {
  const path = join(FOLDER, "none.json");
  const requests = { ...fullSummary().requests, total: 0, failed: 0, bytesReceived: 0 };
  writeFileSync(path, JSON.stringify(fullSummary({ requests, checks: {}, metrics: {} })));
  for (const pair of [
    [file(10), path],
    [path, file(10)],
  ])
    assert.match((await runCli(["compare", ...pair])).err, /has no requests to compare/);
});

test("--json prints the changes as JSON", async () => {
  const { out } = await runCli(["compare", file(10), file(20), "--json"]);
  const { before, after, changes } = JSON.parse(out);
  assert.deepEqual([before, after], [fullSummary().run, fullSummary().run]);
  const { range, ...median } = changes[2];
  assert.deepEqual(
    range.map((ms) => ms.toFixed(1)),
    ["19.8", "20.2"],
  );
  assert.deepEqual(median, {
    metric: "http_req_duration",
    statistic: "med",
    before: 10,
    after: 20,
    change: 1,
    noise: 0.011,
    isWorse: true,
    isChance: false,
  });
});

test("compare says that a run was scaled or is partial, and a partial one cannot pass --max-worse", async () => {
  const path = join(FOLDER, "partial.json");
  const change = { state: "running", partial: true, changes: [{ atSeconds: 5, factor: 0.1 }] };
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(file(10), "utf8")), ...change }));
  const { out } = await runCli(["compare", file(10), path]);
  assert.match(out, /\nafter .*\n +load changed: scaled to 0\.1 x the plan at 5s; .*\n +partial: /);
  const { warnings } = JSON.parse((await runCli(["compare", file(10), path, "--json"])).out);
  assert.deepEqual([warnings.before.length, warnings.after.length], [0, 2]);
  assert.equal((await runCli(["compare", file(10), path, "--max-worse", "10"])).code, 112);
});

test("a summary that the last release wrote opens in report and compare, without warnings", async () => {
  const released = new URL("../../summary/fixtures/released.json", import.meta.url).pathname;
  const report = await runCli(["report", released, "--junit", "-"]);
  assert.match(report.out, /<testsuites name="released" tests="4" failures="0">/);
  assert.match(report.err, /✓ .*'rate<0\.01'[^]*\nPASSED: 1 threshold held; 38 requests, none failed\n$/);
  const { code, out } = await runCli(["compare", released, released]);
  assert.equal(code, 0);
  assert.match(out, /^Not clearly different from before: .*\n\nbefore .*\nafter .*\n\n/);
});

test("--json lists an endpoint with several methods under its own name too", async () => {
  const path = join(FOLDER, "methods.json");
  const step = fullSummary().steps["search"]!;
  writeFileSync(path, JSON.stringify(fullSummary({ steps: { "/a": { ...step, methods: { GET: step, PUT: step } } } })));
  const { changes } = JSON.parse((await runCli(["compare", path, path, "--json"])).out);
  assert.deepEqual(
    changes.filter(({ statistic }) => statistic === "p(95)").map(({ metric }) => metric),
    ["", "{name:GET /a}", "{name:PUT /a}", "{name:/a}"].map((tag) => `http_req_duration${tag}`),
  );
});

test("a pass of --max-worse comes with its doubts", async () => {
  assert.match((await runCli(["compare", file(10), file(10), "--max-worse", "15"])).err, /it takes 5 baselines/);
});

function saved(summary) {
  const path = join(FOLDER, `${summary.run}-saved.json`);
  writeFileSync(path, JSON.stringify(summary));
  return path;
}

test("compare admits the runs that --baseline admits, and exits as that run would", async () => {
  const run = runMaker(0.002);
  const crossed = { thresholds: [{ metric: "checks", expression: "rate==1", ok: false, value: 0 }] };
  for (const [runs, code, last] of [
    [[{ ...run(), state: "stopped" }, run({ level: 5 })], 104, /no baseline can be compared .* did not finish/],
    [
      [
        {
          ...run(),
          timeline: [{ kind: "overlap", side: "other_run", atSeconds: 0, seconds: 4, names: ["b"], sameTarget: true }],
        },
        run(),
      ],
      104,
      /shared its target with run b\n.*the target to itself/,
    ],
    [[run({ rate: 7 }), run({ rate: 7 }), run()], 104, /no baseline can be compared .* had a different load/],
    [[run(), { ...run({ level: 5 }), state: "stopped" }, run({ level: 5 })], 99, /^FAILED: .*worse/m],
    [[run(), { ...run(), state: "stopped" }], 105, /^INCOMPLETE: the run was stopped/m],
    [[run(), { ...run(), ...crossed }], 99, /^FAILED: threshold checks/m],
    [
      [run(), withOutcome(run(), { unmet: [{ text: "Locust has failed it", exitCode: 1 }] })],
      1,
      /^FAILED: Locust has failed it/m,
    ],
    [[run(), { ...run(), state: "running" }], 112, /not final yet/],
  ]) {
    const result = await runCli(["compare", ...runs.map(saved), "--max-worse", "20"]);
    assert.match(result.err, last);
    assert.equal(result.code, code, result.err);
  }
});

test("a stored outcome counts only as far as the run's own tool has decided it, and no reason is repeated", async () => {
  const run = runMaker(0.002);
  const crossed = { thresholds: [{ metric: "checks", expression: "rate==1", ok: false, value: 0 }] };
  const baseline = { result: "incomplete", runs: [], worse: [], notes: ["there is no earlier run to compare with"] };
  for (const [last, code, reasons] of [
    [withOutcome({ ...run(), ...crossed }), 99, 1],
    [withOutcome({ ...run(), ...crossed }, { unmet: [{ text: "ensure failed", exitCode: 1 }] }), 99, 2],
    [withOutcome({ ...run(), baseline }), 0, 0],
    [withOutcome({ ...run(), baseline }, { unmet: [{ text: "Locust's exit code is 1", exitCode: 1 }] }), 1, 1],
  ]) {
    const { out } = await runCli(["compare", saved(run()), saved(last), "--max-worse", "20", "--json"]);
    const { outcome } = JSON.parse(out);
    assert.deepEqual([outcome.exitCode, outcome.reasons.length], [code, reasons], outcome.reasons.join("; "));
  }
});

test("every format marks the same figure as worse, for two runs and for more", async () => {
  const run = runMaker(0.002);
  const [before, slow] = [[run(), run()].map(saved), saved(run({ slower: 5 }))];
  for (const files of [
    [before[0], slow],
    [...before, slow],
  ]) {
    const outOf = async (...flags) => (await runCli(["compare", ...files, "--max-worse", "20", ...flags])).out;
    assert.match(await outOf(), /^search (med|p\(95\)) .* worse$/m);
    assert.match(await outOf("--markdown", "-"), /^## ❌ FAILED: `search[^]*\n\| `search (med|p\(95\))` .* worse \|$/m);
    assert.match(await outOf("--html", "-"), /<strong>FAILED<\/strong>: search[^]*search med[^]*badge bad">worse/);
    const { baseline, outcome } = JSON.parse(await outOf("--json"));
    assert.deepEqual([baseline.worse[0].metric, outcome.exitCode], ["http_req_duration{name:search}", 99]);
  }
});

test("runs with different warm-ups are compared with a warning", async () => {
  const run = runMaker(0.002);
  const warmUp = { seconds: 1, requests: 5, failed: 0, iterations: 5 };
  const files = [run(), { ...run(), durationSeconds: 100, warmUp }].map(saved);
  for (const flags of [[], ["--max-worse", "20"]]) {
    const { code, err } = await runCli(["compare", ...files, ...flags]);
    assert.match(err, /warning: this run had a warm-up of 1s and run r\d+ no warm-up/);
    assert.equal(code, 0);
  }
});
