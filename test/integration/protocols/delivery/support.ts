// Lets the flows of a plan wait for each other and for the test, and puts a relay between them and a broker.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { startTarget } from "../../../engine/support.ts";
import { runAlone } from "../brokers.ts";

/** A subscriber stays for longer than the ledger demands. One stall of the machine can use up only one of the pauses. */
export const LINGER = { loop: { count: 4 }, flow: [{ think: "500ms" }] };

export function repeat(count: number, ...flow: object[]) {
  return { loop: { count }, flow };
}

/** Returns a step that ends when the test's action of this name has ended. */
export function act(name: string) {
  return { get: `/${name}`, timeout: "2m" };
}

/** Returns a step that ends when `count` VUs have reached a step with this name. */
export function meet(name: string, count: number) {
  return act(`${name}/${count}`);
}

/** Returns a scenario in which each VU runs the flow once. */
export function oneFlow(flow: object[], more = {}) {
  return { executor: "per-vu-iterations", vus: 1, iterations: 1, flow, ...more };
}

/** Runs a plan whose flows use `act` and `meet`, and returns the summary. */
export async function runWith(broker, actions: Record<string, () => unknown>, { target, ...plan }) {
  const waiting = {};
  const errors = [];
  await using control = await startTarget(async ({ url }, response) => {
    const [, name, count = 1] = url.split("/");
    if ((waiting[url] ??= []).push(response) < Number(count)) return;
    await Promise.try(() => actions[name]?.()).catch((error) => errors.push(error));
    for (const each of waiting[url].splice(0)) each.end();
  });
  const summary = await runAlone(broker, { target: [target, control.url], ...plan });
  assert.ifError(errors[0]);
  return summary;
}

/** Returns the row of a subscriber that got `received` messages, each of them once, and lacks none. */
export function complete(received: number) {
  return { received, missing: 0, duplicated: 0, unobserved: 0 };
}

/** Accepts connections and opens one to the broker for each. `join` passes the bytes between the two. */
export async function startRelay(brokerPort: number, join) {
  const clients = [];
  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ port: brokerPort, host: "127.0.0.1", noDelay: true });
    // The broker still gets what the relay has passed on.
    client.on("error", () => {}).on("close", () => broker.end());
    broker.on("error", () => {}).on("close", () => client.destroy());
    clients.push(client);
    join(client, broker);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const cut = () => clients.forEach((client) => client.destroy());
  return {
    address: `127.0.0.1:${server.address().port}`,
    clients,
    cut,
    [Symbol.dispose]: () => {
      cut();
      server.close();
    },
  };
}

/** Returns a relay that changes nothing, and so only counts connections. */
export function startPlainRelay(brokerPort: number) {
  return startRelay(brokerPort, (client, broker) => client.pipe(broker).pipe(client));
}
