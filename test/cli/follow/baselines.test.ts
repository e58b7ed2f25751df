// Tests --baseline and the trend of `compare` through the commands.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { LocalRuns } from "../../../node/cli/follow/local-runs.ts";
import { loadIdOf } from "../../../node/plan/schedule/load-text.ts";
import { judgeByLast } from "../../../node/summary/comparing/last-runs.ts";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import { runMaker } from "../../summary/noisy-runs.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeAgent } from "../fake-agent.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const FOLDER = temporaryFolder();
const run = runMaker(0.005);
// The agent is a fake, so nothing is sent to this address.
const PUBLISH = ["publish", "http://127.0.0.1:9/", "--rate", "100", "-d", "100s"];
const PLANNED = loadIdOf({
  executor: {
    kind: "constant-arrival-rate",
    curve: { startPerSecond: 100, stages: [{ durationMs: 100_000, targetPerSecond: 100 }] },
  },
  startTimeMs: 0,
});

function file(content, name = `${content.run}.json`) {
  writeFileSync(join(FOLDER, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(FOLDER, name);
}

function planned(options = {}) {
  const summary = run(options);
  summary.scenarios.main.loadId = PLANNED;
  return summary;
}

test("publish exits with 99 and names the step if it is worse than its baselines", async (t) => {
  const agent = await new FakeAgent().start(t);
  const flags = [1, 2, 3].flatMap(() => ["--baseline", file(planned())]);
  const publish = () => runCli([...PUBLISH, "--to", agent.url, ...flags, "--max-worse", "10", "--json", "-"]);
  agent.summaryOf = () => planned({ slower: 1.5 });
  const slow = await publish();
  assert.equal(slow.code, 99, slow.err);
  assert.match(slow.err, /^FAILED: search \S+ is \d\d% worse than the baseline/m);
  assert.equal(JSON.parse(slow.out).baseline.runs.length, 3);
  const { outcome, baseline } = JSON.parse(slow.out);
  assert.deepEqual(JSON.parse(agent.received.find(({ method }) => method === "PUT").body), { outcome, baseline });
  agent.summaryOf = () => planned();
  assert.match((await publish()).err, /^PASSED: .*no worse than 3 baselines/m);
});

test("a baseline that cannot be used is refused before the plan is published", async (t) => {
  const agent = await new FakeAgent().start(t);
  const good = file(planned());
  const cases = [
    [["--baseline", join(FOLDER, "missing.json")], /cannot read .*missing\.json/],
    [["--baseline", good, "--baseline", file("", "empty.json")], /empty\.json is not a run summary/],
    [["--baseline", file(readFileSync(good, "utf8").slice(0, 500), "cut.json")], /it is not JSON/],
    [
      ["--baseline", file({ ...planned(), checks: {}, requests: { ...run().requests, total: 0, bytesReceived: 0 } })],
      /has no requests/,
    ],
    [["--baseline", file(run({ rate: 7 }))], /had a different load \(7\/s/],
    [["--baseline", file({ ...planned(), generator: { verdict: "bottleneck" } })], /had an overloaded generator/],
    [["--baseline", file({ root_group: {}, metrics: {} }, "k6.json")], /another tool's export[^]*with --json FILE/],
    [["--baseline", "unknown-run"], /no run called "unknown-run"/],
    [["--baseline="], /--baseline is empty/],
    [["--baseline", "last", "--baseline", good], /cannot be combined/],
    [["--baseline", good, "--json", good], /would overwrite/],
    [["--baseline", good, "--detach"], /--detach returns before/],
    [["--max-worse", "10"], /needs --baseline/],
  ];
  for (const [flags, message] of cases) {
    const { code, err } = await runCli([...PUBLISH, "--to", agent.url, ...flags]);
    assert.match(err, message);
    assert.equal(code, 104, err);
  }
  assert.ok(agent.received.every(({ method }) => method === "GET"));
});

test("a first run of a gate is incomplete, and is kept as the baseline", async (t) => {
  const server = createServer((_request, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const io = new FakeIo({ XDG_STATE_HOME: temporaryFolder() });
  const url = `http://127.0.0.1:${server.address().port}/`;
  const { code, out, err } = await runCli(
    ["run", url, "-n", "2", "-c", "1", "--workers", "1", "--baseline", "last", "--max-worse", "10", "--json", "-"],
    io,
  );
  assert.equal(code, 111, err);
  assert.match(err, /^INCOMPLETE: there was no baseline/m);
  const summary = JSON.parse(out);
  assert.deepEqual(
    new LocalRuns(io).read(summary.plan).map(({ run }) => run),
    [summary.run],
  );
});

test("this machine keeps twenty baselines however many runs fail, and accepts a slower run in one step", async () => {
  const env = { XDG_STATE_HOME: temporaryFolder() };
  const runs = new LocalRuns(new FakeIo(env));
  const night = (summary) => {
    const judged = withOutcome({ ...summary, baseline: judgeByLast(summary, runs.read(summary.plan), 10) });
    runs.keep(judged);
    return judged;
  };
  const nights = Array.from({ length: 30 }, (_, i) => night(run({ level: i < 22 ? 1 : 2 })));
  assert.deepEqual(runs.read(nights[0].plan), [...nights.slice(2, 22), ...nights.slice(25)]);
  const overloaded = night({ ...run({ level: 2 }), generator: { verdict: "bottleneck" } });
  const accept = (summary) => runCli(["accept", summary.run], new FakeIo(env));
  assert.match((await accept(overloaded)).err, /cannot be a baseline, because it had an overloaded generator/);
  assert.equal((await accept(nights[29])).code, 0);
  assert.deepEqual(
    [2, 2.6].map((level) => night(run({ level })).outcome.exitCode),
    [0, 99],
  );
});

test("compare shows the trend of many files, and judges the last with --max-worse", async () => {
  const files = [1, 1, 1, 1, 1, 1.3, 1.3, 1.3].map((slower) => file(run({ slower })));
  const released = new URL("../../summary/fixtures/released.json", import.meta.url).pathname;
  const page = join(FOLDER, "trend.html");
  const { code, out } = await runCli(["compare", file(run({ rate: 5 })), ...files, "--html", page]);
  assert.equal(code, 0);
  assert.match(out, /^1: .* left out: had a different load$/m);
  assert.match(out, /^7: .* worse from here on$/m);
  assert.match(out, /^worse from run 7 \(r\d+\) on: search med went from/m);
  assert.match(readFileSync(page, "utf8"), /Duration of search[^]*?class="mark red"/);
  assert.match((await runCli(["compare", released, ...files, "--markdown", "-"])).out, /^## Trend of /);
  const judged = await runCli(["compare", ...files.slice(0, 6), "--max-worse", "10", "--json"]);
  assert.deepEqual([judged.code, JSON.parse(judged.out).baseline.result], [99, "failed"]);
});

test("a test that always crosses a default threshold gets baselines, but a healthy run does not take them", () => {
  const thresholds = [{ metric: "http_req_failed", expression: "rate<0.01", ok: false, value: 0.02, default: true }];
  const failing = () => withOutcome({ ...planned({ failed: 1 }), outcome: undefined, thresholds });
  const history = [failing()];
  assert.equal(judgeByLast(failing(), history, 50).runs.length, 1);
  assert.equal(judgeByLast(planned(), history, 50).first, true);
});
