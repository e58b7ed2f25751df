// Runs scripts with k6's outputs on one agent and on three, and compares each output with what the target received.

import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { OUTPUTS } from "../../../node/outputs/samples/table.ts";
import { startTarget } from "../../engine/support.ts";
import { Collector } from "../../outputs/otlp/collector.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, shell, temporaryFolder } from "../../support/cli.ts";
import { COMMAND } from "../../support/program.ts";
import { Prometheus, prometheusMissing } from "../../support/prometheus.ts";
import { until } from "../../support/until.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;

const SCRIPT = `import http from "k6/http";
import { check, group, sleep } from "k6";
import exec from "k6/execution";
import { Trend } from "k6/metrics";
const wait = new Trend("wait", true);
export function setup() { http.get(__ENV.BASE + "/setup"); }
export function teardown() { http.get(__ENV.BASE + "/teardown"); }
export default function () {
  exec.vu.metrics.metadata.user = __VU;
  group("shop", () => check(http.get(__ENV.BASE + "/items", { tags: { user: __VU } }), { ok: (r) => r.status === 200 }, { user: __VU }));
  http.get(__ENV.BASE + "/missing");
  wait.add(250);
  sleep(0.05);
}`;

const startShop = () => startTarget(({ url }, response) => response.writeHead(url === "/missing" ? 404 : 200).end());

function pointsOf(text, metric) {
  const lines = text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  return lines.filter((line) => line.type === "Point" && line.metric === metric).map(({ data }) => data);
}

const pathsOf = (text) =>
  pointsOf(text, "http_reqs")
    .map(({ tags }) => new URL(tags.url).pathname)
    .sort();

