// Checks the formats and settings of the outputs of --out. The expected lines have the form that k6 writes.
// Process: its own, because it sets the time zone.

import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http2";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import { parse } from "csv-parse/sync";
import { withoutFormula } from "../../../node/common/csv-formula.ts";
import * as csv from "../../../node/outputs/samples/csv.ts";
import { influxSettingsOf } from "../../../node/outputs/samples/influxdb-settings.ts";
import * as influxdb from "../../../node/outputs/samples/influxdb.ts";
import * as json from "../../../node/outputs/samples/json.ts";
import * as opentelemetry from "../../../node/outputs/samples/opentelemetry.ts";
import * as prometheus from "../../../node/outputs/samples/prometheus.ts";
import { outputsOf } from "../../../node/outputs/samples/table.ts";
import { remoteWriteSettings } from "../../../node/tools/k6/command/remote-write.ts";
import { FakeIo } from "../../cli/fake-io.ts";
import { startTarget } from "../../engine/support.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { forSeeds } from "../../support/random.ts";
import { until } from "../../support/until.ts";
import { Collector, read } from "../otlp/collector.ts";

process.env["TZ"] = "Asia/Kolkata";
const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

const AT_MS = Date.UTC(2026, 0, 2, 3, 4, 5) + 60.5;
const TAGS = Object.entries({ area: "a b", group: "", status: "200", url: "http://x/?a=1,2" });
const DURATION = { metric: "http_req_duration", type: "trend", contains: "time", tags: TAGS };
const CHECKS = { metric: "checks", type: "rate", contains: "default", tags: [] };

function contextOf(env = {}, plan = {}) {
  const warnings = [];
  const io = new FakeIo(env);
  const remoteWrite = () => remoteWriteSettings(io);
  return { plan: { thresholds: [], ...plan }, io, remoteWrite, warn: (text) => warnings.push(text), warnings };
}

async function written(module, argument, context, samples) {
  const output = module.planOutput(argument, context).open();
  for (const [series, value, metadata = []] of samples) output.add(series, AT_MS, value, metadata);
  await output.flush();
  await output.close();
}

describe("json and csv", () => {
  it("declare each metric once, with its thresholds, and write local times", async () => {
    const threshold = { metric: "http_req_duration", expression: "max<1", abortOnFail: false, tags: {} };
    const context = contextOf({}, { thresholds: [threshold, { ...threshold, tags: { status: "200" } }] });
    await written(json, "", context, [
      [DURATION, 0.5],
      [{ ...DURATION, tags: [] }, 2, [["trace", "t"]]],
    ]);
    const [metric, ...points] = context.io.stdout.text.trimEnd().split("\n");
    const { thresholds, submetrics } = JSON.parse(metric).data;
    assert.deepEqual(
      [thresholds, submetrics.map(({ suffix }) => suffix)],
      [["max<1"], ["status:200", "expected_response:true"]],
    );
    const start =
      '{"metric":"http_req_duration","type":"Point","data":{"time":"2026-01-02T08:34:05.0605+05:30","value":';
    assert.deepEqual(points, [
      `${start}0.5,"tags":{"area":"a b","group":"","status":"200","url":"http://x/?a=1,2"}}}`,
      `${start}2,"tags":{},"metadata":{"trace":"t"}}}`,
    ]);
  });

  it("have a column for each system tag, and take the argument before the variables", async () => {
    const file = join(folder, "a.csv.gz");
    const script = { options: { systemTags: ["url", "status", "vu"] } };
    const context = contextOf({ K6_CSV_TIME_FORMAT: "rfc3339", K6_CSV_OTHER: "1" }, { script });
    await written(csv, `fileName=${file},timeFormat=unix_micro`, context, [[DURATION, 0.5, [["vu", "1"]]]]);
    assert.equal(
      gunzipSync(readFileSync(file)).toString(),
      "metric_name,timestamp,metric_value,status,url,extra_tags,metadata\n" +
        'http_req_duration,1767323045060500,0.500000,200,"http://x/?a=1,2",area=a b&group=,vu=1\n',
    );
    assert.deepEqual(context.warnings, ["K6_CSV_OTHER has no effect"]);
  });

  it("keep any text of a tag, also one that is larger than the buffer", async () => {
    const names = ["é".repeat(1_200_000)];
    const pieces = [...'a ,"\\\n\r=&é😀\0'];
    forSeeds(200, (random) =>
      names.push(Array.from({ length: 6 }, () => pieces[random.integer(0, pieces.length - 1)]).join("")),
    );
    const samples = names.map((name) => [{ ...CHECKS, tags: [["check", name]] }, 1]);
    await written(json, join(folder, "b.json"), contextOf(), samples);
    await written(csv, join(folder, "b.csv"), contextOf(), samples);
    const lines = readFileSync(join(folder, "b.json"), "utf8").trimEnd().split("\n").slice(1);
    assert.deepEqual(
      lines.map((line) => JSON.parse(line).data.tags.check),
      names,
    );
    assert.deepEqual(
      parse(readFileSync(join(folder, "b.csv")), { columns: true }).map(({ check }) => check),
      names.map(withoutFormula),
    );
  });

  it("put an apostrophe before a formula in CSV, but not before a negative number", async () => {
    const tags = Object.entries({ "@own": "1", check: "=cmd(1)", name: "-5" });
    await written(csv, join(folder, "c.csv"), contextOf(), [[{ ...CHECKS, tags }, -2, [["+id", "1"]]]]);
    const [row] = parse(readFileSync(join(folder, "c.csv")), { columns: true });
    assert.deepEqual(
      [row.check, row.extra_tags, row.metadata, row.name, row.metric_value],
      ["'=cmd(1)", "'@own=1", "'+id=1", "-5", "-2.000000"],
    );
  });

  for (const name of ["full.json", "full.json.gz"])
    it(
      `report a full disk under ${name} once, and go on taking samples`,
      { skip: !existsSync("/dev/full") },
      async () => {
        symlinkSync("/dev/full", join(folder, name));
        const context = contextOf();
        const output = json.planOutput(join(folder, name), context).open();
        for (let i = 0; i < 50_000; i++) {
          output.add(DURATION, AT_MS + i, Math.sqrt(i), []);
          if (i % 5000 === 0) await output.flush();
        }
        await assert.rejects(output.close(), { code: "OUTPUT_FAILED", message: /disk is full/ });
        assert.equal(context.warnings.length, 1);
      },
    );
});

