// Tests the HTTP API of one agent from a client's side: the response formats and the handling of invalid requests.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { type ServedAgent, startAgent } from "../../node/api/start.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { timeZoneOf } from "../../node/engine/programs/time-zone.ts";
import { MAX_PLAN_BYTES } from "../../node/wire/plan-hash.ts";
import { configOf } from "../agent/support.ts";
import { startTarget, type Target } from "../engine/support.ts";

interface ApiResponse {
  readonly status: number;
  readonly type: string;
  readonly text: string;
  // The parsed body is untyped, because its shape is what the tests check.
  readonly json: any;
}

let served: ServedAgent;
let target: Target;

before(async () => {
  target = await startTarget();
  served = await startAgent(configOf({ targetUrl: `${target.url}/hit` }));
});

after(async () => {
  await served.leave();
  await target[Symbol.asyncDispose]();
});

async function send(
  method: string,
  path: string,
  body?: string,
  headers: Record<string, string> = {},
): Promise<ApiResponse> {
  const response = await fetch(`${served.apiUrl}${path}`, { method, headers, ...(body === undefined ? {} : { body }) });
  const text = await response.text();
  const type = response.headers.get("content-type") ?? "";
  return { status: response.status, type, text, json: type.includes("json") ? JSON.parse(text) : null };
}

/** Returns a plan that waits for a second agent that never joins, so it generates no load. */
function waiting(name: string, scenario: object = {}, more: object = {}): string {
  const hits = { executor: "constant-arrival-rate", rate: 1, duration: "10s", flow: [{ get: "/" }], ...scenario };
  return JSON.stringify({ name, target: target.url, start: { minAgents: 2 }, scenarios: { hits }, ...more }, null, 1);
}

const publish = (plan: string, headers: Record<string, string> = {}) => send("POST", "/api/v1/runs", plan, headers);

