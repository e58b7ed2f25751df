// Tests what one JMeter does around its threads, where the result depends on timing and so cannot be generated.
// Kind: real-time, because endless thread groups give exit code 111 if their JVM gets too little CPU.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { after, describe, it } from "node:test";
import { startTarget } from "../../../engine/support.ts";
import { freePort } from "../../../support/free-port.ts";
import { JMETER } from "../../../support/jmeter.ts";
import { csv, element, group, http, jmx, script, timer } from "../../../support/jmx.ts";
import { until } from "../../../support/until.ts";
import { get } from "./plans.ts";
import { Runs } from "./runs.ts";

const runs = new Runs();
after(() => runs.close());

function argumentsOf(values) {
  const all = Object.entries(values).map(
    ([name, value]) => `<elementProp name="${name}" elementType="Argument">
      <stringProp name="Argument.name">${name}</stringProp><stringProp name="Argument.value">${value}</stringProp></elementProp>`,
  );
  return `<collectionProp name="Arguments.arguments">${all.join("")}</collectionProp>`;
}

function influxListener(influxdbUrl) {
  const classes = "org.apache.jmeter.visualizers.backend.influxdb";
  const settings = { influxdbMetricsSender: `${classes}.HttpMetricsSender`, influxdbUrl, summaryOnly: true };
  const more = `<elementProp name="arguments" elementType="Arguments">${argumentsOf(settings)}</elementProp>`;
  return element("BackendListener", "influx", { classname: `${classes}.InfluxdbBackendListenerClient` }, "", more);
}