describe("influxdb", () => {
  it("creates the database, writes points with distinct times, and counts those that are refused", async () => {
    const bodies = [];
    await using server = await startTarget(async (request, response) => {
      bodies.push([request.headers.authorization, Buffer.concat(await request.toArray()).toString()]);
      response.writeHead(400).end("no");
    });
    const context = contextOf({ K6_INFLUXDB_TAGS_AS_FIELDS: "url,status:int" });
    await written(influxdb, `${server.url.replace("//", "//u:p%40@")}/in/load?retention=week`, context, [
      [DURATION, 0.5],
      [DURATION, 0.5],
    ]);
    assert.deepEqual(server.seen, [
      "/in/query?q=CREATE+DATABASE+load",
      "/in/write?consistency=&db=load&precision=ns&rp=week",
    ]);
    const line = 'http_req_duration,area=a\\ b status=200i,url="http://x/?a=1,2",value=0.5 1767323045060500';
    assert.deepEqual(bodies[1], [`Basic ${btoa("u:p@")}`, `${line}000\n${line}001\n`]);
    assert.equal(context.warnings.at(-1), "InfluxDB did not confirm 2 of 2 samples: status 400 no");
  });

  it("lets no tag begin another line or field", () => {
    const start = influxdb.lineStartOf(
      {
        ...CHECKS,
        tags: [
          ["a", "x\\"],
          ["b", "1\n2 c=3"],
          ["url", '"\n'],
        ],
      },
      new Map([["url", "string"]]),
    );
    assert.equal(start, 'checks,a=x/,b=1\\n2\\ c\\=3 url="\\"\\n",value=');
  });

  it("takes a name alone as the database", () => {
    const { address, database } = influxSettingsOf("mine", contextOf({ K6_INFLUXDB_ADDR: "http://127.0.0.1:1/" }));
    assert.deepEqual([address, database], ["http://127.0.0.1:1", "mine"]);
  });
});

it("opentelemetry exports k6's histograms and rates by gRPC", async (t) => {
  const exported = [];
  const server = createServer(async (request, response) => {
    exported.push({ headers: request.headers, ...read(Buffer.concat(await request.toArray()).subarray(5)) });
    response.addTrailers({ "grpc-status": "0" });
    response.end(Buffer.alloc(5));
  });
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
  t.after(() => server.close());
  const context = contextOf({
    K6_OTEL_GRPC_EXPORTER_ENDPOINT: `127.0.0.1:${server.address().port}`,
    K6_OTEL_GRPC_EXPORTER_INSECURE: "true",
    K6_OTEL_METRIC_PREFIX: "k6_",
    K6_OTEL_HEADERS: "x-team=a",
  });
  await written(opentelemetry, "", context, [
    [DURATION, 5],
    [DURATION, 5.01],
    [CHECKS, 1],
    [CHECKS, 0],
    [CHECKS, 1],
  ]);
  assert.deepEqual(context.warnings, []);
  const { headers, resource, metrics } = exported.at(-1);
  const [duration, checks] = metrics;
  assert.deepEqual([headers["x-team"], resource["service.name"]], ["a", "k6"]);
  assert.deepEqual(
    [duration.name, duration.unit, duration.kind, checks.name],
    ["k6_http_req_duration", "ms", "histogram", "k6_checks.total"],
  );
  assert.deepEqual(duration.points[0].bucketCounts.slice(0, 4), [0, 1, 1, 0]);
  assert.deepEqual(
    checks.points.map(({ attributes, asInt }) => [attributes.condition, asInt]),
    [
      ["nonzero", 2],
      ["zero", 1],
    ],
  );
});

