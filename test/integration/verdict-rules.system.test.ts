// Tests that the rules of the verdict hold for every kind of test: each way in which a run can be wrong, with the
// command of each tool, gives the documented exit code and a last line that says what happened. The nightly suite
// has the whole table, and the system suite the `usual` columns of each row.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { freePort } from "../support/free-port.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, script, timer } from "../support/jmx.ts";
import { describeNightly, IS_NIGHTLY } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";

// Each JVM counts on more cores than it can get, as if other processes had taken them, so its own CPU time never
// shows that it is saturated.
process.env.JVM_ARGS = `-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:ActiveProcessorCount=${8 * availableParallelism()}`;

/** Only a test that is to lose load has a rate, because a stall of the machine would change the other verdicts to 111. */
function loadOf({ losesLoad, hangs, seconds }, arrivals) {
  if (losesLoad) return { executor: "constant-arrival-rate", ...arrivals, duration: `${seconds}s`, gracefulStop: "1s" };
  const end = hangs ? { maxDuration: `${seconds}s`, gracefulStop: "1s" } : {};
  return { executor: "per-vu-iterations", vus: 5, iterations: 1, ...end };
}

/** Each column writes a test whose iterations `get`, stay `idle`, keep the CPU `busy` or `throw`, and returns its command. */
const COLUMNS = {
  plan({ write, target, does, ...test }) {
    const flow = does === "idle" ? [{ think: "10ms" }] : [{ get: "/" }];
    const arrivals = does === "busy" ? { rate: 500_000, maxVUs: 1_000_000 } : { rate: 30, lateLimit: "10s" };
    const scenarios = { s: { ...loadOf(test, arrivals), flow } };
    return ["run", write("plan.json", JSON.stringify({ name: "p", target, scenarios }))];
  },
  k6({ write, target, does, ...test }) {
    const get = `http.get("${target}/");`;
    const busy = `for (const end = Date.now() + 300; Date.now() < end; ); ${get}`;
    const body = { get, idle: "", busy, throw: `throw new Error("broken");` }[does];
    const load = loadOf(test, { rate: 30, preAllocatedVUs: 30, maxVUs: 300 });
    const options = JSON.stringify({ scenarios: { s: load } });
    const script = `import http from "k6/http"; export const options = ${options};
      export default () => { ${body} };`;
    return ["k6", "run", write("script.js", script)];
  },
  Artillery({ write, target, does, seconds, losesLoad }) {
    write(
      "hooks.js",
      `exports.busy = async () => { for (const end = Date.now() + 300; Date.now() < end; ); };
       exports.throw = async () => { throw new Error("broken"); };`,
    );
    const hasCode = does === "busy" || does === "throw";
    const flow =
      does === "idle" ? [{ think: 0.01 }] : [...(hasCode ? [{ function: does }] : []), { get: { url: "/" } }];
    const phases = [losesLoad ? { duration: seconds, arrivalRate: 30 } : { duration: 1, arrivalCount: 1 }];
    const config = { target, phases, http: { timeout: 2 }, ...(hasCode && { processor: "./hooks.js" }) };
    return ["artillery", "run", write("test.yml", JSON.stringify({ config, scenarios: [{ flow }] }))];
  },
  Locust({ write, target, does, seconds }) {
    const get = `self.client.get("/")`;
    const body = { get, idle: "pass", busy: get, throw: `raise ValueError("broken")` }[does];
    // The users that compute send nothing. Otherwise the process would be idle whenever all of them wait for the target,
    // which the plan beside this test makes slow.
    const computing = `class Computer(User):
    @task
    def compute(self):
        sum(range(4 * 10**6))
`;
    const file = `from locust import HttpUser, User, constant, task
class Visitor(HttpUser):
    wait_time = constant(0.1)
    @task
    def visit(self):
        ${body}
${does === "busy" ? computing : ""}`;
    // The verdict is INCOMPLETE if more than half of the seconds were saturated. The first and the last are not measured,
    // so in a short run one late report would decide.
    const time = `${does === "busy" ? 2 * seconds : seconds}s`;
    const flags = ["--headless", "-u", "9", "-r", "100", "-t", time, "-H", target];
    return ["locust", "-f", write("locustfile.py", file), ...flags, "--python", LOCUST_2.python];
  },
  JMeter({ write, target, does, seconds }) {
    const body = {
      get: http(target, "/", { timeoutMs: 3000 }),
      busy: http(target, "/", { timeoutMs: 3000 }) + script("java.math.BigInteger.valueOf(7).pow(500000);"),
      idle: script("SampleResult.setIgnore();"),
      throw: script("throw new Exception();"),
    }[does];
    const load =
      does === "busy" ? { threads: 4 * availableParallelism(), seconds: 1.5 * seconds } : { threads: 9, seconds };
    const plan = jmx(group(load, body, timer(100)));
    return ["jmeter", "-n", "-t", write("plan.jmx", plan), "--jmeter", JMETER.home];
  },
};

