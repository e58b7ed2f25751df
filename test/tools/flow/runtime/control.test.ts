// Tests choices, loops, conditions, groups, parallel steps and failed iterations by what a target receives.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { REQUESTS } from "../../../../node/metrics/series/series.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { compileFlows } from "../../../../node/tools/flow/runtime/flow.ts";
import { FlowRunner } from "../../../../node/tools/flow/runtime/runner.ts";
import { contextOf, FakeProtocols, rowsOf } from "../../../engine/session/support.ts";
import { gateOf } from "../../../engine/support.ts";
import { journey, parsed, SCENARIO } from "./support.ts";

const get = (url, more) => ({ get: url, ...more });
const branch = (weight, ...flow) => ({ weight, flow });
const ITEMS = { "/items": { items: [{ id: 1 }, { id: 2 }, { id: 3 }], n: 2 } };
const countsOf = (urls) =>
  Object.fromEntries(Object.entries(Object.groupBy(urls, String)).map(([url, all]) => [url, all.length]));

test("a loop goes over a captured list, and a condition picks the step for each element", async () => {
  const flow = [
    get("/items", { capture: { ids: { json: "$.items[*].id" } } }),
    {
      loop: { over: "ids", as: "id", index: "i" },
      flow: [{ if: "id != 2", flow: [{ put: "/i/{{ i }}", json: { id: "{{ id | json }}" } }], else: [get("/two")] }],
    },
  ];
  const { requests } = await journey(flow, { routes: ITEMS });
  assert.deepEqual(
    requests.map(({ url, text }) => url + text),
    ["/items", '/i/0{"id":1}', "/two", '/i/2{"id":3}'],
  );
});

test("a loop ends at its count, its condition or its max, whichever comes first", async () => {
  let polls = 0;
  const routes = { ...ITEMS, "/job": () => ({ state: ++polls < 3 ? "busy" : "done" }) };
  const poll = get("/job", { capture: { state: { json: "$.state" } } });
  const flow = [
    { loop: { while: "state != 'done'", max: 20 }, flow: [poll] },
    { loop: { until: "state == 'done'", max: 20 }, flow: [get("/once")] },
    { loop: { while: "true", max: 2 }, flow: [get("/max")] },
    { loop: { count: 0 }, flow: [get("/never")] },
    get("/items", { capture: { n: { json: "$.n" }, none: { json: "$.items[?@.id > 9]" } } }),
    { loop: { count: "{{ n }}" }, flow: [get("/n")] },
    { loop: { over: "none" }, flow: [get("/never")] },
    { loop: { over: ["a", { b: "{{ n }}" }, "c"], as: "x", max: 2 }, flow: [get("/{{ x.b | default(x) }}")] },
  ];
  const { urls, failed } = await journey(flow, { routes });
  assert.deepEqual([urls.join(" "), failed], ["/job /job /job /once /max /max /items /n /n /a /2", []]);
});

test("nested loops may share the name of their index, and a random count takes every value of its range", async () => {
  const inner = { loop: { count: 2, index: "i" }, flow: [get("/in{{ i }}")] };
  const { urls } = await journey([{ loop: { count: 2, index: "i" }, flow: [inner, get("/out{{ i }}")] }]);
  assert.equal(urls.join(" "), "/in0 /in1 /out0 /in0 /in1 /out1");
  const flow = [{ loop: { count: { min: 1, max: 3 } }, flow: [get("/{{ iterationInTest }}")] }];
  const random = await journey(flow, { iterations: 60 });
  assert.deepEqual(new Set(Object.values(countsOf(random.urls))), new Set([1, 2, 3]));
});

test("parallel requests are in flight together, and the flow waits for all of them", async () => {
  const arrived = Promise.withResolvers();
  const routes = {
    "/a": () => arrived.promise,
    "/c": () => {
      arrived.resolve({ v: 1 });
      return { v: 2 };
    },
  };
  const flow = [
    {
      parallel: [
        get("/a", { capture: { a: { json: "$.v" } } }),
        { group: "g", flow: [get("/b"), { think: "1ms" }, get("/c", { capture: { c: { json: "$.v" } } })] },
        { if: "false", flow: [get("/never")] },
      ],
    },
    get("/after/{{ a }}/{{ c }}"),
  ];
  const { urls } = await journey(flow, { routes });
  assert.deepEqual([urls.slice(0, 3).sort(), urls.slice(3)], [["/a", "/b", "/c"], ["/after/1/2"]]);
});

