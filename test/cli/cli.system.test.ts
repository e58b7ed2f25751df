// Tests the output and the exit codes of the command line, for valid and for invalid input.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { VISIBLE_SPECS } from "../../node/cli/args/destination.ts";
import { reportError } from "../../node/cli/cli.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { fullSummary } from "../summary/summaries.ts";
import { FakeAgent } from "./fake-agent.ts";
import { FakeIo, runCli } from "./fake-io.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-cli-"));
after(() => rmSync(folder, { recursive: true }));

function file(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const PLAN = `name: small
target: http://127.0.0.1:9
scenarios:
  s:
    executor: constant-arrival-rate
    rate: 10
    duration: 3s
    flow: [ { get: "/" } ]
`;
/** This port is above the ephemeral range, so no process listens on it by accident. */
const DEAD = "http://127.0.0.1:65533";
const plan = file("plan.yaml", PLAN);
file("titles.csv", "title\nThe Matrix\nAlien\n");
file("broken.csv", "title,year\nThe Matrix\n");
const withCsv = (csv: string): string =>
  `${PLAN.replace('"/"', '"/?q={{ title }}"')}data: { titles: { csv: ${csv} } }\n`;
const fine = () => fullSummary({ thresholds: [], generator: { verdict: "ok" } });

test("the help lists every command, and each command's help leads to all of its options", async () => {
  for (const argv of [[], ["--help"], ["-h"], ["help"]]) {
    const { code, out } = await runCli(argv);
    assert.equal(code, 0);
    for (const name of Object.keys(COMMAND_SPECS)) assert.match(out, new RegExp(`^  ${name} `, "m"));
  }
  for (const [name, table] of Object.entries(VISIBLE_SPECS)) {
    const { code, out } = await runCli([name, "--help"]);
    assert.equal(code, 0);
    let all = out;
    for (const [, topic] of out.matchAll(/^ {2}loadswarm help (\w+)/gm)) all += (await runCli(["help", topic])).out;
    for (const option of table.options) assert.match(all, new RegExp(`^  (-\\w, )?--${option.name} `, "m"), name);
  }
});

test("help COMMAND is that command's help, and refuses a command that does not exist", async () => {
  for (const words of [["run"], ["up"], ["k6", "run"], ["artillery"], ["jmeter"]]) {
    const help = await runCli(["help", ...words]);
    assert.deepEqual(help, await runCli([...words, "--help"]));
    assert.ok(help.code === 0 && help.out.includes(`loadswarm ${words.join(" ")}`), help.out + help.err);
  }
  assert.match((await runCli(["help", "statsu"])).err, /Did you mean: loadswarm status/);
});

test("the help of run names at most 40 flags, and only one of two that do the same", async () => {
  const { out } = await runCli(["run", "--to", DEAD, "--help"]);
  const flags = new Set(out.match(/--[a-z][a-z\d-]+/g));
  assert.ok(flags.size <= 40, `it names ${flags.size}`);
  for (const flag of ["--to", "--target", "--insecure"]) assert.ok(flags.has(flag), flag);
  for (const flag of ["--target-url", "--insecure-skip-tls-verify"]) assert.ok(!flags.has(flag), flag);
});

test("run --to sends the swarm what publish sends, and prints the same", async (t) => {
  const outcomes = [];
  for (const name of ["run", "publish"]) {
    const agent = await new FakeAgent().start(t);
    agent.summaryOf = fine;
    const { code, out } = await runCli([name, plan, `--to=${agent.url}`, "--key", "k", "--rate", "7"]);
    const { body, headers } = agent.received.find(({ method }) => method === "POST");
    outcomes.push({ code, out, body, key: headers["idempotency-key"] });
  }
  assert.deepEqual(outcomes[0], { ...outcomes[1], code: 0, key: "k" });
});

test("run refuses every flag that does not apply where the test runs, whatever LOADSWARM_TO says", async () => {
  const only = (one, other) =>
    one.options.filter(({ name }) => name !== "to" && !other.options.some((each) => each.name === name));
  const { run, publish } = COMMAND_SPECS;
  for (const [options, to, reason] of [
    [only(run, publish), ["--to", DEAD], "cannot be used with --to"],
    [only(publish, run), [], "needs --to"],
  ]) {
    assert.ok(options.length > 5);
    for (const { name } of options) {
      const { code, err } = await runCli(["run", plan, `--${name}=1`, ...to], new FakeIo({ LOADSWARM_TO: DEAD }));
      assert.deepEqual([code, err.split("\n")[0]], [104, `loadswarm: --${name} ${reason}`]);
    }
  }
});

test("every released flag is still accepted, with or without a value as before", async () => {
  const released = JSON.parse(readFileSync(new URL("args/released-flags.json", import.meta.url), "utf8"));
  for (const [name, flags] of Object.entries(released)) {
    // Each placeholder is a value that would be an unknown option if its flag no longer took one.
    const { code, out, err } = await runCli([name, ...flags.replaceAll("VALUE", "-9").split(" "), "--help"]);
    assert.ok(code === 0 && out.startsWith(`loadswarm ${name}:`), err);
  }
});

test("--version prints the package's version", async () => {
  const { version } = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
  assert.deepEqual(await runCli(["--version"]), { code: 0, out: `${version}\n`, err: "" });
});

test("one user is described in the singular", async () => {
  const { out } = await runCli(["validate", "http://127.0.0.1:1/", "--vus", "1", "--duration", "1s"]);
  assert.match(out, /1 virtual user for 1s/);
});

const BAD: [name: string, argv: string[], code: number, err: RegExp][] = [
  ["an unknown command", ["statsu"], 104, /^loadswarm: unknown command statsu\n {2}Did you mean: loadswarm status\n$/],
  [
    "a command named after an Object property",
    ["constructor"],
    104,
    /unknown command constructor\n {2}See: loadswarm --help/,
  ],
  [
    "an unknown flag",
    ["publish", plan, "--dettach"],
    104,
    /unknown option --dettach for publish\n {2}Did you mean --detach\?/,
  ],
  ["run --to without a test", ["run", "--to", DEAD], 104, /run needs PLAN/],
  ["run --to with --allow-target", ["run", plan, "--to", DEAD, "--allow-target", "a.test"], 104, /when they start/],
  ["a misspelt topic", ["help", "metric"], 104, /Did you mean: loadswarm help metrics/],
  ["a missing argument", ["publish"], 104, /publish needs PLAN\|SCRIPT\|URL\n/],
  [
    "a missing file",
    ["validate", join(folder, "none.yaml")],
    104,
    /cannot read plan .*none\.yaml: there is no such file\n {2}\S/,
  ],
  ["a folder instead of a plan", ["validate", folder], 104, /is a folder; name the plan/],
  [
    "broken YAML",
    ["validate", file("broken.yaml", "name: [a\n")],
    104,
    /broken\.yaml:\d+:\d+ .*\nloadswarm: .*broken\.yaml has/s,
  ],
  ["an empty file", ["validate", file("empty.yaml", "")], 104, /empty\.yaml:1:1 must be a map/],
  [
    "an unknown key",
    ["validate", file("key.yaml", `${PLAN}treshold: {}\n`)],
    104,
    /key\.yaml:9:1 treshold: is not a known key/,
  ],
  [
    "a plan with several errors",
    ["validate", file("two.yaml", PLAN.replace("rate: 10", "rate: much").replace("3s", "soon"))],
    104,
    /two\.yaml:6:\d+ .*rate.*\n.*two\.yaml:7:\d+ .*duration.*\nloadswarm: .*two\.yaml has 2 errors/,
  ],
  [
    "a plan that is too large",
    ["publish", file("large.yaml", `${PLAN}#${"x".repeat(2 ** 20)}`), "--to", DEAD],
    104,
    /is larger than 1048576 bytes/,
  ],
  [
    "a missing CSV file",
    ["validate", file("c1.yaml", withCsv("none.csv"))],
    104,
    /cannot read CSV file .*none\.csv.*\n {2}.*data\.titles refers to it/,
  ],
  [
    "an invalid CSV file",
    ["validate", file("c2.yaml", withCsv("broken.csv"))],
    104,
    /broken\.csv:2 has 1 values where the header names 2/,
  ],
  [
    "publish without a reachable agent",
    ["publish", plan, "--to", DEAD],
    112,
    /^loadswarm: cannot reach an agent at http:\/\/127\.0\.0\.1:65533 \(connection refused\)\n {2}Is an agent running/,
  ],
  [
    "a key with non-ASCII characters",
    ["publish", plan, "--key", "nacht–lauf", "--to", DEAD],
    104,
    /--key "nacht–lauf" cannot be sent/,
  ],
  [
    "a key with a trailing space",
    ["publish", plan, "--key", "nightly ", "--to", DEAD],
    104,
    /--key "nightly " cannot be sent/,
  ],
  ["watch without a reachable agent", ["watch", "--to", DEAD], 112, /cannot reach an agent at/],
  ["status without a reachable agent", ["status", "--to", DEAD], 112, /cannot reach an agent at/],
  ["stop without a reachable agent", ["stop", "--all", "--to", DEAD], 112, /cannot reach an agent at/],
  ["scale without a factor", ["scale", "r"], 104, /scale needs --factor F/],
  ["scale with a factor above the limit", ["scale", "r", "--factor", "1001"], 104, /at most 1000/],
  ["stop without a run or --all", ["stop"], 104, /stop needs either a run or --all/],
  ["stop with both a run and --all", ["stop", "r", "--all"], 104, /stop needs either a run or --all/],
  ["two outputs to stdout", ["publish", plan, "--json", "-", "--junit", "-"], 104, /only one output can go to stdout/],
  ["--detach with a summary file", ["publish", plan, "--detach", "--json", "f"], 104, /--detach returns before/],
  [
    "--rate together with --vus",
    ["run", "http://127.0.0.1:9/", "--rate", "1", "--vus", "1"],
    104,
    /--vus and --rate cannot be used together/,
  ],
  ["a URL without its scheme", ["run", "localhost:1/x", "-n", "1"], 104, /Put http:\/\/ or https:\/\/ before it/],
  ["a flag before the command", ["--to", "x", "run"], 104, /a command must come before --to\n/],
  ["--requests with a plan", ["run", plan, "--requests", "1"], 104, /a plan or a k6 script --iterations/],
  ["--connections with a plan", ["run", plan, "--connections", "1"], 104, /--connections is only for a URL/],
  [
    "--rate with a plan of two arrival-rate scenarios",
    ["run", file("pair.yaml", PLAN.replace(/( {2}s:[\s\S]*)/, "$1$1").replace("  s:", "  t:")), "--rate", "5"],
    104,
    /exactly one arrival-rate scenario; .*pair\.yaml has 2/,
  ],
  ["an invalid listen address for the target", ["target", "--listen", "8080"], 104, /is not HOST:PORT/],
  ["a plan without a target", ["validate", file("t.yaml", PLAN.replace(/target.*\n/, ""))], 104, /t\.yaml:1:1 target/],
];

for (const [name, argv, code, err] of BAD) {
  test(`the exit code is ${code} for ${name}`, async () => {
    const outcome = await runCli(argv);
    assert.match(outcome.err, err);
    assert.equal(outcome.code, code);
    assert.equal(outcome.out, "");
    assert.doesNotMatch(outcome.err, /^\s+at /m);
  });
}

test("a stack trace with its causes is shown only with LOADSWARM_DEBUG=1", () => {
  const error = new TypeError("outer", { cause: new Error("inner") });
  const quiet = new FakeIo();
  assert.equal(reportError(error, quiet), 1);
  assert.equal(quiet.stderr.text.split("\n").length, 3);
  const loud = new FakeIo({ LOADSWARM_DEBUG: "1" });
  reportError(error, loud);
  assert.match(loud.stderr.text, /TypeError: outer\n\s+at [\s\S]*Error: inner\n\s+at /);
});

test("validate describes the load of a plan", async () => {
  const { code, out } = await runCli(["validate", plan]);
  assert.equal(code, 0);
  assert.equal(
    out,
    `${plan}: ok: small against http://127.0.0.1:9: 1 scenario, 30 iterations in 3s\n` +
      "  s  constant-arrival-rate: 10/s for 3s, 30 iterations\n",
  );
});

test("validate does not round a very low rate to zero", async () => {
  const slow = file(
    "slow.yaml",
    PLAN.replace(/rate: [^,\n]+/, "rate: 1/h").replace(/duration: [^,\n]+/, "duration: 2h"),
  );
  assert.match((await runCli(["validate", slow])).out, /: 0\.00028\/s for 2h, 2 iterations\n/);
});

test("validate --json prints the errors as JSON", async () => {
  const good = JSON.parse((await runCli(["validate", plan, "--json"])).out);
  assert.deepEqual([good.ok, good.faults, good.iterations, good.durationMs], [true, [], 30, 3000]);
  const { code, out } = await runCli(["validate", file("bad.yaml", `${PLAN}x: 1\n`), "--json"]);
  const bad = JSON.parse(out);
  assert.equal(code, 104);
  assert.deepEqual([bad.ok, bad.faults[0].line, bad.faults[0].path], [false, 9, "x"]);
});

test("a plan without a target uses LOADSWARM_TARGET_URL with its path", async () => {
  const io = new FakeIo({ LOADSWARM_TARGET_URL: "http://127.0.0.1:9/hit" });
  const { code, out } = await runCli(["validate", file("t2.yaml", PLAN.replace(/target.*\n/, ""))], io);
  assert.equal(code, 0);
  assert.match(out, /against http:\/\/127\.0\.0\.1:9\/hit:/);
});

test("publish inlines CSV files and sends the idempotency key", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = fine;
  const { code, out, err } = await runCli([
    "publish",
    file("c.yaml", withCsv("titles.csv")),
    "--to",
    agent.url,
    "--key",
    "mine",
  ]);
  assert.equal(code, 0);
  assert.match(err, /run r1: 2 agents, starts 2026/);
  assert.match(out, /\nPASSED: .*\n$/);
  const posted = agent.received.find(({ method }) => method === "POST");
  assert.equal(posted!.headers["idempotency-key"], "mine");
  assert.deepEqual(JSON.parse(posted!.body).data.titles, {
    fields: ["title"],
    rows: [["The Matrix"], ["Alien"]],
    source: { file: "titles.csv", lines: [0, 2, 1] },
  });
});