const REFUSED = [104, /must have at least one request/];
const OVERLOADED = /^INCOMPLETE: .*(lost by the generator|generator did not send|short of CPU|overloaded)/;
const UNANSWERED = /^FAILED: default threshold http_req_failed .*the target did not answer/;
const ALL_FAILED =
  /^FAILED: default threshold http_req_failed rate<0.01 crossed \(100.00%\); (\d+) of \1 requests? failed/;
/** A cell has the exit code and the last line. `all` stands for the columns that are not named, and null for no test. */
const ROWS = {
  "a target that hangs": {
    usual: ["k6"],
    test: { path: "hung", seconds: 7 },
    all: [0, UNANSWERED],
    plan: [99, UNANSWERED],
    Locust: [1, /^FAILED: default threshold .*the target did not answer for \d+s(, starting at [01]s|;)/],
  },
  "a target that hangs for a run too short to call it a timeout": {
    usual: ["plan"],
    test: { path: "hung", seconds: 2 },
    all: [0, /^(?:INCOMPLETE: |FAILED: default threshold .*)the target did not answer/],
    plan: [111, /^INCOMPLETE: the target did not answer/],
    Locust: [0, /^INCOMPLETE: no request or iteration ever ended/],
  },
  "a target that is down": {
    usual: ["plan", "Artillery"],
    test: { path: "down" },
    all: [0, ALL_FAILED],
    plan: [99, ALL_FAILED],
    Locust: [1, ALL_FAILED],
  },
  "no request sent": {
    usual: ["plan", "k6"],
    test: { does: "idle" },
    all: [0, /^INCOMPLETE: no request was sent/],
    plan: REFUSED,
  },
  "code that always throws": {
    usual: ["k6", "Locust"],
    test: { does: "throw" },
    plan: null,
    all: [0, /^FAILED: every iteration ended with an exception/],
    Locust: [1, /^FAILED: .*every iteration ended with an exception/],
    // JMeter makes a failed sample of the exception.
    JMeter: [0, ALL_FAILED],
  },
  "a saturated generator": {
    usual: ["k6"],
    test: { does: "busy", seconds: 6, losesLoad: true },
    all: [111, OVERLOADED],
    Locust: [0, OVERLOADED],
    JMeter: [0, OVERLOADED],
  },
};
const LOST = [111, /^INCOMPLETE: [\d.]+% of the load was not sent; agent victim-\w+ was lost at \d+s$/];

async function listening(onRequest) {
  const server = createServer(onRequest);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server: server.unref(), url: `http://127.0.0.1:${server.address().port}` };
}

async function check(column, { path = "up", does = "get", seconds = 2, losesLoad }, [code, line], flags, meanwhile) {
  let received = 0;
  const { server, url } = await listening((_, response) => {
    received++;
    return path === "hung" || response.end();
  });
  // The kernel could give the port of a closed server to another test.
  const target = path === "down" ? `http://127.0.0.1:${await freePort()}` : url;
  const folder = temporaryFolder();
  const write = (name, text) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const args = COLUMNS[column]({ write, target, does, seconds, losesLoad, hangs: path === "hung" });
  if (flags.includes("--to") && args[0] === "run") args[0] = "publish";
  const [{ code: actual, stdout, stderr }] = await Promise.all([
    loadswarm(...args, ...flags),
    meanwhile?.(() => received),
  ]);
  server.close().closeAllConnections();
  const verdict = (stdout + stderr).match(/^(?:PASSED|FAILED|INCOMPLETE): .*/gm)?.at(-1) ?? stdout + stderr;
  assert.match(verdict, line, stdout + stderr);
  assert.equal(actual, code, verdict);
  assert.equal(received > 0, path !== "down" && (does === "get" || does === "busy"), `${received} requests arrived`);
}

const optionsOf = (column) => ({ skip: { Locust: LOCUST_2.skip, JMeter: JMETER.skip }[column] ?? false });

for (const [row, cells] of Object.entries(ROWS)) {
  describe(row, { concurrency: 3 }, () => {
    for (const column of IS_NIGHTLY ? Object.keys(COLUMNS).filter((each) => cells[each] !== null) : cells.usual)
      it(column, optionsOf(column), () => check(column, cells.test, cells[column] ?? cells.all, ["--workers", "1"]));
  });
}

describeNightly("an agent that is killed", () => {
  const processes = new AgentProcesses();
  const flags = ["--workers", "1", "--allow-scripts", ...(LOCUST_2.skip ? [] : ["--python", LOCUST_2.python])];
  if (!JMETER.skip) flags.push("--jmeter", JMETER.home);
  const start = (name, join) => processes.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name, join, flags });
  let first;
  before(async () => {
    first = await start("first", []);
    await start("second", [first.listen]);
  });
  after(() => processes.killAll());

  for (const column of Object.keys(COLUMNS)) {
    it(column, optionsOf(column), async () => {
      const victim = await start(`victim-${column.toLowerCase()}`, [first.listen]);
      await untilMembers(first.apiUrl, 3, 60_000);
      await check(
        column,
        { seconds: 10, losesLoad: true },
        LOST,
        ["--to", first.apiUrl, "--min-agents", "3"],
        async (received) => {
          await until("the load arrives", () => received() > 30, 180_000);
          victim.kill();
        },
      );
    });
  }
});
