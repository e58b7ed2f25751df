// Tests a single iteration against a fake driver that responds synchronously.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ERROR_KINDS, type ErrorKind, type Totals } from "../../../../node/metrics/results.ts";
import { requestsOf } from "../../../../node/plan/requests.ts";
import type { Capture, Check, Step } from "../../../../node/plan/types.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { compileFlows } from "../../../../node/tools/flow/runtime/flow.ts";
import { FlowRunner } from "../../../../node/tools/flow/runtime/runner.ts";
import { contextOf, exchangeOf, FakeProtocols, seriesOf } from "../../../engine/session/support.ts";
import { gateOf, planOf, rate, scenario, step } from "../../../engine/support.ts";
import { toPositional } from "../../../support/positional.ts";

interface FakeResponse {
  readonly status?: number;
  readonly error?: ErrorKind;
  readonly text?: string;
  readonly tookMs?: number;
}

/** Starts one iteration of a flow. In the open model it starts 5 ms after it was due. */
function iterate(flow: readonly Step[], responses: Record<string, FakeResponse>, open = true, gate = gateOf()) {
  const plan = planOf("http://127.0.0.1:1", scenario(rate(1, 1, 1_000), flow));
  const driver = new FakeProtocols(responses);
  const { counts } = driver;
  const context = contextOf(plan, driver, gate);
  let ends = 0;
  const iteration = new FlowRunner(compileFlows(plan)[0]!, context).iterationOf(3, 1, 3, () => ends++);
  iteration.begin(open ? monotonicMs() - 5 : null, monotonicMs());
  return () => {
    assert.ok(ends <= 1, "ended twice");
    if (ends === 1) assert.equal(counts.requests, 0, "requests in flight after the end");
    const inFlight = counts.requests;
    return {
      inFlight,
      totals: { ...context.arena.totals(), ...toPositional(requestsOf(plan), seriesOf(context.memory)) },
      sink: driver.sinks.at(-1),
      paths: driver.requests.map(({ path }) => path),
      iteration,
      ended: ends === 1,
    };
  };
}

const capture = (variable: string, path: string): Capture => ({ variable, source: { kind: "json", path } });
const errorsOf = ({ errors }: Totals) => Object.fromEntries(ERROR_KINDS.map((kind, i) => [kind, errors[i]]));

test("a value captured from one response is used in the next request", () => {
  const flow = [step("/list", { captures: [capture("id", "$.id")] }), step("/{{ id }}?k={{ iterationInTest }}")];
  const { paths, totals, ended } = iterate(flow, { "/list": { text: '{"id":42}' }, "/42?k=3": {} })();
  assert.deepEqual(paths, ["/list", "/42?k=3"]);
  assert.ok(ended);
  assert.equal(totals.scenarios[0]!.completed, 1);
});

test("a failed request does not end the iteration", () => {
  const responses: Record<string, FakeResponse> = { "/a": { status: 500 }, "/b": { error: "reset" }, "/c": {} };
  const { paths, totals } = iterate([step("/a"), step("/b"), step("/c")], responses)();
  assert.deepEqual(paths, ["/a", "/b", "/c"]);
  assert.deepEqual(
    totals.steps.map(({ failed }) => failed),
    [1, 1, 0],
  );
  assert.equal(totals.scenarios[0]!.completed, 1);
  assert.equal(errorsOf(totals)["reset"], 1);
});

for (const [where, next] of Object.entries({
  URL: step("/{{ id }}"),
  header: step("/next", { headers: { authorization: "{{ id }}" } }),
  body: step("/next", { method: "POST", body: "{{ id }}" }),
})) {
  test(`an iteration ends with a failed request if the ${where} needs a capture that failed`, () => {
    const checks: Check[] = [{ name: "s", kind: "status", anyOf: [200] }];
    const flow = [step("/list", { captures: [capture("id", "$.id")] }), { ...next, checks }, step("/last")];
    const { paths, totals, ended } = iterate(flow, { "/list": { text: "{}" } })();
    assert.deepEqual(paths, ["/list"]);
    assert.ok(ended);
    assert.equal(totals.scenarios[0]!.completed, 1);
    assert.equal(errorsOf(totals)["capture"], 1);
    assert.deepEqual(
      totals.steps.map(({ requests, failed }) => [requests, failed]),
      [
        [1, 0],
        [1, 1],
        [0, 0],
      ],
    );
    assert.deepEqual(totals.checks, [{ passed: 0, failed: 1 }]);
  });
}

