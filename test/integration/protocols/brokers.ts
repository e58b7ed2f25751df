// Has what the cases of NATS, AMQP, Kafka and Redis share. Each case starts its broker only once, because that is slow.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { runCli } from "../../cli/fake-io.ts";
import { startTarget } from "../../load/support.ts";
import { type BrokerProcess, LOGIN } from "../../support/servers/broker-process.ts";

export const WRONG_LOGIN = { ...LOGIN, password: "wrong" };
export const LOGIN_FLAGS = ["--username", LOGIN.username, "--password", LOGIN.password];

export function skipIf(missing: string | null) {
  return { skip: process.env.CI === undefined && missing !== null ? missing : false };
}

/** Runs a plan, or the arguments of a one-liner, on an agent of its own, and returns the summary. */
export async function runAlone(broker: BrokerProcess, plan: object | string[]) {
  const source = Array.isArray(plan)
    ? plan
    : [broker.write(`${randomUUID()}.json`, JSON.stringify({ name: "broker", ...plan }))];
  const { out, err } = await runCli(["run", ...source, "--workers", "1", "--json", "-"]);
  assert.notEqual(out, "", err);
  return JSON.parse(out);
}

/** Returns a scenario in which one VU runs a flow. */
export function times(iterations: number, flow: object[], more = {}) {
  return { executor: "shared-iterations", vus: 1, iterations, flow, ...more };
}

/** Returns each distinct error of the steps that failed, by their names. */
export function errorsOf({ failures }): Record<string, string> {
  const byName = Object.entries(Object.groupBy(failures, ({ name }) => name));
  return Object.fromEntries(byName.map(([name, all]) => [name, all.map((f) => `${f.kind}: ${f.reason}`).join(" | ")]));
}

/** Asserts that exactly these steps have failed, each with an error that matches. */
export function assertErrors(summary, expected: Record<string, RegExp>): void {
  const errors = errorsOf(summary);
  assert.deepEqual(Object.keys(errors).sort(), Object.keys(expected).sort(), JSON.stringify(errors, null, 1));
  for (const [name, pattern] of Object.entries(expected))
    assert.match(errors[name], pattern, `${name}: ${errors[name]}`);
}

/** Runs the one-liner for 20 messages of 100 bytes over two connections, and returns how many it sent. */
export async function runOneLiner(broker: BrokerProcess, url: string, ...flags: string[]): Promise<number> {
  const load = ["--connections", "2", "--rate-per-connection", "10", "--payload-size", "100", "--duration", "1s"];
  const summary = await runAlone(broker, [url, ...load, ...flags]);
  assertErrors(summary, {});
  // A busy machine may drop some of the twenty.
  assert.equal(summary.iterations.scheduled, 20);
  assert.ok(summary.requests.total > 0);
  return summary.requests.total;
}

/** The subscribers of the three agents get this long to subscribe before the first message, and to read the last. */
const MARGIN_SECONDS = 5;

/** Returns scenarios in which three subscribers listen while six VUs publish 20 messages each. */
export function publishersAndSubscribers(publish: object, subscribe: object, settings: object) {
  const duration = `${2 * MARGIN_SECONDS + 1}s`;
  return {
    subscribers: { executor: "constant-vus", vus: 3, duration, ...settings, flow: [subscribe] },
    publishers: {
      executor: "per-vu-iterations",
      vus: 6,
      iterations: 20,
      startTime: `${MARGIN_SECONDS}s`,
      ...settings,
      flow: [{ ...publish, name: "publish", size: 200 }],
    },
  };
}

export function assertDelivered(summary, received: number): void {
  assertErrors(summary, {});
  const { messages_received, messages_missing, messages_duplicated, message_e2e_latency } = summary.metrics;
  assert.deepEqual(
    [summary.agents.reported, summary.steps.publish.requests, messages_received.count, message_e2e_latency.count],
    [3, 120, received, received],
  );
  assert.deepEqual([messages_missing?.count ?? 0, messages_duplicated?.count ?? 0], [0, 0]);
}

/**
 * Freezes the broker under a VU, thaws it, and kills it with a message in flight. The flow itself asks for each fault
 * over HTTP, so that the order is certain.
 */
export async function assertFaults(broker, step: object, settings: object, { restarts = false } = {}) {
  const actions = {
    "/freeze": () => broker.freeze(),
    "/thaw": () => broker.thaw(),
    "/kill-soon": () => (broker.freeze(), void setTimeout(() => broker.kill(), 500)),
    "/restart": () => broker.restart(),
  };
  await using control = await startTarget(async ({ url }, response) => (await actions[url](), response.end()));
  const send = (name, more = {}) => ({ ...step, name, ...more });
  // Each pause outlasts the backoff that the failures before it have caused.
  const flow = [
    send("healthy"),
    { get: "/freeze" },
    send("unanswered", { timeout: "300ms" }),
    { think: "200ms" },
    send("frozen", { timeout: "300ms" }),
    { get: "/thaw" },
    { think: "500ms" },
    send("thawed"),
    { get: "/kill-soon" },
    send("killed"),
    { think: "500ms" },
    send("down"),
    ...(restarts ? [{ get: "/restart" }, { think: "500ms" }, send("back")] : []),
  ];
  const summary = await runAlone(broker, {
    target: [control.url, broker.url],
    scenarios: { faults: times(1, flow, settings) },
  });
  assertErrors(summary, {
    unanswered: /^timeout: timed out waiting for/,
    frozen: /^timeout: timed out /,
    killed: /^reset: /,
    down: /^refused: ECONNREFUSED/,
  });
  assert.deepEqual([summary.steps.thawed.requests, summary.steps.back?.requests], [1, restarts ? 1 : undefined]);
}