describe("publishing", () => {
  it("a valid plan gets 201 with the run, plan, start time, member count and accepting agent", async () => {
    const { status, json } = await publish(waiting("contract"));
    assert.equal(status, 201);
    assert.match(json.run, /^contract-[0-9a-f]{8}-[0-9a-z]+$/);
    assert.deepEqual(json, {
      run: json.run,
      plan: "contract",
      startsAt: null,
      members: 1,
      acceptedBy: served.agent.member,
      created: true,
      warnings: [],
    });
  });

  it("the response carries the plan's warnings, at their lines also in a long text", async () => {
    const yaml = `name: warned\ntarget: ${target.url}\nstart: { minAgents: 2 }\nscenarios:\n  a:\n    executor: constant-vus\n    vus: 1\n    duration: 3s\n    flow: [{ get: /$TOKEN }]\n`;
    for (const text of [yaml, `${yaml}# ${"-".repeat(20_000)}\n`]) {
      const { warnings } = (await publish(text)).json;
      assert.deepEqual(
        warnings.map(({ line }) => line),
        [9],
      );
      assert.match(warnings[0].message, /TOKEN/);
    }
  });

  it("the response warns of more VUs than the swarm's load threads hold", async () => {
    const scenarios = { a: { executor: "constant-vus", vus: 1_000_000, duration: "1s", flow: [{ get: "/" }] } };
    const { json } = await publish(
      JSON.stringify({ name: "many", target: target.url, start: { delay: "1h" }, scenarios }),
    );
    await send("POST", `/api/v1/runs/${json.run}/stop`);
    assert.match(json.warnings[0].message, /1,000,000 VUs at once/);
  });

  it("YAML is accepted regardless of the content type", async () => {
    const yaml = `name: yaml\ntarget: ${target.url}\nstart: { minAgents: 2 }\nscenarios:\n  a:\n    executor: constant-arrival-rate\n    rate: 1\n    duration: 1s\n    flow: [{ get: / }]\n`;
    for (const type of ["application/yaml", "application/json", "text/plain", "application/x-www-form-urlencoded"]) {
      assert.equal((await publish(yaml, { "content-type": type })).status, 201, type);
    }
  });

  for (const [executor, options] of [
    ["ramping-arrival-rate", { stages: [{ duration: "1s", target: 1 }] }],
    ["constant-vus", { vus: 1, duration: "1s" }],
    ["ramping-vus", { stages: [{ duration: "1s", target: 1 }] }],
    ["shared-iterations", { vus: 1, iterations: 1 }],
    ["per-vu-iterations", { vus: 1, iterations: 1 }],
  ] as const) {
    it(`the executor ${executor} is accepted`, async () => {
      const { status, json } = await publish(
        waiting(executor, { executor, rate: undefined, duration: undefined, ...options }),
      );
      assert.deepEqual([status, json.plan], [201, executor]);
    });
  }

  it("publishing the same plan twice returns the same run", async () => {
    const [first, second] = [await publish(waiting("twice")), await publish(waiting("twice"))];
    assert.equal(second.status, 201);
    assert.equal(second.json.run, first.json.run);
  });

  it("an idempotency key identifies one run, and any other plan with that key is rejected", async () => {
    const key = { "idempotency-key": "deploy-42" };
    const first = await publish(waiting("keyed"), key);
    assert.equal((await publish(waiting("keyed"), key)).json.run, first.json.run);
    for (const other of [waiting("keyed", { rate: 2 }), waiting("renamed")]) {
      const { status, json } = await publish(other, key);
      assert.equal(status, 422);
      assert.match(json.faults[0].message, /idempotency key was used for another plan/);
    }
  });

  const scenario = (more: object) => () => waiting("bad", more);
  const invalid: readonly [string, () => string, string, RegExp][] = [
    ["broken YAML", () => "name: [x\n", "", /./],
    ["an unknown key", scenario({ rats: 5 }), "scenarios.hits.rats", /rate/],
    ["a negative rate", scenario({ rate: -1 }), "scenarios.hits.rate", /./],
    [
      "no stages",
      scenario({ executor: "ramping-arrival-rate", rate: undefined, duration: undefined, stages: [] }),
      "scenarios.hits.stages",
      /./,
    ],
    [
      "an unknown executor",
      scenario({ executor: "constant-rate" }),
      "scenarios.hits.executor",
      /constant-arrival-rate/,
    ],
    ["a target that is not a URL", () => waiting("bad", {}, { target: "nowhere" }), "target", /http/],
    [
      "a target that is not allowed",
      () => waiting("bad", {}, { target: "http://192.0.2.1:80" }),
      "target",
      /--allow-target/,
    ],
    [
      "a CSV table that was not inlined",
      () => waiting("bad", {}, { data: { t: { csv: "t.csv" } } }),
      "data.t",
      /loadswarm run --to/,
    ],
  ];
  for (const [name, plan, path, message] of invalid) {
    it(`${name} gets 422 with the path, line, column and message of each error`, async () => {
      const { status, json } = await publish(plan());
      assert.equal(status, 422);
      assert.equal(typeof json.error, "string");
      const [diagnostic] = json.faults;
      assert.deepEqual(Object.keys(diagnostic).sort(), ["column", "line", "message", "path"]);
      assert.equal(diagnostic.path, path);
      assert.match(diagnostic.message, message);
      assert.ok(diagnostic.line >= 1 && diagnostic.column >= 1);
    });
  }

  it("a plan without line breaks gets a hint to use curl --data-binary", async () => {
    const yaml = "name: p\ntarget: http://127.0.0.1:9\nscenarios: {}\n";
    assert.match((await publish(yaml.replaceAll("\n", ""))).json.error, /--data-binary/);
    for (const text of [yaml, "{ name: p }"]) assert.equal((await publish(text)).json.error, "the plan has errors");
  });

  it("an error reports its line in the plan", async () => {
    const text = waiting("bad", { rate: -1 });
    const line = text.split("\n").findIndex((each) => each.includes('"rate"')) + 1;
    assert.equal((await publish(text)).json.faults[0].line, line);
  });

  const refused: readonly [string, () => string, number, string][] = [
    ["an empty body", () => "", 400, "USAGE"],
    ["a body of white space", () => " \n", 400, "USAGE"],
    ["a plan over 1 MiB", () => `# ${"x".repeat(MAX_PLAN_BYTES)}\n`, 413, "PLAN_TOO_LARGE"],
    ["a body far over 1 MiB", () => "x".repeat(3 * MAX_PLAN_BYTES), 413, "PLAN_TOO_LARGE"],
  ];
  for (const [name, body, status, code] of refused) {
    it(`${name} gets ${status} ${code}`, async () => {
      const result = await publish(body());
      assert.equal(result.status, status);
      assert.equal(result.json.code, code);
    });
  }

  it("an idempotency key that is too long is rejected", async () => {
    assert.equal((await publish(waiting("key"), { "idempotency-key": "x".repeat(201) })).status, 400);
  });
});