test("a failed capture clears the value that was captured earlier", () => {
  const captures = [capture("id", "$.id")];
  const flow = [step("/one", { captures }), step("/two", { captures }), step("/{{ id }}")];
  const { paths } = iterate(flow, { "/one": { text: '{"id":1}' }, "/two": { text: "{}" } })();
  assert.deepEqual(paths, ["/one", "/two"]);
});

const FAILED: readonly (readonly [string, Check[], FakeResponse, boolean])[] = [
  ["200 without a status check", [], { status: 200 }, false],
  ["302 without a status check", [], { status: 302 }, true],
  ["304 without a status check", [], { status: 304 }, false],
  ["an expected 302", [{ name: "s", kind: "status", anyOf: [302] }], { status: 302 }, false],
  ["404 without a status check", [], { status: 404 }, true],
  ["an expected 404", [{ name: "s", kind: "status", anyOf: [404] }], { status: 404 }, false],
  ["an unexpected 200", [{ name: "s", kind: "status", anyOf: [404] }], { status: 200 }, true],
  ["a failed body check", [{ name: "b", kind: "body", contains: "x" }], { text: "y" }, false],
  ["a timeout", [], { error: "timeout" }, true],
];

for (const [what, checks, response, failed] of FAILED) {
  test(`${what} ${failed ? "counts" : "does not count"} as a failed request`, () => {
    const { totals } = iterate([step("/a", { checks })], { "/a": response })();
    assert.equal(totals.steps[0]!.failed, failed ? 1 : 0);
    assert.equal(totals.steps[0]!.requests, 1);
  });
}

test("latency is measured from the intended start only for the first step in the open model", () => {
  const responses = { "/a": { tookMs: 10 }, "/b": { tookMs: 20 } };
  const open = iterate([step("/a"), step("/b")], responses)().totals;
  assert.ok(open.steps[0]!.latency.sum >= 15);
  assert.ok(Math.abs(open.steps[0]!.duration.sum - 10) < 1e-6);
  assert.ok(Math.abs(open.steps[1]!.latency.sum - 20) < 1e-6);
  assert.ok(open.scenarios[0]!.pacing.sum >= 5);
  const closed = iterate([step("/a"), step("/b")], responses, false)().totals;
  assert.ok(Math.abs(closed.steps[0]!.latency.sum - 10) < 1e-6);
  assert.deepEqual(closed.scenarios[0]!.pacing.count, [], "the closed model has no pacing error");
});

test("a timeout records a duration, but a refused connection does not", () => {
  const durations = (error: ErrorKind) => {
    const { totals } = iterate([step("/a")], { "/a": { error, tookMs: 500 } })();
    return totals.steps[0]!.duration.sum;
  };
  assert.equal(durations("refused"), 0);
  assert.ok(Math.abs(durations("timeout") - 500) < 1e-6);
});

test("a request is in flight until its response arrives or the iteration is interrupted", () => {
  const outcome = iterate([step("/answered"), step("/open")], { "/answered": {} });
  assert.deepEqual([outcome().paths, outcome().inFlight], [["/answered", "/open"], 1]);
  outcome().iteration.interrupt();
  assert.equal(outcome().inFlight, 0);
});

