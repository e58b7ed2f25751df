// Runs JMeter plans on three agents, and judges the totals by what the target has received.
// Kind: real-time, because it holds the takeover of a throughput timer to its time.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { untilFullPace } from "../../chaos/full-pace.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarmWith, PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { freePort } from "../../support/free-port.ts";
import { JMETER } from "../../support/jmeter.ts";
import { csv, element, group, http, jmx, script, timer } from "../../support/jmx.ts";
import { until } from "../../support/until.ts";

const folder = temporaryFolder();
// The optimising compiler would take much of the two cores that CI has.
const env = { ...process.env, ...PRIVATE_FOLDERS, JMETER_HOME: JMETER.home, JVM_ARGS: "-XX:TieredStopAtLevel=1" };
const processes = new AgentProcesses();
const agents = [];
let started = 0;

const range = (count, first = 0) => Array.from({ length: count }, (_, i) => first + i);
const sorted = (texts) => texts.map(Number).sort((a, b) => a - b);

/** A request to /NAME/A/B is kept under its name, with the values A and B. */
async function startTarget(host = "127.0.0.1") {
  const requests = [];
  const server = createServer((request, response) => {
    const [name, ...values] = request.url.slice(1).split("/");
    requests.push({ name, values, atMs: performance.now() });
    response.end("ok");
  });
  const connections = [];
  server.on("connection", (socket) => connections.push(socket));
  // JMeter does not repeat a request whose idle connection the server has just closed.
  server.keepAliveTimeout = 600_000;
  await new Promise((listening) => server.listen(0, host, listening));
  const url = `http://${host}:${server.address().port}`;
  const of = (name) => requests.filter((request) => request.name === name);
  return {
    url,
    requests,
    connections,
    of,
    get: (path) => http(url, path),
    column: (name, i) => of(name).map(({ values }) => values[i]),
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}

const rows = (names, shareMode, stopThread = false) =>
  csv("rows.csv", names, { recycle: false, shareMode, stopThread });

function quota(style, amount, child) {
  const values = { style, perThread: false, maxThroughput: amount, percentThroughput: amount };
  const named = Object.entries(values).map(([key, value]) => [`ThroughputController.${key}`, value]);
  return element("ThroughputController", "some", Object.fromEntries(named), child);
}

/** Resolves to the exit code and the summary. */
async function publish(name, plan, rowCount) {
  mkdirSync(join(folder, name));
  writeFileSync(join(folder, name, `${name}.jmx`), plan);
  writeFileSync(join(folder, name, "rows.csv"), `${range(rowCount).join("\n")}\n`);
  const flags = ["--to", agents[0].apiUrl, "--min-agents", "3", "--json", "-"];
  const { code, stdout, stderr } = await loadswarmWith(env, "publish", join(folder, name, `${name}.jmx`), ...flags);
  assert.match(stdout, /^\{/, stderr);
  return { code, summary: JSON.parse(stdout), stderr };
}

/** Stops waiting if the run ends first, whose result then says why. */
function untilWhile(run, condition) {
  let hasEnded = false;
  run.catch(() => {}).then(() => (hasEnded = true));
  return until("the load", () => hasEnded || condition(), 120_000);
}

async function addAgent(listen = undefined) {
  const flags = ["--workers", "1", "--allow-scripts", "--jmeter", JMETER.home, "--allow-target", "127.0.0.1"];
  flags.push("--listen", listen ?? `127.0.0.1:${await freePort()}`, "--state-dir", join(folder, "state"));
  const first = agents.slice(0, 1).map((agent) => agent.listen);
  const name = `agent-${started++}`;
  const own = { ...env, JVM_ARGS: `${env.JVM_ARGS} ${markOf(name)}` };
  agents.push(await processes.start({ env: own, name, join: first, flags }));
}

const markOf = (name) => `-Dagent=${process.pid}-${name}`;
const hasJvm = ({ name }) => execFileSync("ps", ["-eww", "-o", "args="], { encoding: "utf8" }).includes(markOf(name));

describe("a JMeter plan on three agents", { skip: JMETER.skip }, () => {
  before(async () => {
    await addAgent();
    await Promise.all([addAgent(), addAgent()]);
    await untilMembers(agents[0].apiUrl, 3, 60_000);
  });
  after(async () => {
    await processes.killAll();
    rmSync(folder, { recursive: true });
  });

  it("runs serial groups in turn, with the rows, counters and properties of one JMeter", async () => {
    using target = await startTarget();
    const { get, column, of } = target;
    const counter = { "CounterConfig.start": 10, "CounterConfig.incr": 2, "CounterConfig.name": "count" };
    const assertion = element("SizeAssertion", "is empty", { "SizeAssertion.size": 0, "SizeAssertion.operator": 1 });
    const shared = '${__BeanShell(bsh.shared.word + props.get("map").size())}';
    const plan = jmx(
      rows("row", "shareMode.all"),
      group(
        { name: "prepare", threads: 1, loops: 1, kind: "SetupThreadGroup" },
        get("/setup/${row}"),
        script('props.put("token", "t"); props.put("map", new java.util.concurrent.ConcurrentHashMap());'),
      ),
      group({ name: "log in", threads: 1, loops: 1 }, get("/login/${row}/${__setProperty(session,s)}")),
      group(
        { name: "first", threads: 7, loops: 4 },
        element("CounterConfig", "count", counter),
        rows("own", "shareMode.thread"),
        get("/first/${row}/${count}/${__counter(FALSE)}/${__threadNum}-${own}/${__P(token)}${__P(session)}"),
        quota(0, 5, get("/five")),
        script('props.get("map").put(ctx.getThreadNum(), 1); if (ctx.getThreadNum() == 6) bsh.shared.word = "w";'),
        quota(
          1,
          25,
          element(
            "TransactionController",
            "buy",
            { "TransactionController.parent": true },
            get("/quarter") + assertion,
          ),
        ),
      ),
      group(
        { name: "second", threads: 5, loops: 3 },
        rows("again", "shareMode.group"),
        get("/second/${row}/${again}/" + shared),
      ),
      group(
        { name: "clean up", threads: 1, loops: 1, kind: "PostThreadGroup" },
        get("/teardown/${row}/${__P(token)}/" + shared),
      ),
    ).replace("</TestPlan>", '<boolProp name="TestPlan.serialize_threadgroups">true</boolProp></TestPlan>');
    const { code, summary, stderr } = await publish("serial", plan, 46);

    // The plan's assertion fails on purpose, which crosses the default thresholds.
    assert.equal(code, 99, stderr);
    const order = target.requests.map(({ name }) => name.replace(/five|quarter/, "first"));
    assert.deepEqual(
      order.filter((name, i) => name !== order[i - 1]),
      ["setup", "login", "first", "second", "teardown"],
    );
    assert.deepEqual(
      sorted(["setup", "login", "first", "second", "teardown"].flatMap((name) => column(name, 0))),
      range(46),
    );
    assert.deepEqual(
      sorted(column("first", 1)),
      range(28).map((n) => 10 + 2 * n),
    );
    assert.deepEqual(sorted(column("first", 2)), range(28, 1));
    assert.deepEqual(
      column("first", 3).sort(),
      range(7, 1).flatMap((thread) => range(4).map((row) => `${thread}-${row}`)),
    );
    assert.deepEqual([...new Set(column("first", 4)), ...column("teardown", 1)], ["ts", "t"]);
    assert.deepEqual(sorted(column("second", 1)), range(15));
    assert.deepEqual([of("five").length, of("quarter").length], [5, 7]);
    assert.deepEqual([...new Set(column("second", 2)), ...column("teardown", 2)], ["w7", "w7"]);
    // The samples of the scripts count too.
    assert.deepEqual([summary.requests.total, summary.requests.failed], [target.requests.length + 29, 7]);
    assert.deepEqual([summary.iterations.completed, summary.agents.reported, summary.groups], [43, 3, ["::buy"]]);
    assert.match(summary.failures.find(({ name }) => name === "get").reason, /wrong size: It was \d+ bytes/);
  });

  it("divides all kinds of group, keeps to the allow-list, fails if a thread dies, and obeys a stop", async () => {
    using target = await startTarget();
    using other = await startTarget("127.0.0.2");
    const { get, column, of } = target;
    const beat = (name) => [get(`/${name}/\${__threadNum}`), timer(100)];
    const cells = [4, 2, 0, 4, 0].map((cell, i) => `<stringProp name="${i}">${cell}</stringProp>`).join("");
    const more = `<collectionProp name="ultimatethreadgroupdata"><collectionProp name="0">${cells}</collectionProp></collectionProp>`;
    const steps = { "Start users count": 2, "Start users period": 2, flighttime: 4 };
    const levels = { TargetLevel: 4, RampUp: 4, Steps: 2, Hold: 2, Unit: "S" };
    const precise = { throughput: 20, throughputPeriod: 1, duration: 3, batchSize: 1 };
    const schedule = "rate(10/sec) random_arrivals(3 sec) pause(60 sec)";
    const address = `new InetSocketAddress("127.0.0.2", ${new URL(other.url).port})`;
    const strays = [
      `java.nio.channels.SocketChannel.open(${address})`,
      `java.nio.channels.AsynchronousSocketChannel.open().connect(${address}).get()`,
      `java.nio.channels.DatagramChannel.open().send(java.nio.ByteBuffer.allocate(1), ${address})`,
      `java.net.http.HttpClient.newBuilder().proxy(java.net.http.HttpClient.Builder.NO_PROXY).build().send(
        java.net.http.HttpRequest.newBuilder(URI.create("${other.url}")).build(),
        java.net.http.HttpResponse.BodyHandlers.discarding())`,
    ];
    const groovy = (text) => element("JSR223Sampler", "code", { scriptLanguage: "groovy", script: text });
    // No single agent has 30 threads, so this ends only if the count is that of the swarm.
    const unseen = { "WhileController.condition": "${__P(unseen,true)}" };
    const watcher = `def count = { org.apache.jmeter.threads.JMeterContextService.getNumberOfThreads() }
      while (count() < 30) Thread.sleep(20)
      props.put("unseen", "false")
      while (count() > 1) Thread.sleep(20)
      ctx.getEngine().stopTest(false)`;
    const plan = jmx(
      element(
        "OpenModelThreadGroup",
        "open",
        { "OpenModelThreadGroup.schedule": schedule },
        rows("own", "shareMode.group") + get("/open/${__threadNum}/${own}"),
      ),
      group({ name: "watcher", threads: 1, loops: 1, seconds: 60 }, groovy(watcher)),
      // These threads stay until the watcher has counted them, however late it starts.
      group(
        { name: "crowd", threads: 30, loops: 1 },
        element("WhileController", "wait", unseen, element("DebugSampler", "idle") + timer(1000)),
      ),
      group({ name: "clean up", threads: 1, loops: 1, kind: "PostThreadGroup" }, get("/teardown")),
      group(
        { name: "ultimate", threads: 0, kind: "kg.apc.jmeter.threads.UltimateThreadGroup", more },
        ...beat("ultimate"),
      ),
      group(
        { name: "stepping", threads: 4, kind: "kg.apc.jmeter.threads.SteppingThreadGroup", own: steps },
        ...beat("stepping"),
      ),
      group(
        {
          name: "levels",
          threads: 0,
          kind: "com.blazemeter.jmeter.threads.concurrency.ConcurrencyThreadGroup",
          own: levels,
        },
        ...beat("levels"),
      ),
      group(
        { name: "precise", threads: 6, seconds: 6 },
        get("/precise"),
        element("PreciseThroughputTimer", "rate", precise),
      ),
      group({ name: "all rows", threads: 5 }, rows("row", "shareMode.all", true), get("/rows/${row}")),
      group(
        { name: "stray", threads: 1, loops: 1 },
        http(other.url, "/stray").replace("127.0.0.2", "127.0.0.${__intSum(1,1)}"),
        ...strays.map(groovy),
      ),
      group({ name: "doomed", threads: 1, loops: 1 }, groovy('throw new Error("broken")')),
    );
    const { code, summary, stderr } = await publish("together", plan, 200);

    assert.deepEqual(
      [code, summary.markedFailed?.reason],
      [110, "a thread of doomed died: java.lang.Error: broken"],
      stderr,
    );
    assert.deepEqual([other.requests.length, summary.errors.find(({ kind }) => kind === "blocked")?.count], [0, 1]);
    assert.deepEqual([other.connections.length, summary.requests.failed], [0, 1 + strays.length]);
    assert.deepEqual([sorted(column("open", 0)), sorted(column("open", 1))], [range(30, 1), range(30)]);
    assert.deepEqual(of("teardown"), []);
    assert.ok(target.requests[0].atMs > performance.now() - 55_000, "the watcher has stopped the test");
    const missing = range(200).filter((row) => !column("rows", 0).includes(String(row)));
    assert.deepEqual(
      [missing, of("rows").length],
      [[], 200],
      JSON.stringify([missing, summary.failures, summary.agents]),
    );
    // An arrival of the last moment is lost if its thread is still busy, in JMeter too.
    assert.ok(of("precise").length >= 114 && of("precise").length <= 120, `${of("precise").length}`);
    const startMs = Date.parse(summary.startedAt) - performance.timeOrigin;
    for (const [name, early] of Object.entries({ ultimate: [], stepping: [1, 2], levels: [1, 2] })) {
      const threadsOf = (requests) => sorted([...new Set(requests.map(({ values }) => values[0]))]);
      assert.deepEqual(threadsOf(of(name)), range(4, 1), name);
      const first = threadsOf(of(name).filter(({ atMs }) => atMs < startMs + 1900));
      assert.deepEqual(
        first.filter((thread) => !early.includes(thread)),
        [],
        `${name} started too early`,
      );
    }
  });

  it("hands loops and rows over exactly when an agent leaves", async () => {
    using target = await startTarget();
    const loop = [
      rows("row", "shareMode.all"),
      target.get("/loop/${row}/${__threadNum}-${__counter(TRUE)}"),
      timer(200),
    ];
    // These threads have no fixed loops, and take a number in the middle of each.
    const steps = ["begin", "middle/${__counter(TRUE)}", "end"].map((step) =>
      target.get(`/step/\${__threadNum}/${step}`),
    );
    const timed = group({ name: "timed", threads: 12, seconds: 8 }, ...steps, timer(200));
    const run = publish("leave", jmx(group({ name: "users", threads: 12, loops: 30 }, ...loop), timed), 360);
    await untilWhile(run, () => target.requests.length > 12);
    await agents.pop().leave();
    const { code, stderr } = await run;

    assert.equal(code, 0, stderr);
    for (const own of Map.groupBy(target.of("step"), ({ values }) => values[0]).values())
      assert.deepEqual(
        own.map(({ values }) => values.slice(1).join("/")),
        own.map((_, i) => ["begin", `middle/${(i + 2) / 3}`, "end"][i % 3]),
        "a thread runs in one place at a time, and moves between its loops",
      );
    assert.deepEqual(sorted(target.column("loop", 0)), range(360));
    assert.deepEqual(
      target.column("loop", 1).sort(),
      range(12, 1)
        .flatMap((thread) => range(30, 1).map((n) => `${thread}-${n}`))
        .sort(),
    );
  });

  it("is back at its rate within 5 s of a kill, repeats no row, and leaves no JVM behind", async (t) => {
    await addAgent();
    using target = await startTarget();
    const pace = element("ConstantThroughputTimer", "rate", { throughput: 60 * 100, calcMode: 4 });
    const paced = group(
      { name: "paced", threads: 30, seconds: 600 },
      rows("row", "shareMode.all", true),
      target.get("/row/${row}"),
      pace,
    );
    const counted = group(
      { name: "counted", threads: 9, loops: 3000 },
      target.get("/loop/${__threadNum}-${__counter(TRUE)}"),
      timer(200),
    );
    const run = publish("kill", jmx(paced, counted), 100_000);
    await untilWhile(run, () => target.of("row").length > 0);
    await untilFullPace(async () => (await fetch(`${agents[0].apiUrl}/api/v1/members`)).json());
    const victim = agents.pop();
    assert.ok(hasJvm(victim));
    victim.kill();
    const killedMs = performance.now();
    await until("the end of the JVM", () => !hasJvm(victim));
    await untilWhile(run, () => performance.now() > killedMs + 9000);
    await fetch(`${agents[0].apiUrl}/api/v1/runs/all/stop`, { method: "POST" });
    await run;

    const countIn = (second) =>
      target.of("row").filter(({ atMs }) => Math.floor((atMs - killedMs) / 1000) === second).length;
    const counts = range(10, -1).map(countIn);
    t.diagnostic(`requests in each second from 1 s before the kill: ${counts.join(" ")}`);
    // The target's own stalls move requests between seconds, so the four seconds from the fifth on count together.
    const rate = counts.slice(6).reduce((sum, count) => sum + count) / 4;
    assert.ok(rate >= 95 && rate <= 105, counts.join(" "));
    for (const name of ["row", "loop"])
      assert.equal(new Set(target.column(name, 0)).size, target.of(name).length, name);
    const later = target.of("loop").filter(({ atMs }) => atMs > killedMs + 1000);
    assert.equal(new Set(later.map(({ values }) => values[0].split("-")[0])).size, 9, "every thread goes on");
  });

  it("gives all threads rows again after most agents have restarted", async () => {
    await addAgent();
    using target = await startTarget();
    const loop = [rows("row", "shareMode.all", true), target.get("/row/${row}/${__threadNum}/${__P(agent)}")];
    const run = publish(
      "restart",
      jmx(group({ name: "users", threads: 24, seconds: 600 }, ...loop, timer(500))),
      100_000,
    );
    const isWhole = () => {
      const [senders, jvms] = [1, 2].map((i) => new Set(target.column("row", i).slice(-100)));
      return senders.size === 24 && agents.every(({ name }) => jvms.has(`${process.pid}-${name}`));
    };
    await untilWhile(run, isWhole);
    // In three cases of four, one victim is the backup of the other, and the rows of that other one are lost.
    const victims = agents.splice(1);
    for (const victim of victims) victim.kill();
    await until("the end of the JVMs", () => !victims.some(hasJvm));
    await Promise.all(victims.map(({ listen }) => addAgent(listen)));
    await untilWhile(run, isWhole);
    assert.ok(isWhole());
    await fetch(`${agents[0].apiUrl}/api/v1/runs/all/stop`, { method: "POST" });
    await run;

    assert.equal(new Set(target.column("row", 0)).size, target.requests.length);
  });
});