describe("runs", () => {
  it("a published run is listed, has a summary, and can be stopped", async () => {
    const { run } = (await publish(waiting("life"))).json;
    const listed = (await send("GET", "/api/v1/runs")).json.runs;
    assert.deepEqual(listed[0], {
      run,
      plan: "life",
      state: "scheduled",
      startsAt: null,
      factor: 1,
      target: target.url,
    });
    const summary = (await send("GET", `/api/v1/runs/${run}`)).json as Summary;
    assert.deepEqual([summary.schema, summary.run, summary.state], ["loadswarm.summary/1", run, "scheduled"]);
    const page = await fetch(`${served.apiUrl}/api/v1/runs/${run}/report.html`);
    assert.equal(page.headers.get("content-type"), "text/html; charset=utf-8");
    assert.match(await page.text(), /http-equiv="refresh"[^]*<h1>life <span class="badge ">scheduled/);
    assert.deepEqual((await send("POST", `/api/v1/runs/${run}/stop`)).json, {
      stopped: [run],
      unreached: [],
    });
    assert.deepEqual((await send("POST", `/api/v1/runs/${run}/stop`)).json.stopped, [], "it was stopped already");
    assert.equal((await send("GET", `/api/v1/runs/${run}`)).json.state, "stopped");
  });

  it("a run can be scaled, and an invalid factor is rejected with a hint", async () => {
    const { run } = (await publish(waiting("scaled"))).json;
    const scale = (body: string, of = run) => send("PATCH", `/api/v1/runs/${of}`, body);
    assert.deepEqual((await scale('{"factor": 2.5}')).json, { run, factor: 2.5, from: null });
    for (const body of ["", "2", "{}", '{"factor": 2, "factr": 3}', '{"factor": "2"}', "null"]) {
      const { status, json } = await scale(body);
      assert.deepEqual([status, json.code], [400, "USAGE"], body);
      assert.match(json.hint, /\{"factor": 2\}/);
    }
    for (const factor of [-1, 1001])
      assert.match((await scale(JSON.stringify({ factor }))).json.hint, /from 0 to 1000/);
    assert.equal((await scale('{"factor": 1}', "nope")).status, 404);
    await send("POST", `/api/v1/runs/${run}/stop`);
    assert.match((await scale('{"factor": 1}')).json.error, /has ended/);
  });

  it("all runs can be stopped with one request", async () => {
    const runs = [(await publish(waiting("all-1"))).json.run, (await publish(waiting("all-2"))).json.run];
    const { stopped } = (await send("POST", "/api/v1/stop")).json;
    for (const run of runs) assert.ok(stopped.includes(run));
    assert.deepEqual((await send("POST", "/api/v1/stop")).json.stopped, []);
    assert.equal((await send("POST", "/api/v1/stop", '{"graceful": "yes"}')).status, 400);
  });

  for (const [method, path] of [
    ["GET", "/api/v1/runs/nope"],
    ["POST", "/api/v1/runs/nope/stop"],
  ] as const) {
    it(`${method} ${path} gets 404 with a list of the known runs`, async () => {
      const { run } = (await publish(waiting("known"))).json;
      const { status, json } = await send(method, path);
      assert.equal(status, 404);
      assert.deepEqual([json.code, json.error], ["RUN_UNKNOWN", 'there is no run called "nope"']);
      assert.ok(json.hint.includes(run), json.hint);
    });
  }

  it("a running run reaches the target, and its states are streamed as events in order", async () => {
    const abort = new AbortController();
    const response = await fetch(`${served.apiUrl}/api/v1/events`, { signal: abort.signal });
    assert.equal(response.headers.get("content-type"), "text/event-stream");
    const published = await publish(waiting("told", { rate: 20, duration: "1s" }, { start: { minAgents: 1 } }));
    assert.ok(Math.abs(Date.parse(published.json.startsAt) - Date.now()) < 60_000);
    const states: string[] = [];
    let buffer = "";
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
      buffer += chunk;
      const events = buffer.split("\n\n");
      buffer = events.pop()!;
      for (const text of events) {
        const data = /^event: run\ndata: (.*)$/.exec(text)?.[1];
        const event = data === undefined ? null : JSON.parse(data);
        if (event?.run === published.json.run) states.push(event.state);
      }
      if (states.includes("finished")) break;
    }
    abort.abort();
    assert.deepEqual(states, ["scheduled", "running", "finished"]);
    assert.ok(target.seen.length > 0);
  });
});

