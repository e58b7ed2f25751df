// Tests what a session does for any caller: several calls at once, the target check, the gate and the state of a VU.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_INPUTS } from "../../../node/engine/resources.ts";
import { NO_EVALUATION } from "../../../node/engine/session/evaluation.ts";
import { StepFailures } from "../../../node/engine/session/failures.ts";
import { reservedTags } from "../../../node/engine/session/keys.ts";
import { Operation } from "../../../node/engine/session/operation.ts";
import { Session } from "../../../node/engine/session/session.ts";
import { runAlone } from "../../../node/engine/threads/precompile/run-alone.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import { Protocols } from "../../../node/protocols/protocols.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { compileFlows } from "../../../node/tools/flow/runtime/flow.ts";
import { FlowRunner } from "../../../node/tools/flow/runtime/runner.ts";
import { holdClock } from "../../support/held-clock.ts";
import { gateOf, planOf, rate, scenario, startTarget, step } from "../support.ts";
import { contextOf, exchangeOf, failuresOf, FakeProtocols, rowsOf } from "./support.ts";

const ORIGIN = "http://127.0.0.1:1";
const GET = { method: "GET", origin: ORIGIN, path: "/", headers: [], body: null, timeoutMs: 5000, keepBody: false };
const guard = new TargetGuard({ loopbackOnly: true });
const planWith = (origin, flow, more) => planOf(origin, scenario(rate(1, 1, 1000), flow, more));

function operationOf(context, driver) {
  const failures = new StepFailures(context.arena.series, "s", "/", NO_EVALUATION);
  const base = { name: "/", protocol: "http", driver, evaluation: NO_EVALUATION, context, failures };
  return new Operation(base, reservedTags({ scenario: "test", name: "/", protocol: "http", method: "GET" }));
}

/** Begins an iteration in a session, and returns a function that sends a request without any flow. */
function begin(origin, protocols, gate) {
  const plan = planWith(origin, [step("/")]);
  const context = contextOf(plan, protocols, gate);
  const operation = operationOf(context, protocols.load("http", plan.scenarios[0]));
  const session = new Session(context, 0);
  session.begin(null, monotonicMs());
  const send = (changes) =>
    new Promise((resolve) => {
      const caller = { onDone: () => resolve("done"), onCutShort: () => resolve("cut short") };
      session.send(operation, { ...GET, origin, ...changes }, caller, monotonicMs());
    });
  return { session, send, context };
}

test("a session has several calls in flight at once, and sends none outside the plan's targets", async (t) => {
  const held = [];
  // The target responds only once it has all three requests.
  await using target = await startTarget((_, response) => held.push(response) === 3 && held.map((one) => one.end()));
  await using other = await startTarget();
  const protocols = new Protocols(guard);
  t.after(() => protocols.close());
  const { send, context } = begin(target.url, protocols);
  await Promise.all([send({ path: "/a" }), send({ origin: other.url }), send({ path: "/b" }), send({ path: "/c" })]);
  assert.deepEqual([target.seen.toSorted(), other.seen], [["/a", "/b", "/c"], []]);
  assert.equal(rowsOf(context.memory, "http_reqs").find(({ status }) => status === "200").count, 3);
  const [{ kind, reason, count }] = failuresOf(context.memory);
  assert.deepEqual([kind, reason, count], ["blocked", `not sent: ${other.url} is not a target of the plan`, 1]);
  assert.equal(protocols.counts.requests, 0);
});

test("an interruption aborts every call in flight, and those at the gate are never sent", () => {
  let isOpen = true;
  const gate = gateOf(() => isOpen);
  const protocols = new FakeProtocols({});
  const { session, send, context } = begin(ORIGIN, protocols, gate);
  for (const path of ["/a", "/b"]) void send({ path });
  isOpen = false;
  void send({ path: "/held" });
  assert.deepEqual([protocols.counts.requests, gate.waiting], [2, 1]);
  session.interrupt();
  // A driver that reports an aborted call anyway is ignored.
  protocols.sinks[0].onSettled(exchangeOf({}));
  assert.deepEqual([protocols.counts.requests, gate.waiting, protocols.requests.length], [0, 0, 2]);
  assert.deepEqual(
    rowsOf(context.memory, "http_reqs").map(({ count, unanswered }) => [count, unanswered]),
    [[0, 2]],
  );
});