test("an interrupted iteration counts its in-flight request once as unanswered, not as failed or successful", () => {
  const outcome = iterate([step("/a"), step("/open"), step("/never")], { "/a": {} });
  assert.equal(outcome().ended, false);
  outcome().iteration.interrupt();
  outcome().iteration.interrupt();
  const { totals, ended, paths } = outcome();
  assert.ok(ended);
  assert.deepEqual(paths, ["/a", "/open"]);
  const { started, completed, interrupted } = totals.scenarios[0]!;
  assert.deepEqual([started, completed, interrupted], [1, 0, 1]);
  const { requests, failed, unanswered, bytesSent } = totals.steps[1]!;
  assert.deepEqual([requests, failed, unanswered, bytesSent], [0, 0, 1, 50]);
  assert.equal(totals.steps[1]!.duration.sum, 0);
});

test("a think step delays the next step, and an interruption cancels it", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const think = { kind: "think" as const, minMs: 1_000, maxMs: 1_000 };
  const outcome = iterate([step("/a"), think, step("/b"), think], { "/a": {}, "/b": {} });
  t.mock.timers.tick(999);
  await nextTurn();
  assert.deepEqual(outcome().paths, ["/a"]);
  t.mock.timers.tick(1);
  await nextTurn();
  assert.deepEqual(outcome().paths, ["/a", "/b"]);
  outcome().iteration.interrupt();
  t.mock.timers.tick(5_000);
  await nextTurn();
  assert.equal(outcome().totals.scenarios[0]!.completed, 0);
  assert.equal(outcome().totals.scenarios[0]!.interrupted, 1);
});

for (const [where, before] of [
  ["after a response", [step("/a")]],
  ["after a think step", [{ kind: "think" as const, minMs: 1_000, maxMs: 1_000 }]],
] as const) {
  test(`the next request ${where} waits while the gate is closed, and is then sent once`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    // The executor checks the gate before it starts an iteration, so the first step does not check it again.
    let open = false;
    const gate = gateOf(() => open);
    const begun = iterate([...before, step("/b"), step("/c")], { "/a": {}, "/b": {}, "/c": {} }, true, gate);
    t.mock.timers.tick(1_000);
    await nextTurn();
    const first = before[0]!.kind === "request" ? ["/a"] : [];
    assert.deepEqual(begun().paths, first);
    assert.deepEqual([gate.waiting, gate.wakes], [1, 1]);
    open = true;
    gate.release(9);
    await nextTurn();
    assert.deepEqual(begun().paths, [...first, "/b", "/c"]);
    assert.ok(begun().ended);
    assert.equal(gate.waiting, 0);
  });
}

test("an iteration that is interrupted at the gate leaves the gate and sends nothing more", () => {
  const gate = gateOf(() => false);
  const outcome = iterate([step("/a"), step("/b")], { "/a": {}, "/b": {} }, true, gate);
  assert.equal(gate.waiting, 1);
  outcome().iteration.interrupt();
  assert.equal(gate.waiting, 0);
  const { totals, paths, ended } = outcome();
  assert.ok(ended);
  assert.deepEqual(paths, ["/a"]);
  const { started, completed, interrupted } = totals.scenarios[0]!;
  assert.deepEqual([started, completed, interrupted], [1, 0, 1]);
});

test("a request that the driver defers waits at the gate, is sent again and is counted once", async () => {
  let open = true;
  const gate = gateOf(() => open);
  const outcome = iterate([step("/open"), step("/b")], { "/b": {} }, true, gate);
  open = false;
  assert.equal(outcome().sink.mayBegin(), false);
  outcome().sink.onDeferred();
  assert.equal(gate.waiting, 1);
  assert.equal(outcome().totals.steps[0]!.requests, 0);
  open = true;
  gate.release(9);
  assert.deepEqual(outcome().paths, ["/open", "/open"]);
  outcome().sink.onSettled(exchangeOf({}));
  await nextTurn();
  assert.deepEqual(outcome().paths, ["/open", "/open", "/b"]);
  assert.deepEqual(
    outcome().totals.steps.map(({ requests }) => requests),
    [1, 1],
  );
  assert.ok(outcome().ended);
});

