// Tests the series that a flow records: its tags, and the reasons and samples of its failures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { runAlone } from "../../../node/engine/threads/precompile/run-alone.ts";
import { MAX_REASONS_PER_STEP, MAX_SAMPLE_BYTES, MAX_SERIES, OTHER } from "../../../node/metrics/series/series.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { compileFlows } from "../../../node/tools/flow/runtime/flow.ts";
import { FlowRunner } from "../../../node/tools/flow/runtime/runner.ts";
import { startTarget } from "../support.ts";
import { contextOf, failuresOf, FakeProtocols, rowsOf, seriesOf } from "./support.ts";

const guard = new TargetGuard({ loopbackOnly: true });

function parsed(target, flow, more = {}) {
  const scenarios = { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow } };
  const result = parsePlan(JSON.stringify({ name: "x", target, scenarios, ...more }));
  assert.ok(result.ok, JSON.stringify(result));
  return result.plan;
}

/** Runs iterations against a fake driver, and returns the memory of the arena and how often a key was interned. */
function iterate(iterations, responses, flow, more) {
  const plan = parsed("http://127.0.0.1:1", flow, more);
  const context = contextOf(plan, new FakeProtocols(responses));
  const { series } = context.arena;
  const intern = series.intern.bind(series);
  let interned = 0;
  series.intern = (...all) => {
    // A stall of the machine adds the series of the generator's own delays.
    if (!/delay|added_to/.test(all[0].metric)) interned++;
    return intern(...all);
  };
  const runner = new FlowRunner(compileFlows(plan)[0], context);
  for (let k = 0; k < iterations; k++) runner.iterationOf(k, 0, k, () => {}).begin(null, monotonicMs());
  return { memory: context.memory, interned };
}

const listed = (memory) =>
  failuresOf(memory)
    .map(({ name, status, kind, reason, count, sample }) => [name, status, kind, reason, count, sample])
    .sort((a, b) => `${a[0]} ${a[2]}`.localeCompare(`${b[0]} ${b[2]}`));

test("each failure is listed once, with its reason and a sample of what the target sent", async () => {
  const pages = {
    "/busy": (response) => response.writeHead(503, { "content-encoding": "gzip" }).end(gzipSync("try\n  later")),
    "/long": (response) => response.writeHead(500).end("€".repeat(5000)),
    "/image": (response) => response.writeHead(500).end(Buffer.from([0x89, 0x50, 0, 1])),
    "/reset": (response) => response.destroy(),
    "/cart": (response) => response.end('{"state":"empty","token":"t0ps3cret"}'),
  };
  await using target = await startTarget((request, response) => pages[request.url](response));
  const capture = { id: { json: "$.id" } };
  const flow = [
    { name: "busy", get: "/busy", expect: { status: 200 } },
    { name: "cart", get: "/cart", expect: { json: { "$.state": "paid" } }, capture },
    { name: "image", get: "/image" },
    { name: "long", get: "/long" },
    { name: "reset", post: "/reset", expect: { status: 200, json: { "$.a": 1 } }, capture },
    { name: "token", get: "/cart", expect: { json: { "$.token": "x" } } },
    { name: "use", get: "/{{ iterationInTest }}/{{ id }}", expect: { status: 200 } },
  ];
  const plan = parsed(target.url, flow);
  const checkOf = (index) => plan.scenarios[0].flow[index].checks[0].name;
  const memory = await runAlone(plan, 0, { guard, iterations: 2 });
  const { reason } = failuresOf(memory).find(({ kind }) => kind === "reset");
  assert.notEqual(reason, "");
  assert.deepEqual(listed(memory), [
    ["busy", "503", "status", "Service Unavailable", 2, "try later"],
    ["cart", "200", "check", checkOf(1), 2, '"empty"'],
    ["cart", "200", "missing_capture", "id", 2, '(nearest paths: $.state, $.token) {"state":"empty","token":"***"}'],
    ["image", "500", "status", "Internal Server Error", 2, "(binary data)"],
    ["long", "500", "status", "Internal Server Error", 2, "€".repeat(Math.floor(MAX_SAMPLE_BYTES / 3))],
    ["reset", "0", "reset", reason, 2, ""],
    ["token", "200", "check", checkOf(5), 2, "***"],
    ["use", "0", "capture", "not sent: {{ id }} has no value", 2, ""],
  ]);
  assert.equal(target.seen.length, 12);
  // The checks that are not listed as failures have failed all the same.
  assert.deepEqual(
    rowsOf(memory, "checks").map(({ hits, total }) => [hits, total]),
    Array(6).fill([0, 2]),
  );
});