describe("as in one JMeter", { skip: JMETER.skip }, () => {
  it("a swarm reports to a backend once, counts a group's threads, shares a short file and stops at once", async () => {
    let lines = "";
    await using influx = await startTarget((request, response) =>
      request.on("data", (chunk) => (lines += chunk)).on("end", () => response.end()),
    );
    await using silent = await startTarget(() => {});
    const port = await freePort();
    const rows = csv("rows.csv", "row", { recycle: false, stopThread: true });
    const meet = script(`while (ctx.getThreadGroup().getNumberOfThreads() < 6) Thread.sleep(20);
      while (ctx.getThreadGroup().numberOfActiveThreads() < 6) Thread.sleep(20);
      while (org.apache.jmeter.threads.JMeterContextService.getThreadCounts().startedThreads < 8) Thread.sleep(20);`);
    const stop = script(`for (i = 1; i <= 6; i++) while (props.get("met" + i) == null) Thread.sleep(20);
      while (org.apache.jmeter.threads.JMeterContextService.getNumberOfThreads() > 7) Thread.sleep(20);
      ctx.getEngine().stopTest(true);`);
    const reported = element(
      "GenericController",
      "reported",
      {},
      get("${__FileToString(${__P(text)})}") + influxListener(`${influx.url}/write`),
    );
    const plan = jmx(
      ...["a", "b"].map((name) => group({ threads: 3, loops: 50 }, rows, get(`${name}/\${row}`), timer(50))),
      group({ threads: 6, loops: 9 }, meet, reported, http(silent.url, "/${__setProperty(met${__threadNum},1)}")),
      group({ loops: 1 }, stop),
      group({ threads: 2, loops: 1 }, csv("${__P(none,own)}${__threadNum}.csv", "own"), get("own/${own}")),
    );
    const files = { "plan.jmx": plan, "rows.csv": [..."0123456789XY"].join("\n"), "data/text": "hello" };
    Object.assign(files, { "own1.csv": "p\nx", "own2.csv": "q\nx" });
    const flags = ["-Jtext=@/data/text", `-Jjmeterengine.nongui.port=${port}`, "-l", "all.jtl"];
    const { code, requests, output, files: left } = await runs.run("swarm", files, flags);

    assert.equal(code, 0, output);
    assert.equal(
      requests.join(""),
      `/a/0/a/1/a/2/a/6/a/7/a/8/b/3/b/4/b/5/b/9/b/X/b/Y${"/hello".repeat(6)}/own/p/own/q`,
    );
    const valuesOf = (text, pattern) => Array.from(text.matchAll(pattern), ([, value]) => Number(value));
    assert.equal(
      valuesOf(lines, /statut=all count=(\d+)/g).reduce((a, b) => a + b, 0),
      6,
      lines,
    );
    assert.deepEqual(lines.match(/ (started|ended)"/g), [' started"', ' ended"']);
    assert.ok(Math.max(...valuesOf(lines, /maxAT=(\d+)/g)) >= 6, lines);
    assert.ok(
      Math.max(...valuesOf(left["all.jtl"], /^\d+,(\d+),get,/gm)) < 50_000,
      "no sample has used the graceful stop",
    );
  });

  it("stoptest.sh interrupts the samples of a swarm, which would otherwise fail after their timeout", async () => {
    await using silent = await startTarget(() => {});
    await using socket = createSocket("udp4");
    const port = await freePort();
    const plan = jmx(group({ threads: 6 }, http(silent.url, "/", { timeoutMs: 40_000 })));
    const flags = [`-Jjmeterengine.nongui.port=${port}`, "--threshold", "http_req_duration=max<39000"];
    const run = runs.run("swarm", { "plan.jmx": plan }, flags);
    await until("a request of each thread", () => silent.seen.length >= 6, 120_000);
    socket.send("StopTestNow", port, "127.0.0.1");
    const { code, output } = await run;

    assert.deepEqual([code, silent.seen.length], [0, 6], output);
  });

  it("a swarm names what it lacks and what its agents do not share, however the names are made", async () => {
    const code = `while (org.apache.jmeter.threads.JMeterContextService.getThreadCounts().startedThreads < 6) Thread.sleep(20);
      name = "id" + "s"; w = new FileWriter(name, true); w.write("1"); w.close(); new FileReader(name).close();
      new File("no" + "where").isFile(); new File("li" + "sted").list(); new FileReader("../" + "up" + 1);`;
    const files = {
      "plan.jmx": jmx(group({ threads: 6, loops: 1 }, script(code), get("a"))),
      "listed/a": "",
      "../up1": "",
    };
    const { code: exitCode, output } = await runs.run("swarm", files);

    assert.equal(exitCode, 111, output);
    const text = output.replace(/\s+/g, " ");
    for (const hint of [/--include listed --include \.\.\/up1 /, /wrote ids and another read/])
      assert.match(text, hint);
  });

  // This needs a run of its own, because the first such read stops the load at once.
  it("a swarm names a variable that it lacks, however the name is made", async () => {
    const code = 'System.getenv("NOBODY" + "_HAS"); System.getenv("late".toUpperCase());';
    const plan = jmx(group({ threads: 6, loops: 1 }, script(code), get("a")));
    const { code: exitCode, output } = await runs.run("swarm", { "plan.jmx": plan });

    assert.equal(exitCode, 111, output);
    assert.match(output.replace(/\s+/g, " "), /add --include-env LATE (?!-)/);
  });

  it("setUp creates the data and sets the threads, errors are errors, and the UDP port stops the test", async () => {
    const port = await freePort();
    const prepare = script(
      'w = new FileWriter("ids3.csv"); w.write("a\\nb\\nc\\n"); w.close(); props.put("users", "3");',
    );
    const send = script(
      `new DatagramSocket().send(new DatagramPacket("Shutdown".getBytes(), 8, InetAddress.getLoopbackAddress(), ${port}));`,
    );
    const plan = jmx(
      element("Arguments", "variables", {}, "", argumentsOf({ threadNumber: 3 })),
      group({ kind: "SetupThreadGroup", loops: 1 }, prepare, script("missing();")),
      group({ threads: "${__P(users,1)}", loops: 1 }, csv("ids${threadNumber}.csv", "id"), get("${id}")),
      group({}, send, timer(200)),
    ).replace("</TestPlan>", '<boolProp name="TestPlan.serialize_threadgroups">true</boolProp></TestPlan>');
    const { code, requests, output } = await runs.run("alone", { "plan.jmx": plan }, [
      `-Jjmeterengine.nongui.port=${port}`,
    ]);

    assert.deepEqual([code, requests], [0, ["/a", "/b", "/c"]], output);
    assert.match(output, /^ERROR .*JSR223Sampler: [^]*^ +at bsh\./m);
  });

  it("a stop in setUp runs neither the load nor tearDown, and is no failure", async () => {
    const plan = jmx(
      group({ kind: "SetupThreadGroup", loops: 3, onError: "stoptest" }, get("fail")),
      group({ threads: 2, loops: 2 }, get("load")),
      group({ kind: "PostThreadGroup", loops: 1 }, get("teardown")),
    );
    const { code, requests, output } = await runs.run("alone", { "plan.jmx": plan });
    assert.deepEqual([code, requests], [0, ["/fail"]], output);
  });
});