it("refuses bad settings before anything is opened, and never repeats a password", () => {
  const cases = [
    [csv, "fileName=", {}, /does not take "fileName="/],
    [csv, "", { K6_CSV_TIME_FORMAT: "iso" }, /no time format "iso"/],
    [influxdb, "http://u:secret@127.0.0.1:1/db?nope=1", {}, /no parameter "nope"/],
    [influxdb, "http://u:secret@[/db", {}, /valid URL/],
    [influxdb, "localhost:8086", {}, /valid URL/],
    [influxdb, "ftp://127.0.0.1/db", {}, /must begin with/],
    [influxdb, "", { K6_INFLUXDB_CONCURRENT_WRITES: "0" }, /positive/],
    [influxdb, "", { K6_INFLUXDB_TAGS_AS_FIELDS: "a:date" }, /no type "date"/],
    [opentelemetry, "", { K6_OTEL_EXPORTER_PROTOCOL: "udp" }, /cannot be "udp"/],
    [opentelemetry, "", { K6_OTEL_GRPC_EXPORTER_ENDPOINT: "http://127.0.0.1:1" }, /HOST:PORT/],
    [opentelemetry, "", { K6_OTEL_EXPORT_INTERVAL: "0" }, /more than 0/],
    [prometheus, "", { K6_PROMETHEUS_RW_TREND_STATS: "p(101)" }, /not a list of trend statistics/],
    [prometheus, "", { K6_PROMETHEUS_RW_LABELS: "a=b,c" }, /"c", which is no label/],
    [prometheus, "", { K6_PROMETHEUS_RW_SIGV4_SECRET_KEY: "secret" }, /needs \w+_REGION and \w+_ACCESS_KEY$/],
  ];
  for (const [module, argument, env, text] of cases)
    assert.throws(
      () => module.planOutput(argument, contextOf(env)),
      ({ code, message, hint }) =>
        code === "CONFIG_INVALID" && text.test(message) && !(message + hint).includes("secret"),
      String(text),
    );
  assert.throws(() => outputsOf(["cloud"], {}), /the output cloud is not available/);
});

it("opentelemetry exports each sample once if deltas are asked for", async () => {
  await using collector = await Collector.start();
  const context = contextOf({
    K6_OTEL_EXPORTER_PROTOCOL: "http/protobuf",
    K6_OTEL_HTTP_EXPORTER_ENDPOINT: new URL(collector.url).host,
    K6_OTEL_HTTP_EXPORTER_INSECURE: "true",
    K6_OTEL_EXPORT_INTERVAL: "20ms",
    OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE: "delta",
    OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION: "base2_exponential_bucket_histogram",
  });
  const output = opentelemetry.planOutput("", context).open();
  output.add(DURATION, AT_MS, 5);
  await until("the first export", () => collector.exported.length > 0);
  output.add(DURATION, AT_MS, 7);
  await output.close();
  const buckets = collector.exported.map(
    ({ metrics: [{ temporality, points }] }) => `${temporality} ${points[0].bucketCounts.slice(0, 3)}`,
  );
  assert.deepEqual(buckets, ["1 0,1,0", "1 0,0,1"]);
  assert.match(context.warnings.join(), /AGGREGATION is ignored/);
});

it("influxdb no longer waits for a server once it has failed", async () => {
  const held = [];
  await using server = await startTarget((_, response) =>
    server.seen.length > 2 ? held.push(response) : response.writeHead(500).end(),
  );
  const context = contextOf({ K6_INFLUXDB_CONCURRENT_WRITES: "1" });
  const output = influxdb.planOutput(server.url, context).open();
  for (let i = 1; i <= 20_000; i++) {
    output.add(CHECKS, AT_MS, 1, []);
    if (i % 5000 === 0) await output.flush();
  }
  (await until("the second write has arrived", () => held[0])).writeHead(204).end();
  await output.close();
  assert.match(context.warnings.at(-1), /did not confirm 15000 of 20000 samples/);
});