describe("other routes", () => {
  it("/api/v1/members returns this agent's id, the view and each member's share", async () => {
    const { json } = await send("GET", "/api/v1/members");
    const self = served.agent.member;
    const one = { id: self, name: "one", zone: "", state: "alive", weight: 1, share: 1, api: served.apiUrl };
    assert.deepEqual(json, {
      self,
      quorum: true,
      otherSwarmRuns: 0,
      slowedBy: 1,
      timeZone: timeZoneOf(process.env),
      unreadableRuns: [],
      view: { members: 1 },
      members: [{ ...one, protocolLevel: 10, outdated: false }],
    });
  });

  it("/api/v1/swarm returns the swarm's name and whether permits are required", async () => {
    assert.deepEqual((await send("GET", "/api/v1/swarm")).json, { swarm: "local", asksOperators: false });
  });

  it("the health probes respond", async () => {
    assert.deepEqual((await send("GET", "/livez")).json, { ok: true });
    for (const path of ["/readyz", "/healthz"]) {
      assert.deepEqual((await send("GET", path)).json, { ok: true, member: served.agent.member });
    }
  });

  it("/ returns text by default, and HTML with a link to each run for a browser", async () => {
    assert.match((await send("GET", "/")).text, /swarm of 1: one/);
    const { run } = (await publish(waiting("seen"))).json;
    const page = await (await fetch(`${served.apiUrl}/`, { headers: { accept: "text/html,*/*" } })).text();
    assert.match(
      page,
      /a swarm of 1, as one sees it[^]*<td>one<\/td>\n<td>-<\/td>\n<td>alive<\/td>\n<td>100.00%<\/td>/,
    );
    assert.ok(
      page.includes(`<a href="/api/v1/runs/${run}/report.html">${run}</a></td>\n<td>seen</td>\n<td>scheduled</td>`),
    );
  });

  it("/metrics returns OpenMetrics for the agent, its swarm and its process", async () => {
    const { type, text } = await send("GET", "/metrics");
    assert.match(type, /^application\/openmetrics-text; version=1\.0\.0/);
    assert.match(text, /^loadswarm_swarm_members\{state="alive"\} 1$/m);
    assert.match(text, /^loadswarm_swarm_share_ratio 1$/m);
    assert.match(text, /^loadswarm_unmet_rate 0$/m);
    assert.match(text, /^process_resident_memory_bytes \d{7,}$/m);
    assert.match(text, /^loadswarm_event_loop_delay_seconds_count \d+$/m);
    const series = text.split("\n").filter((line) => /^(process|nodejs)_/.test(line));
    assert.ok(series.length <= 10, `${series.length} series of the process`);
  });

  for (const [method, path] of [
    ["GET", "/nothing"],
    ["DELETE", "/api/v1/runs"],
    ["POST", "/livez"],
  ] as const) {
    it(`${method} ${path} gets 404 with a pointer to the OpenAPI document`, async () => {
      const { status, json } = await send(method, path);
      assert.equal(status, 404);
      assert.equal(json.error, `there is no route ${method} ${path}; see /api/v1/openapi.json`);
    });
  }
});