test("a request that the target never read cuts the iteration short, along with its other calls", async () => {
  const protocols = new FakeProtocols({ "/unread": { error: "idle_close" } });
  const { send, context } = begin(ORIGIN, protocols);
  void send({ path: "/open" });
  assert.equal(await send({ path: "/unread" }), "cut short");
  assert.equal(protocols.counts.requests, 0);
  assert.equal(rowsOf(context.memory, "http_reqs")[0].unanswered, 2);
  assert.equal(context.arena.totals().scenarios[0].interrupted, 1);
});

test("a driver can record series of its own after its request has ended", async () => {
  const protocols = new FakeProtocols({ "/": {} });
  const { send, context } = begin(ORIGIN, protocols);
  await send({});
  const { series } = protocols.sinks[0];
  series.add("pushed", 2);
  series.add("pushed", 3);
  series.observe("lag", -4);
  const tags = { scenario: "test", name: "/", protocol: "http", method: "GET" };
  assert.deepEqual(rowsOf(context.memory, "pushed"), [{ ...tags, type: "counter", sum: 5 }]);
  assert.equal(rowsOf(context.memory, "lag")[0].sketch.min, -4);
});

test("a VU keeps its session between iterations, and starts afresh once it has been released", () => {
  const plan = planWith(ORIGIN, [step("/")]);
  const protocols = new FakeProtocols({ "/": {} });
  const runner = new FlowRunner(compileFlows(plan)[0], contextOf(plan, protocols));
  const sinkOf = (vu) => {
    runner.iterationOf(0, vu, 0, () => {}).begin(null, monotonicMs());
    return protocols.sinks.at(-1);
  };
  const [first, other] = [sinkOf(1), sinkOf(2)];
  const high = sinkOf(1_000_000);
  assert.deepEqual([first.vu, other.vu, sinkOf(1) === first], [1, 2, true]);
  assert.equal(sinkOf(1_000_000), high);
  runner.release([1, 1_000_000], true);
  assert.notEqual(sinkOf(1_000_000), high);
  assert.deepEqual([sinkOf(1) === first, sinkOf(2) === other], [false, true]);
  assert.deepEqual(protocols.forgotten, [["r/0", [1, 1_000_000]]]);
});

test("an observer sees each request with its cookies, and each response, check, capture and pause", async () => {
  const cookies = [];
  await using target = await startTarget((request, response) => {
    cookies.push(request.headers.cookie);
    response.setHeader("set-cookie", "sid=abc").end('{"id":7}');
  });
  const flow = [
    step("/login", {
      checks: [{ name: "id is 8", kind: "json", path: "$.id", equals: 8 }],
      captures: ["id", "none"].map((variable) => ({ variable, source: { kind: "json", path: `$.${variable}` } })),
    }),
    { kind: "think", minMs: 60_000, maxMs: 60_000 },
    step("/cart", { method: "POST", body: "id={{ id }}" }),
    step("/{{ none }}"),
  ];
  const events = [];
  const observer = {
    onRequest: (_, { method, path, headers, body }) => events.push([method, path, headers, body]),
    onResponse: ({ name }, exchange) => events.push([name, exchange.header("set-cookie"), String(exchange.body)]),
    onUnsent: (_, kind, reason) => events.push([kind, reason]),
    onCheck: (...all) => events.push(all),
    onCapture: (...all) => events.push(all.slice(0, 3)),
    onThink: (durationMs) => events.push(durationMs),
  };
  const plan = planWith(target.url, flow, { http: { cookies: true } });
  await runAlone(plan, 0, { guard, observer, skipsThinking: true, iterations: 2 });
  const iteration = [
    ["GET", "/login", [], null],
    ["/login", "sid=abc", '{"id":7}'],
    ["id is 8", false, "7"],
    ["id", "7", null],
    ["none", null, null],
    60_000,
    ["POST", "/cart", ["cookie", "sid=abc"], "id=7"],
    ["/cart", "sid=abc", '{"id":7}'],
    ["capture", "not sent: {{ none }} has no value"],
  ];
  assert.deepEqual(events, [...iteration, ...iteration]);
  assert.deepEqual(cookies, [undefined, "sid=abc", undefined, "sid=abc"]);
});

test("an operation can have an unread request sent once more, or fail it, and its iteration then goes on", async () => {
  for (const [ifUnread, sent] of [
    ["resend", 2],
    ["fail", 1],
  ]) {
    const protocols = new FakeProtocols({ "/": { error: "idle_close" } });
    const plan = planWith(ORIGIN, [step("/")]);
    const context = contextOf(plan, protocols);
    const session = new Session(context, 0);
    session.begin(null, monotonicMs());
    const operation = Object.assign(operationOf(context, protocols), { ifUnread });
    await new Promise((onDone) => session.send(operation, GET, { onDone }, monotonicMs()));
    const rows = rowsOf(context.memory, "http_reqs");
    const total = (field) => rows.reduce((sum, row) => sum + row[field], 0);
    assert.deepEqual([protocols.requests.length, total("count"), total("unanswered")], [sent, 1, sent - 1]);
    assert.equal(context.arena.totals().scenarios[0].interrupted, 0);
  }
});