test("publish --detach prints the run's id and exits", async (t) => {
  const agent = await new FakeAgent().start(t);
  assert.deepEqual(await runCli(["publish", plan, "--to", agent.url, "--detach", "--key", "k"]), {
    code: 0,
    out: "r1\n",
    err: "",
  });
  assert.equal(agent.received.find(({ method }) => method === "POST")!.headers["idempotency-key"], "k");
  const { out } = await runCli(["publish", plan, "--to", agent.url, "--detach", "--json", "-"]);
  assert.equal(JSON.parse(out).acceptedBy, "a");
});

test("plan errors from an agent are printed like local ones", async (t) => {
  const agent = await new FakeAgent().start(t);
  const faults = [{ path: "target", line: 2, column: 9, message: "is not allowed\u001b[2J" }];
  agent.override = { status: 422, body: { error: "the plan has errors", faults } };
  const { code, err } = await runCli(["publish", plan, "--to", agent.url]);
  assert.equal(code, 104);
  assert.match(err, /plan\.yaml:2:9 target: is not allowed\\u001b\[2J\nloadswarm: the swarm refuses .*plan\.yaml\n/);
});

const ODD: [name: string, status: number, body: unknown, code: number, err: RegExp][] = [
  ["a web page", 200, "<html>", 112, /HTTP 200 from a server that is not an agent/],
  ["a 503 during startup", 503, { error: "the agent is still starting" }, 112, /HTTP 503: the agent is still starting/],
  ["unrelated JSON", 200, { hello: 1 }, 112, /is not a loadswarm\.summary\/1/],
  ["a 403 response", 403, { error: "commands must be signed" }, 104, /commands must be signed/],
];

for (const [name, status, body, code, err] of ODD) {
  test(`the exit code is ${code} if the agent's URL returns ${name}`, async (t) => {
    const agent = await new FakeAgent().start(t);
    agent.override = { status, body };
    const outcome = await runCli(["watch", "r1", "--to", agent.url]);
    assert.equal(outcome.code, code);
    assert.match(outcome.err, err);
  });
}

test("a request times out if the agent does not respond", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.silent = true;
  const { code, err } = await runCli(["stop", "r1", "--to", agent.url]);
  assert.equal(code, 112);
  assert.match(err, /no response within 3 s/);
});