test("a group tags its requests and records its duration", async () => {
  const { memory } = await journey([{ group: "a", flow: [get("/1"), { group: "b", flow: [get("/2")] }] }, get("/3")]);
  const groups = rowsOf(memory, REQUESTS).map(({ name, group }) => `${name} ${group}`);
  assert.deepEqual(groups.sort(), ["GET /1 a", "GET /2 a::b", "GET /3 undefined"]);
  assert.deepEqual(
    rowsOf(memory, "group_duration")
      .map(({ group }) => group)
      .sort(),
    ["a", "a::b"],
  );
});

const missing = { capture: { x: { json: "$.absent" } } };
const wrong = { expect: { json: { "$.n": 3 } } };
for (const [step, failure] of [
  [get("/500"), null],
  [get("/500", { failOn: ["error", "check", "capture"] }), null],
  [get("/500", { failOn: "status" }), "GET /500: unexpected status 500"],
  [get("/500", { failOn: "any", expect: { status: 500 } }), null],
  [get("/reset", { failOn: "error" }), /^1 GET \/reset: the request failed: /],
  [get("/items", { ...wrong, failOn: "capture" }), null],
  [get("/items", { ...wrong, failOn: "check" }), "GET /items: the check failed: json $.n is 3"],
  [
    get("/items", { expect: { json: { "$.n": { eq: 3, strict: true } } } }),
    "GET /items: the check failed: json $.n is 3",
  ],
  [get("/items", { expect: { json: { "$.n": { eq: 3, strict: false } } }, failOn: "any" }), null],
  [get("/items", { ...missing, failOn: "capture" }), "GET /items: the capture x found nothing"],
  [get("/items", { capture: { x: { json: "$.absent", strict: true } } }), "GET /items: the capture x found nothing"],
  [get("/items", { capture: { x: { json: "$.absent", default: "" } }, failOn: "any" }), null],
  [
    get("{{ 'http://127.0.0.1:1/' }}", { name: "n", failOn: "error" }),
    "n: not sent: the URL is not on a target of the plan",
  ],
  [{ fail: "sold out" }, "fail: sold out"],
  [{ loop: { over: "vu" }, flow: [get("/never")] }, "loop: vu is not a list"],
  [{ loop: { count: "run" }, flow: [get("/never")] }, "loop: run is not a number of rounds"],
  [
    { loop: { count: 99 }, flow: [{ set: { s: "{{ s | default('ab') }}{{ s | default('') }}" } }] },
    /more than 16777216 characters/,
  ],
  [{ parallel: [get("/500", { failOn: "any" }), { group: "g", flow: [get("/slow"), get("/last")] }] }, /status 500/],
]) {
  test(`${JSON.stringify(step)} ${failure === null ? "lets the iteration go on" : "fails the iteration"}`, async () => {
    const failedFirst = Promise.withResolvers();
    const routes = {
      ...ITEMS,
      "/500": (response) => {
        response.statusCode = 500;
        failedFirst.resolve();
        return "";
      },
      "/slow": () => failedFirst.promise.then(() => sleep(200, "")),
      "/reset": (response) => {
        response.socket.write("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n");
        response.socket.end();
        return "";
      },
    };
    const { urls, failed } = await journey([step, get("/last")], { routes });
    assert.equal(urls.includes("/last"), failure === null);
    if (failure instanceof RegExp) assert.match(failed.join(), failure);
    else assert.deepEqual(failed, failure === null ? [] : [`1 ${failure}`]);
  });
}