test("an iteration that is interrupted between a response and its next request sends nothing more", async () => {
  const outcome = iterate([step("/open"), step("/b")], { "/b": {} });
  outcome().sink.onSettled(exchangeOf({}));
  outcome().iteration.interrupt();
  await nextTurn();
  const { totals, paths } = outcome();
  assert.deepEqual(paths, ["/open"]);
  const { started, completed, interrupted } = totals.scenarios[0]!;
  assert.deepEqual([started, completed, interrupted], [1, 0, 1]);
});

test("a request outside the plan's targets is blocked and fails its checks, and the flow continues", () => {
  const checks: Check[] = [{ name: "s", kind: "status", anyOf: [200] }];
  const { totals, paths } = iterate([step("http://10.0.0.1/x", { checks }), step("/b")], { "/b": {} })();
  assert.deepEqual(paths, ["/b"]);
  assert.equal(errorsOf(totals)["blocked"], 1);
  assert.deepEqual(totals.checks, [{ passed: 0, failed: 1 }]);
  assert.equal(totals.steps[0]!.failed, 1);
});

test("a request with a line break in a header is not sent and counts as failed, and the flow continues", () => {
  const checks: Check[] = [{ name: "s", kind: "status", anyOf: [200] }];
  const headers = { "x-id": "{{ id }}" };
  const flow = [step("/list", { captures: [capture("id", "$.id")] }), step("/a", { headers, checks }), step("/b")];
  const responses = { "/list": { text: JSON.stringify({ id: "1\r\nx-admin: 1" }) }, "/b": {} };
  const { totals, paths, ended } = iterate(flow, responses)();
  assert.deepEqual(paths, ["/list", "/b"]);
  assert.ok(ended);
  assert.equal(errorsOf(totals)["other"], 1);
  assert.deepEqual([totals.steps[1]!.requests, totals.steps[1]!.failed, totals.steps[1]!.bytesSent], [1, 1, 0]);
  assert.deepEqual(totals.checks, [{ passed: 0, failed: 1 }]);
});

test("a request that the target never read, because it closed an idle connection, is unanswered and not a failure", () => {
  const checks: Check[] = [{ name: "s", kind: "status", anyOf: [200] }];
  const flow = [step("/a", { checks, captures: [capture("id", "$.id")] }), step("/b")];
  const { totals, paths, ended } = iterate(flow, { "/a": { error: "idle_close" }, "/b": {} })();
  const { requests, failed, unanswered, failedCaptures } = totals.steps[0]!;
  const { started, completed, interrupted } = totals.scenarios[0]!;
  assert.deepEqual([paths, ended, errorsOf(totals)["idle_close"]], [["/a"], true, 1]);
  assert.deepEqual([requests, failed, unanswered, failedCaptures], [0, 0, 1, undefined]);
  assert.deepEqual([started, completed, interrupted], [1, 0, 1]);
  assert.deepEqual(totals.checks, [{ passed: 0, failed: 0 }]);
});

test("a request after an opening think step is not measured from the iteration's intended start", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const outcome = iterate([{ kind: "think", minMs: 1, maxMs: 1 }, step("/a")], { "/a": { tookMs: 10 } });
  t.mock.timers.tick(1);
  await nextTurn();
  assert.ok(Math.abs(outcome().totals.steps[0].latency.sum - 10) < 1e-6);
});

for (const [how, url, sent] of [
  ["are answered at once", "/a", 5000],
  ["are never sent", "http://127.0.0.1:2/", 0],
]) {
  test(`a flow of 5,000 steps that ${how} does not overflow the stack`, () => {
    const flow = Array.from({ length: 5000 }, (_, i) => step(url, { name: `step ${i}` }));
    const { paths, totals, ended } = iterate(flow, { "/a": {} })();
    assert.deepEqual([paths.length, ended, totals.scenarios[0].completed], [sent, true, 1]);
    assert.ok(totals.steps.every(({ requests }) => requests === 1));
  });
}