describe("POST /tests", () => {
  const tests = (body: string) => send("POST", "/tests", body);

  it("returns 202 with a test id that works as a run id", async () => {
    const { status, json } = await tests('{"hits_per_sec": 5, "duration_sec": 1, "workers": 2}');
    assert.equal(status, 202);
    assert.deepEqual(json.parameters, { hits_per_sec: 5, duration_sec: 1, workers: 2 });
    assert.equal(json.message, "5 hits per second for 1 s");
    assert.equal((await send("POST", `/api/v1/runs/${json.test_id}/stop`)).status, 200);
  });

  it("starts a separate run for each request, even in the same millisecond", async (t) => {
    t.mock.method(Date.prototype, "toISOString", () => "2030-01-01T00:00:00.000Z");
    const ids = [];
    for (let i = 0; i < 2; i++) ids.push((await tests('{"hits_per_sec": 1}')).json.test_id);
    assert.notEqual(ids[0], ids[1]);
    await send("POST", "/api/v1/stop");
  });

  it("starts one run for an idempotency key, and refuses the key with other parameters", async () => {
    const keyed = (body: string, key: string) => send("POST", "/tests", body, { "idempotency-key": key });
    const first = await keyed('{"hits_per_sec": 1}', "hits-1");
    await send("POST", "/api/v1/stop");
    const again = await keyed('{"hits_per_sec": 1}', "hits-1");
    assert.deepEqual([again.status, again.json.test_id], [202, first.json.test_id]);
    assert.equal((await keyed('{"hits_per_sec": 2}', "hits-1")).status, 422);
    assert.notEqual((await keyed('{"hits_per_sec": 1}', "hits-2")).json.test_id, first.json.test_id);
    await send("POST", "/api/v1/stop");
  });

  const bad: readonly [string, string, number, RegExp][] = [
    ["an empty body", "", 400, /not JSON/],
    ["a body that is not JSON", "hits=5", 400, /not JSON/],
    ["null", "null", 400, /unknown parameter/],
    ["a list", "[5]", 400, /unknown parameter "0"/],
    ["an unknown parameter", '{"hits": 5}', 400, /unknown parameter "hits"/],
    ["an inherited property name", '{"toString": 5}', 400, /unknown parameter "toString"/],
    ["zero hits", '{"hits_per_sec": 0}', 400, /hits_per_sec must be a number above 0/],
    ["a string instead of a number", '{"duration_sec": "10"}', 400, /duration_sec must be a number above 0/],
    ["a fractional number of workers", '{"workers": 0.5}', 400, /workers must be a whole number/],
    ["an excessive rate", '{"hits_per_sec": 1e300}', 422, /parameters have errors/],
  ];
  for (const [name, body, status, error] of bad) {
    it(`returns ${status} for ${name}`, async () => {
      const result = await tests(body);
      assert.equal(result.status, status);
      assert.match(result.json.error, error);
    });
  }

  it("returns 400 and names the missing option if the agent has no target", async () => {
    const other = await startAgent(configOf());
    try {
      const response = await fetch(`${other.apiUrl}/tests`, { method: "POST", body: "{}" });
      assert.equal(response.status, 400);
      assert.match(((await response.json()) as { hint: string }).hint, /--target-url/);
    } finally {
      await other.leave();
    }
  });

  it("returns 422 if the target contains credentials, as a plan would", async () => {
    const other = await startAgent(configOf({ targetUrl: "http://user:pw@127.0.0.1:9/hit" }));
    try {
      const response = await fetch(`${other.apiUrl}/tests`, { method: "POST", body: "{}" });
      assert.equal(response.status, 422);
      assert.match(await response.text(), /"target".*must not contain credentials/);
    } finally {
      await other.leave();
    }
  });
});