test("vuSetup runs until it has succeeded, and then its variables and cookies last", async () => {
  let logins = 0;
  const routes = {
    "/login": (response) => {
      response.setHeader("set-cookie", `sid=${++logins}`);
      return logins === 1 ? {} : { token: "t" };
    },
    "/me": (response) => {
      response.setHeader("set-cookie", "seen=1");
      return {};
    },
  };
  const vuSetup = [{ post: "/login", capture: { token: { json: "$.token" } } }, { set: { n: 0 } }];
  const flow = [
    { set: { n: "{{ n + 1 }}" } },
    get("/me?{{ token }}{{ n }}", { capture: { token: { json: "$.absent" } } }),
  ];
  const { requests, failed } = await journey(flow, { routes, scenario: { vuSetup }, iterations: 3 });
  const seen = requests.map(({ url, headers }) => `${url} ${headers.cookie}`);
  assert.deepEqual(seen, ["/login undefined", "/login undefined", "/me?t1 sid=2", "/me?t2 sid=2; seen=1"]);
  assert.deepEqual(failed, ["1 POST /login: the capture token found nothing"]);
});

test("the variables of a flow do not reach the VU's next iteration", async () => {
  const flow = [{ if: "iterationInTest == 0", flow: [{ set: { a: 1 } }] }, get("/{{ a | default('none') }}")];
  assert.deepEqual((await journey(flow, { iterations: 2 })).urls, ["/1", "/none"]);
});

/** Returns a function that starts an iteration in one of several threads, each with its own compiled flow. */
function threadsOf(scenario, count, gate) {
  const plan = parsed({ target: "http://127.0.0.1:1", scenarios: { a: scenario } });
  const driver = new FakeProtocols(new Proxy({}, { get: () => ({}) }));
  const runners = Array.from(
    { length: count },
    () => new FlowRunner(compileFlows(plan)[0], contextOf(plan, driver, gate)),
  );
  const start = (k, vu, onEnd) => {
    const iteration = runners[(k * 7 + (k >> 3)) % count].iterationOf(k, vu, k, onEnd);
    iteration.begin(null, monotonicMs());
    return iteration;
  };
  return { start, paths: () => driver.requests.map(({ path }) => path) };
}

const pair = (a, b) => ({ choose: [branch(3, get(a)), branch(1, get(b))] });
const NESTED = [
  {
    choose: [branch(0.7, get("/a"), pair("/aa", "/ab")), branch(0.2, get("/b")), branch(0.1), branch(0, get("/zero"))],
  },
  { loop: { count: 3 }, flow: [pair("/la", "/lb")] },
];
const EXPECTED = { "/a": 280, "/aa": 210, "/ab": 70, "/b": 80, "/la": 900, "/lb": 300 };

test("numbered iterations meet the weights exactly, however they are spread over threads", async () => {
  const { start, paths } = threadsOf({ ...SCENARIO, flow: NESTED }, 50);
  for (let k = 0; k < 400; k++) await new Promise((ended) => start(k, 0, ended));
  assert.deepEqual(countsOf(paths()), EXPECTED);
});

test("visits without a number are off by only a few for each thread", async () => {
  const flow = [{ if: "iterationInTest % 5 > 0", flow: NESTED }];
  const { start, paths } = threadsOf({ executor: "constant-vus", vus: 1, duration: "1s", flow }, 3);
  for (let k = 0; k < 5000; k++) await new Promise((ended) => start(k, 0, ended));
  const counts = countsOf(paths());
  assert.deepEqual(Object.keys(counts).sort(), Object.keys(EXPECTED));
  for (const [path, count] of Object.entries(counts))
    assert.ok(Math.abs(count - 10 * EXPECTED[path]) <= 7, `${path} ${count}`);
});

test("a VU keeps its class in every thread, and nested classes meet their weights exactly", async () => {
  const inner = { per: "vu", choose: [branch(1, get("/x/{{ vu }}")), branch(2, get("/y/{{ vu }}"))] };
  const flow = [{ per: "vu", choose: [branch(3, inner), branch(1, get("/z/{{ vu }}"))] }];
  const { start, paths } = threadsOf({ ...SCENARIO, flow }, 5);
  for (let k = 0; k < 120; k++) await new Promise((ended) => start(k, k % 40, ended));
  assert.deepEqual(countsOf([...new Set(paths())].map((path) => path[1])), { x: 10, y: 20, z: 10 });
});