test("a header that one data row makes unsendable is named, and the other row is sent", async () => {
  const users = [];
  await using target = await startTarget((request, response) => {
    users.push(request.headers["x-user"]);
    response.end();
  });
  const data = { d: { fields: ["u"], rows: [["José"], ["Łukasz"]] } };
  const plan = parsed(target.url, [{ name: "h", get: "/", headers: { a: "1", "x-user": "{{ u }}" } }], { data });
  const memory = await runAlone(plan, 0, { guard, iterations: 2 });
  assert.deepEqual(users, ["José"]);
  assert.deepEqual(listed(memory), [
    ["h", "0", "other", "not sent: header x-user has a character that HTTP forbids", 1, ""],
  ]);
});

test("credentials that the target echoes are not recorded", async () => {
  await using target = await startTarget((request, response) =>
    response.writeHead(401).end(`no user has ${request.headers["x-api-key"]} or ${request.url.split("=")[1]}`),
  );
  const plan = parsed(target.url, [{ get: "/?token={{ uuid }}", headers: { "x-api-key": "k-{{ uuid }}" } }]);
  const [{ sample }] = failuresOf(await runAlone(plan, 0, { guard }));
  assert.equal(sample, "no user has *** or ***");
});

test("repeated failures are read only for their sample and five examples, and look up no key again", () => {
  let samples = 0;
  const response = {
    status: 500,
    sample: () => {
      samples++;
      return Buffer.from("oops");
    },
  };
  const { memory, interned } = iterate(100, { "/": response }, [{ get: "/", expect: { status: 200 } }]);
  assert.deepEqual([failuresOf(memory)[0].count, samples, interned], [100, 6, 4]);
});

test("a response with a body supplies the sample that an empty one could not", () => {
  const bodies = ["", "second", "third"];
  const { memory } = iterate(3, { "/": () => ({ status: 500, text: bodies.shift() }) }, [{ get: "/" }]);
  assert.equal(failuresOf(memory)[0].sample, "second");
});

test("reasons that differ only in a credential are one, and endless reasons are summed", () => {
  let n = 0;
  const responses = {
    "/token": ({ headers }) => ({ status: 401, reason: () => `${headers[1]} has expired` }),
    "/id": () => ({ status: 500, reason: () => `request ${n++} failed` }),
  };
  const flow = [
    { name: "token", get: "/token", headers: { "x-token": "{{ uuid }}" } },
    { name: "id", get: "/id" },
  ];
  const failures = failuresOf(iterate(300, responses, flow).memory);
  const of = (step) => failures.filter(({ name }) => name === step).map(({ reason, count }) => [reason, count]);
  assert.deepEqual(of("token"), [["*** has expired", 300]]);
  assert.deepEqual(
    [of("id").length, of("id").find(([reason]) => reason === OTHER)],
    [MAX_REASONS_PER_STEP + 1, [OTHER, 300 - MAX_REASONS_PER_STEP]],
  );
});

test("a tag value from a variable overflows, unless a threshold names it", () => {
  const iterations = MAX_SERIES + 500;
  const last = String(iterations - 1);
  const flow = [{ name: "a", get: "/", tags: { team: "shop", k: "{{ iterationInTest }}" } }];
  const thresholds = { [`http_reqs{k:${last}}`]: ["count==1"] };
  const { memory } = iterate(iterations, { "/": {} }, flow, { thresholds });
  const rows = rowsOf(memory, "http_reqs");
  const countOf = (value) => rows.find(({ k }) => k === value).count;
  assert.deepEqual([countOf("0"), countOf(OTHER), countOf(last)], [1, 499, 1]);
  assert.ok(rows.every(({ team, name }) => team === "shop" && name === "a"));
  assert.deepEqual(
    seriesOf(memory)[0].tags.map(({ name }) => name),
    ["expected_response", "k", "method", "name", "protocol", "scenario", "status", "team"],
  );
});
