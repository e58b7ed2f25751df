import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MAX_WAKE_UPS_PER_TURN } from "../../node/budget/limits.ts";
import { wakeInTurn } from "../../node/timing/wake-ups.ts";
import { Delay } from "../../node/tools/k6/runtime/vu/event-loop.ts";

const SLEEPERS = 1000;

describe("VUs whose pauses end together", () => {
  it("wake in order, and what arrives for the first is read long before the last has woken", async (t) => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [[target]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
    t.after(() => [client.destroy(), target.destroy(), server.close()]);
    const woken: number[] = [];
    let wokenAtRead = SLEEPERS;
    client.once("data", () => (wokenAtRead = woken.length));
    await nextTurn();
    for (let i = 0; i < SLEEPERS; i++) wakeInTurn({ wake: () => woken.push(i) === 1 && target.write("response") });
    while (woken.length < SLEEPERS) await nextTurn();
    assert.deepEqual(woken, [...Array(SLEEPERS).keys()]);
    assert.ok(wokenAtRead <= 2 * MAX_WAKE_UPS_PER_TURN, `${wokenAtRead} had woken`);
  });

  it("let the thread read after each one that computes, even in a promise callback", async (t) => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [[target]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
    t.after(() => [client.destroy(), target.destroy(), server.close()]);
    const events: string[] = [];
    client.on("data", () => events.push("read"));
    const compute = () => {
      events.push("compute");
      target.setNoDelay().write("response");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    };
    await nextTurn();
    for (let i = 0; i < 3; i++) wakeInTurn({ wake: () => void Promise.resolve().then(compute) });
    while (events.at(-1) !== "read" || events.filter((event) => event === "compute").length < 3) await nextTurn();
    assert.equal(events.join(), "compute,read,compute,read,compute,read");
  });

  it("do not wake if they were interrupted while they waited for their turn", async () => {
    let woken = 0;
    const first = Promise.withResolvers();
    const delays: Delay[] = Array.from({ length: SLEEPERS }, () => new Delay(1, () => first.resolve(++woken)));
    // All timers are due when the event loop looks at them.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    await first.promise;
    await nextTurn();
    const wokenBefore = woken;
    for (const delay of delays) delay.cancel();
    for (let turn = 0; turn < SLEEPERS; turn++) await nextTurn();
    assert.ok(wokenBefore < SLEEPERS);
    assert.equal(woken, wokenBefore);
  });
});