test("an unknown run prints the agent's error and hint, and exits with 104", async (t) => {
  const agent = await new FakeAgent().start(t);
  for (const argv of [
    ["watch", "nope"],
    ["stop", "nope"],
  ]) {
    const { code, err } = await runCli([...argv, "--to", agent.url]);
    assert.equal(code, 104);
    assert.match(err, /^loadswarm: there is no run called "(nope|stop)"\n {2}known runs: r1\n$/m);
  }
});

test("scale prints the new rate and when it takes effect", async (t) => {
  const agent = await new FakeAgent().start(t);
  const scale = (...more: string[]) => runCli(["scale", "r1", "--factor", "2", "--to", agent.url, ...more]);
  assert.equal((await scale()).out, "r1: 2 x the rate of its plan, starting at 2026-01-01T00:00:01.000Z\n");
  assert.deepEqual(JSON.parse((await scale("--json")).out), { run: "r1", from: "2026-01-01T00:00:01.000Z", factor: 2 });
  agent.override = { status: 200, body: { factor: 2, from: null } };
  assert.equal((await scale()).out, "r1: 2 x the rate of its plan, from its start, which it is still waiting for\n");
  agent.override = { status: 200, body: {} };
  assert.equal((await scale()).code, 112);
});

test("status shows members and runs, and stop lists the runs it stopped", async (t) => {
  const agent = await new FakeAgent().start(t);
  const status = await runCli(["status", "--to", agent.url]);
  assert.equal(status.code, 0, status.err);
  assert.match(status.out, /^\* agent-0 +- +alive +1 +50\.00% +http:\/\/127\.0\.0\.1:\d+ +m0$/m);
  assert.match(status.out, /^r1 +movies +running +- +0\.5 x +\S+ +- +-$/m);
  assert.deepEqual(Object.keys(JSON.parse((await runCli(["status", "--json", "--to", agent.url])).out)), [
    "self",
    "view",
    "members",
    "checks",
    "runs",
  ]);
  assert.equal((await runCli(["stop", "r1", "--to", agent.url])).out, "stopped r1\n");
  assert.equal((await runCli(["stop", "--all", "--to", agent.url])).out, "stopped r1, r2\n");
  agent.override = { status: 200, body: { stopped: [], unreached: [] } };
  assert.equal((await runCli(["stop", "--all", "--to", agent.url])).out, "nothing was running\n");
  assert.equal((await runCli(["stop", "r1", "--to", agent.url])).out, "r1 had already ended\n");
  agent.override = { status: 200, body: { hello: "I am something else" } };
  assert.equal((await runCli(["stop", "r1", "--to", agent.url])).code, 112);
});

