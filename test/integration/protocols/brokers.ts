// Has what the cases of NATS, AMQP, Kafka and Redis share. Each case starts its broker only once, because that is slow.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { runCli } from "../../cli/fake-io.ts";
import { startTarget } from "../../engine/support.ts";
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
function errorsOf({ failures }): Record<string, string> {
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

/** Runs the one-liner for 20 messages of 100 bytes over two connections. */
export async function runOneLiner(broker: BrokerProcess, url: string, ...flags: string[]): Promise<void> {
  const summary = await runAlone(broker, [url, "--vus", "2", "--requests", "20", "--payload-size", "100", ...flags]);
  assertErrors(summary, {});
  assert.equal(summary.requests.total, 20);
}

/**
 * Starts a target through which VUs wait for each other. It answers the requests for a path such as `/ready/9` once
 * that many have arrived.
 */
function startBarriers() {
  const waiting = {};
  return startTarget(({ url }, response) => {
    const responses = (waiting[url] ??= []);
    if (responses.push(response) === Number(url.split("/").at(-1))) for (const each of responses) each.end();
  });
}

/** Returns scenarios in which the publishers run their flow once, while the subscribers certainly listen. */
function whileSubscribed(subscribers: number, subscribe: object, publishers: number, flow: object[], more = {}) {
  const once = { executor: "per-vu-iterations", iterations: 1, ...more };
  const barrier = (name, role) => ({
    get: `/${name}/${subscribers + publishers}`,
    name: `${role} ${name}`,
    timeout: "2m",
  });
  return {
    subscribers: {
      ...once,
      vus: subscribers,
      flow: [subscribe, barrier("ready", "sub"), barrier("done", "sub"), { think: "3s" }],
    },
    publishers: { ...once, vus: publishers, flow: [barrier("ready", "pub"), ...flow, barrier("done", "pub")] },
  };
}

/** Has six VUs publish 20 messages each on the swarm while three subscribers listen, and returns the summary. */
export async function runOnSwarm(swarm, name: string, { url }, publish: object, subscribe: object, settings = {}) {
  await using barriers = await startBarriers();
  const flow = [{ loop: { count: 20 }, flow: [{ ...publish, name: "publish", size: 200 }] }];
  const scenarios = whileSubscribed(3, subscribe, 6, flow, settings);
  return await swarm.run({ name, target: [url, barriers.url], scenarios });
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
    "/kill-soon": async () => {
      await broker.freeze();
      return void setTimeout(() => broker.kill(), 500);
    },
    "/restart": () => broker.restart(),
  };
  await using control = await startTarget(async ({ url }, response) => {
    await actions[url]();
    response.end();
  });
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