describe("k6's outputs", { skip }, () => {
  const folder = temporaryFolder();
  const script = join(folder, "script.js");
  let prometheus;
  before(async () => {
    writeFileSync(script, SCRIPT);
    prometheus = await Prometheus.start();
  });
  after(async () => {
    await prometheus.stop();
    rmSync(folder, { recursive: true });
  });

  it("all get every request of one agent at once, although one of them has a full disk", async () => {
    await using target = await startShop();
    await using collector = await Collector.start();
    let points = "";
    await using influx = await startTarget(async (request, response) => {
      const body = Buffer.concat(await request.toArray());
      points += body;
      response.writeHead(204).end();
    });
    const env = `K6_PROMETHEUS_RW_SERVER_URL=${prometheus.url}/api/v1/write K6_PROMETHEUS_RW_TREND_STATS='p(99.9),max'
      K6_OTEL_EXPORTER_PROTOCOL=http/protobuf K6_OTEL_HTTP_EXPORTER_INSECURE=true K6_OTEL_HTTP_EXPORTER_ENDPOINT=${new URL(collector.url).host}`;
    const outputs = `-o json=${folder}/a.json.gz -o csv=${folder}/a.csv -o json=/dev/full -o influxdb=${influx.url}/k6
      -o opentelemetry -o experimental-prometheus-rw`;
    assert.deepEqual(
      new Set(outputs.match(/(?<=-o )[\w-]+/g)),
      new Set(OUTPUTS.map(({ name }) => name)),
      "an output is not tried",
    );
    const line = `${env} ${COMMAND} k6 run -u 4 -i 40 --tag testid=one -e BASE=${target.url} ${outputs} ${script}`;
    const { code, stdout, stderr } = await shell(line.replaceAll("\n", " "));
    assert.deepEqual([code, target.seen.length], [1, 82], stderr);
    assert.match(stdout, /http_reqs.*82[^]*FAILED: cannot write \/dev\/full: its disk is full/);
    const text = gunzipSync(readFileSync(join(folder, "a.json.gz"))).toString();
    assert.deepEqual(pathsOf(text), target.seen.toSorted());
    assert.equal(pointsOf(text, "iterations").length, 40);
    const checks = pointsOf(text, "checks");
    assert.equal(
      checks.filter(({ tags, metadata }) => tags.user === metadata.user && tags.group === "::shop").length,
      40,
    );
    const url = `${target.url}/missing`;
    assert.deepEqual(pointsOf(text, "http_req_failed").find(({ value }) => value === 1).tags, {
      error_code: "1404",
      expected_response: "false",
      group: "",
      method: "GET",
      name: url,
      proto: "HTTP/1.1",
      scenario: "default",
      status: "404",
      testid: "one",
      url,
    });
    assert.equal(readFileSync(join(folder, "a.csv"), "utf8").match(/^http_reqs,/gm).length, 82);
    assert.equal(points.match(/^http_reqs,/gm).length, 82);
    assert.equal(collector.total("http_reqs"), 82);
    assert.equal(await prometheus.number('sum(k6_http_reqs_total{testid="one"})'), 82);
    assert.equal(await prometheus.number('k6_wait_p999{testid="one",scenario="default"}'), 0.25);
    assert.equal(await prometheus.number('avg(k6_checks_rate{testid="one",check="ok"})'), 1);
  });

  it("leave the series of `run -o experimental-prometheus-rw` as they were released", async () => {
    await using target = await startShop();
    const command = `${COMMAND} run --tag testid=old -e BASE=${target.url} -o experimental-prometheus-rw ${script}`;
    const { code, stderr } = await shell(`K6_PROMETHEUS_RW_SERVER_URL=${prometheus.url}/api/v1/write ${command}`);
    assert.equal(code, 99, stderr);
    assert.equal(await prometheus.number('sum(max_over_time(loadswarm_requests_total{tag_testid="old"}[5m]))'), 4);
    assert.deepEqual(await prometheus.query('last_over_time({testid="old"}[5m])'), []);
  });

  it("get every request of three agents, of which one leaves, and so do the agents' own k6 series", async (t) => {
    await using target = await startShop();
    const agents = new AgentProcesses();
    t.after(() => agents.end());
    const push = `--remote-write-url ${prometheus.url}/api/v1/write --remote-write-names k6 --remote-write-interval 1s`;
    const options = {
      env: { ...process.env, ...PRIVATE_FOLDERS },
      flags: `--workers 1 --allow-scripts ${push}`.split(" "),
    };
    const first = await agents.start({ ...options, name: "a", join: [] });
    const [, leaver] = await Promise.all(
      ["b", "c"].map((name) => agents.start({ ...options, name, join: [first.listen] })),
    );
    await untilMembers(first.apiUrl, 3, 60_000);
    const file = join(folder, "b.json");
    const flags = `--to ${first.apiUrl} --vus 9 --duration 10m --tag testid=three -e BASE=${target.url} -o json=${file}`;
    const running = loadswarm("publish", script, ...flags.split(" "));
    const senders = 'count(sum by (instance) (k6_iterations_total{testid="three"}))';
    await until("all agents have pushed", async () => (await prometheus.number(senders)) === 3);
    await leaver.leave();
    await fetch(`${first.apiUrl}/api/v1/stop`, { method: "POST" });
    const { stderr } = await running;
    assert.doesNotMatch(stderr, /warning/);
    const text = readFileSync(file, "utf8");
    assert.deepEqual(pathsOf(text), target.seen.toSorted());
    assert.ok(pointsOf(text, "vus").some(({ value }) => value > 0));
    const hasTotal = (query) => until(query, async () => (await prometheus.number(query)) === target.seen.length);
    await hasTotal('sum(k6_http_reqs_total{testid="three"})');
    await hasTotal('histogram_count(sum(k6_http_req_duration_seconds{testid="three"}))');

    target.seen.length = 0;
    await loadswarm("publish", `${target.url}/plain`, "--to", first.apiUrl, "--rate", "10", "--duration", "1s");
    assert.ok(target.seen.length > 0);
    await hasTotal('sum(k6_http_reqs_total{name=~".*/plain",status="200"})');
    assert.deepEqual(await prometheus.query('loadswarm_agent_info{instance="a"}'), []);
  });
});
