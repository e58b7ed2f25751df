// Judges the gauges of queries by a real Prometheus that scrapes the target. The target claims CPU time for each request.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { until } from "../support/until.ts";

/** With this much for each request, the target uses one core at 50 requests a second. */
const CPU_SECONDS = 0.02;
const SECRET = "correct-horse-42";
const CPU = "sum(rate(cpu_seconds_total[1s]))";

describe("queries to Prometheus", { skip: prometheusMissing ?? false }, () => {
  const folder = temporaryFolder();
  const processes = new AgentProcesses();
  let requests = 0;
  let slowMs = 0;
  let isBroken = () => false;
  let [prometheus, url] = [null, ""];

  // Under /guarded, the server is also a proxy that asks for a password, and repeats a header that it refuses.
  const server = createServer(async (request, response) => {
    const { authorization } = request.headers;
    if (request.url === "/") return setTimeout((body) => response.end(body), slowMs, String(++requests));
    if (request.url === "/metrics") {
      response.setHeader("content-type", "text/plain; version=0.0.4");
      return response.end(`cpu_seconds_total ${requests * CPU_SECONDS}\nready{pod="a"} 1\nready{pod="b"} 1\n`);
    }
    if (isBroken() || ![`Bearer ${SECRET}`, `Basic ${btoa(`me:${SECRET}`)}`].includes(authorization))
      return response.writeHead(401).end(`refused ${authorization}`);
    const answer = await fetch(prometheus.url + request.url.replace("/guarded", ""));
    return response.writeHead(answer.status).end(await answer.text());
  });

  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    url = `http://127.0.0.1:${server.address().port}/`;
    const job = { job_name: "shop", scrape_interval: "250ms", static_configs: [{ targets: [new URL(url).host] }] };
    prometheus = await Prometheus.start({ config: { scrape_configs: [job] } });
    await until("Prometheus has a rate", async () => (await prometheus.query(CPU)).length > 0);
    mkdirSync(join(folder, "secrets"));
    writeFileSync(join(folder, "secrets/pw"), SECRET);
  });
  after(async () => {
    await processes.killAll();
    await prometheus?.stop();
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });

  it("the summary has Prometheus's own values for the whole run, although the observer is killed", async () => {
    const agents = [];
    for (const name of ["a", "b", "c"]) {
      const options = {
        env: {},
        name,
        join: agents.map(({ listen }) => listen),
        flags: ["--workers", "1", "--history-runs", "0"],
      };
      agents.push(await processes.start(options));
    }
    for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
    const queries = { used: "sum(cpu_seconds_total)", falling: "-time()", pods: "count(ready)" };
    const plan = {
      name: "queried",
      target: url,
      scenarios: { s: { executor: "constant-arrival-rate", rate: 30, duration: "15s", flow: [{ get: "/" }] } },
      observe: { prometheus: prometheus.url, queries },
      thresholds: { target_used: ["avg>0"], target_falling: ["avg<0", "med<0"], target_pods: ["min>=3"] },
    };
    const call = async (agent, path, init) => (await fetch(`${agent.apiUrl}/api/v1/${path}`, init)).json();
    const { run } = await call(agents[0], "runs", { method: "POST", body: JSON.stringify(plan) });
    const exported = async (agent) => (await fetch(`${agent.apiUrl}/metrics`)).text();
    const observer = await until("an agent exports the value", async () => {
      const pages = await Promise.all(agents.map(exported));
      return (
        requests > 100 &&
        agents[pages.findIndex((page) => /^loadswarm_observed_value\{.*query="pods".*\} 2$/m.test(page))]
      );
    });
    // A killed process is replaced at once. This one first falls silent, as on a lost machine, so that times are missed.
    observer.kill("SIGSTOP");
    await sleep(4000);
    observer.kill();
    const survivor = agents.find((agent) => agent !== observer);
    const summary = await until("the run ends", async () => {
      const one = await call(survivor, `runs/${run}`);
      return one.state === "finished" && one;
    });
    await processes.killAll();
    const startS = Date.parse(summary.startedAt) / 1000;
    const { queriedSeconds, scrapes, failed } = summary.observed;
    assert.ok(queriedSeconds >= 14, JSON.stringify(summary.observed));
    // Each query is also read at the end, and once before that if the last scrape has not been stored yet.
    assert.ok(scrapes >= queriedSeconds + 4 && failed === 0, JSON.stringify(summary.observed));
    const near = (actual, expected) => assert.ok(Math.abs(actual - expected) < 0.003, `${actual} is not ${expected}`);
    for (const [name, query] of Object.entries(queries)) {
      const [{ values }] = await prometheus.range(query, startS, startS + queriedSeconds, 1);
      const own = values.map(([, value]) => Number(value));
      const { min, max, value } = summary.metrics[`target_${name}`];
      if (name === "used") near(value, requests * CPU_SECONDS);
      near(min, Math.min(...own, value));
      near(max, Math.max(...own, value));
      for (const { t, queried } of summary.series.filter((point) => point.t < 14)) near(queried?.[name], own[t]);
      const average = summary.thresholds.find((one) => one.metric === `target_${name}` && /avg/.test(one.expression));
      const averageWith = (ends) => (own.reduce((sum, one) => sum + one) + ends * value) / (own.length + ends);
      // The reading before the end, if there is one, is a little below that of the end.
      if (average)
        assert.ok(
          [1, 2].some((ends) => Math.abs(average.value - averageWith(ends)) < 0.1),
          name,
        );
    }
    assert.deepEqual(
      summary.thresholds.filter(({ ok }) => !ok).map(({ metric }) => metric),
      ["target_pods"],
    );
  });

  it("refuses bad queries before the load, in Prometheus's words", async () => {
    const before = requests;
    const queries = ["bad=sum(ready", "none=missing", "many=ready", "range=ready[1m]", "good=0/0"];
    const flags = ["--prometheus", prometheus.url, ...queries.flatMap((query) => ["--query", query])];
    const { code, stderr } = await loadswarm("run", url, ...flags);
    assert.notEqual(code, 0);
    for (const message of [
      /bad.*parse error: unclosed left parenthesis/,
      /none.*no series/,
      /many.*2 series/,
      /range.*matrix/,
    ])
      assert.match(stderr, message);
    assert.match(stderr, /Check --prometheus and --query/);
    assert.doesNotMatch(stderr, /good/);
    assert.equal(requests, before);
  });

  it("asks no host that the allow-list lacks", async () => {
    const flags = ["--prometheus", prometheus.url.replace("127.0.0.1", "127.0.0.2"), "--query", "a=1"];
    const { stderr } = await loadswarm("run", url, "--allow-target", "127.0.0.1", ...flags);
    assert.match(stderr, /may not be sent to 127\.0\.0\.2/);
  });

  for (const [login, limit, expected] of [
    ["me:{{ secret.pw }}", "max<1", 111],
    ["{{ secret.pw }}", null, 0],
  ])
    it(`warns of a later failure, exits with ${expected} for the threshold ${limit}, and never shows ${login}`, async () => {
      const out = join(folder, String(login.length));
      mkdirSync(out);
      const before = requests;
      isBroken = () => requests > before + 5;
      const args = [
        ["run", url, "--rate", "10", "--duration", "4s", "--warm-up", "2s", "--secrets-dir", join(folder, "secrets")],
        ["--prometheus", `${url.replace("//", `//${login}@`)}guarded`, "--query", "growth=-3"],
        limit === null ? [] : ["--threshold", `target_growth=${limit}`],
        ["--json", join(out, "s.json"), "--html", join(out, "s.html")],
      ];
      const { code, stdout, stderr } = await loadswarm(...args.flat());
      assert.equal(code, expected, stdout + stderr);
      assert.match(stdout, /readings of the target's metrics failed: the query growth/);
      const files = readdirSync(out).map((name) => readFileSync(join(out, name), "utf8"));
      assert.match(files.join(), /from Prometheus -3/);
      for (const text of [SECRET, btoa(`me:${SECRET}`)]) assert.ok(![stdout, stderr, ...files].join().includes(text));
    });

  it("a comparison of runs names a query that has changed", async () => {
    const files = [1, 9].map((value) => join(folder, `${value}.json`));
    for (const [i, delayMs] of [5, 100].entries()) {
      const flags = ["--prometheus", prometheus.url, "--query", `queue=${1 + 8 * i}`, "--json", files[i]];
      slowMs = delayMs;
      await loadswarm("run", url, "--rate", "40", "--duration", "3s", ...flags);
    }
    slowMs = 0;
    assert.match((await loadswarm("compare", ...files)).stdout, /target_queue went from 1 to 9/);
  });

  it("breakpoint finds the rate at which the queried CPU passes one core", async () => {
    // From 40, the search would halve its range at 50.6, where noise decides and contradicting steps end it early.
    const args = [
      ["breakpoint", url, "--rate", "42", "--max-rate", "64", "--step-duration", "2s", "--warm-up", "2s"],
      ["--recovery", "1ms", "--prometheus", prometheus.url, "--query", `cpu=${CPU}`],
      ["--threshold", "target_cpu=med<1", "--json"],
    ];
    const { code, stdout, stderr } = await loadswarm(...args.flat());
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stderr, /lags by/);
    const { limitedBy, sustainedRate, firstFailingRate } = JSON.parse(stdout);
    assert.equal(limitedBy, "target");
    assert.ok(sustainedRate > 45 && firstFailingRate < 55, stderr);
  });

  it("accepts the queries of the manual", async () => {
    const page = readFileSync(new URL("../../docs/stop.md", import.meta.url), "utf8");
    const queries = Array.from(page.matchAll(/^ {4}\w+: '(.*)'$/gm), ([, query]) => query);
    assert.equal(queries.length, 4);
    for (const query of queries) await prometheus.query(query);
  });
});