test("a flow's failures show none of the agent's secrets", () => {
  const protocols = new FakeProtocols({ "/": { status: 500, text: "the word is sesame-42" } });
  const plan = planWith(ORIGIN, [step("/")]);
  const context = { ...contextOf(plan, protocols), resources: { ...NO_INPUTS, secrets: { word: "sesame-42" } } };
  new FlowRunner(compileFlows(plan)[0], context).iterationOf(0, 0, 0, () => {}).begin(null, monotonicMs());
  assert.equal(failuresOf(context.memory)[0].sample, "the word is ***");
});

test("an interrupted request counts as a timeout only if it has waited far longer than the answered ones", () => {
  const outcomeOf = (answeredMs, waitedMs, call = {}) => {
    const protocols = new FakeProtocols({ "/answers": () => ({ tookMs: answeredMs }) });
    const plan = planWith(ORIGIN, [step("/")]);
    const context = contextOf(plan, protocols);
    const [operation, session] = [operationOf(context, protocols), new Session(context, 0)];
    session.begin(null, monotonicMs());
    if (answeredMs !== null) session.send(operation, { ...GET, path: "/answers" }, { onDone() {} }, monotonicMs());
    using clock = holdClock();
    protocols.send = () => ({ abort: () => exchangeOf({}), ...call });
    session.send(operation, GET, { onDone() {} }, monotonicMs());
    clock.advance(waitedMs);
    session.interrupt();
    const row = rowsOf(context.memory, "http_reqs").find(({ status }) => status === "0");
    if (row.unanswered === 1) return "in flight";
    assert.ok(row.duration.min >= waitedMs && row.expected_response === "false");
    return failuresOf(context.memory)[0].kind;
  };
  assert.equal(outcomeOf(10, 3000), "timeout");
  assert.equal(outcomeOf(10, 100), "in flight");
  assert.equal(outcomeOf(2000, 3000), "in flight");
  assert.equal(outcomeOf(2000, 11_000), "timeout");
  assert.equal(outcomeOf(null, 3000), "in flight");
  assert.equal(outcomeOf(null, 6000), "timeout");
  assert.equal(outcomeOf(10, 60_000, { waitingSinceMs: null }), "in flight");
});

/** Begins an iteration at 1000 ms that was due at 900 ms. */
function beginLate(responses, gate) {
  const protocols = new FakeProtocols(responses);
  const context = contextOf(planWith(ORIGIN, [step("/")]), protocols, gate);
  const operation = Object.assign(operationOf(context, protocols), { ifUnread: "resend" });
  const session = new Session(context, 0);
  session.begin(900, 1000);
  const send = (nowMs = 1000) => session.send(operation, GET, { onDone() {} }, nowMs);
  return { session, protocols, send, row: () => rowsOf(context.memory, "http_reqs")[0] };
}

test("only the first request, at the very start of its iteration, relies on the executor's check of the lease", () => {
  for (const [times, response, sent] of [
    [[1001], {}, 0],
    [[1000, 1000], {}, 1],
    [[1000], { error: "idle_close" }, 1],
  ]) {
    const gate = gateOf(() => false);
    const { protocols, send } = beginLate({ "/": response }, gate);
    for (const nowMs of times) send(nowMs);
    assert.deepEqual([protocols.requests.length, gate.waiting], [sent, 1]);
  }
});

test("latency counts from the intended start only for a request that nothing in its iteration precedes", () => {
  const latencyAfter = (act, error) => {
    const iteration = beginLate({ "/": { startMs: 1000, endMs: 1010, error } });
    act(iteration);
    iteration.send();
    return iteration.row().latency.min;
  };
  assert.deepEqual([latencyAfter(() => {}), latencyAfter(() => {}, "timeout")], [110, 110]);
  for (const act of [({ send }) => send(), ({ session }) => session.think(1), ({ session }) => session.noteWait()])
    assert.equal(latencyAfter(act), 10);
});

test("a request that a stop interrupts fails nothing, however long it has waited", () => {
  using clock = holdClock();
  const { session, send, row } = beginLate({}, Object.assign(gateOf(), { isStopped: true }));
  send();
  clock.advance(60_000);
  session.interrupt();
  assert.deepEqual([row().count, row().unanswered], [0, 1]);
});