test("--json - writes exactly the summary to stdout, and --junit writes its file", async (t) => {
  const agent = await new FakeAgent().start(t);
  const { out, err, code } = await runCli(["watch", "--to", agent.url, "--json", "-"]);
  assert.deepEqual(JSON.parse(out), upgraded(fullSummary()));
  assert.match(err, /\nFAILED: .*\n$/);
  assert.equal(code, 99);
  const junit = join(folder, "junit.xml");
  await runCli(["watch", "r1", "--to", agent.url, "--junit", junit]);
  assert.equal(
    readFileSync(junit, "utf8"),
    readFileSync(new URL("../summary/fixtures/summary.junit.xml", import.meta.url), "utf8"),
  );
});

test("an unwritable output is an error, either at the start or after the summary has been printed", async (t) => {
  const agent = await new FakeAgent().start(t);
  const nowhere = await runCli(["watch", "r1", "--to", agent.url, "--json", join(folder, "no", "where")]);
  assert.deepEqual([nowhere.out, nowhere.code], ["", 104]);
  assert.match(nowhere.err, /cannot write .*where: there is no such folder/);
  const full = await runCli(["watch", "r1", "--to", agent.url, "--json", "/dev/full"]);
  assert.match(full.out, /\nFAILED: .*\n$/);
  assert.match(full.err, /cannot write \/dev\/full: its disk is full/);
  assert.equal(full.code, 1);
});

test("target runs until a signal, and reports an address that is in use", async () => {
  const io = new FakeIo();
  const running = runCli(["target", "--listen", "127.0.0.1:0"], io);
  while (!io.stdout.text.includes("\n")) await new Promise((resolve) => setImmediate(resolve));
  const address = /^target listening on http:\/\/(\S+)\n$/.exec(io.stdout.text)![1]!;
  const second = await runCli(["target", "--listen", address]);
  assert.equal(second.code, 104);
  assert.match(second.err, /the target cannot listen: .*EADDRINUSE/);
  io.interrupt();
  assert.equal((await running).code, 0);
});