test("endless loops without requests leave the thread free, wait for the lease, and end when interrupted", async () => {
  let isOpen = true;
  const gate = gateOf(() => isOpen);
  const spin = { loop: { count: 1e9 }, flow: [{ loop: { count: 1e9 }, flow: [{ set: { a: 1 } }] }] };
  const { start, paths } = threadsOf({ ...SCENARIO, flow: [{ parallel: [spin, spin] }, get("/")] }, 1, gate);
  let ends = 0;
  const iterations = Array.from({ length: 100 }, (_, vu) => start(vu, vu, () => ends++));
  await sleep(5);
  isOpen = false;
  while (gate.waiting < 200) await nextTurn();
  isOpen = true;
  gate.release(100);
  for (const iteration of iterations) iteration.interrupt();
  await nextTurn();
  assert.deepEqual([ends, gate.waiting, paths()], [100, 0, []]);
});

test("a loop sends nothing while the lease has lapsed", async () => {
  const gate = gateOf(() => sent.paths().length < 3);
  const sent = threadsOf({ ...SCENARIO, flow: [{ loop: { count: 10 }, flow: [get("/")] }] }, 1, gate);
  const iteration = sent.start(0, 0, () => {});
  while (gate.waiting === 0) await nextTurn();
  assert.equal(sent.paths().length, 3);
  iteration.interrupt();
});

test("a pause takes its length from a variable, and fails the iteration if that has no unit", async () => {
  const times = [];
  const routes = {
    "/a": () => {
      times.push(performance.now());
      return { wait: 0.15 };
    },
  };
  const poll = get("/a", { capture: { wait: { json: "$.wait" } } });
  const flow = [poll, { think: "{{ wait }}s" }, get("/a"), { think: "{{ wait }}" }, get("/never")];
  const { urls, failed } = await journey(flow, { routes });
  assert.deepEqual(urls, ["/a", "/a"]);
  assert.ok(times[1] - times[0] > 100);
  assert.deepEqual(failed, ["1 think: {{ wait }} does not give a duration with a unit, such as 2s"]);
});

test("a list variable under query repeats the name of its parameter", async () => {
  const flow = [
    { set: { ids: [1, "a&b"], none: [] } },
    get("/a?x=1", { query: { none: "{{ none }}", id: "{{ ids }}", all: "{{ ids | join(',') }}", n: "n{{ vu }}" } }),
    get("/b", { query: { none: "{{ none }}" } }),
    get("/c", { query: { ids: "{{ ids | json }}" } }),
  ];
  const { urls } = await journey(flow);
  assert.deepEqual(urls, ["/a?x=1&id=1&id=a%26b&all=1%2Ca%26b&n=n0", "/b", "/c?ids=%5B1%2C%22a%26b%22%5D"]);
});

test("large bodies that arrive side by side are each captured from their own bytes, round after round", async () => {
  const sizes = [5000, 8000, 70_000, 100_000, 300_000];
  let served = 0;
  const routes = Object.fromEntries(
    sizes.map((size) => [`/${size}`, () => ({ first: ++served, text: "x".repeat(size - served), last: served, size })]),
  );
  const capture = (size) =>
    Object.fromEntries(["first", "last", "size"].map((name) => [`${name}${size}`, { json: `$.${name}` }]));
  const reports = sizes.map((size) => get(`/seen/{{ size${size} }}/{{ first${size} - last${size} }}`));
  const round = [{ parallel: sizes.map((size) => get(`/${size}`, { capture: capture(size) })) }, ...reports];
  const { requests } = await journey([{ loop: { count: 4 }, flow: round }], { routes });
  const seen = requests.map(({ url }) => url).filter((url) => url.startsWith("/seen"));
  assert.deepEqual(countsOf(seen), Object.fromEntries(sizes.map((size) => [`/seen/${size}/0`, 4])));
});
