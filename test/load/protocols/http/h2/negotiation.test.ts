// Requests whose offer of HTTP/2 is declined, as they tell of themselves.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Call, Driver, Exchange, Sink } from "../../../../../node/load/base/driver.ts";
import { Offer } from "../../../../../node/load/protocols/http/h2/negotiation.ts";
import { READY, requestTo } from "../h1/servers.ts";

/** A driver whose requests end when the test says so. */
function driverOf() {
  const sinks: Sink[] = [];
  const driver: Driver = {
    send: (_, sink) => (sinks.push(sink), { abort: () => assert.fail("aborted") } satisfies Call),
    close: () => {},
  };
  return { driver, settle: (exchange: Partial<Exchange>) => sinks.shift()!.onSettled(exchange as Exchange) };
}

for (const isDeclined of [true, false]) {
  test(`on a connection that was open, one ${isDeclined ? "that was declined first was blocked until then" : "that was taken has no setup"}`, () => {
    const [newer, older] = [driverOf(), driverOf()];
    const offer = new Offer(newer.driver, older.driver, () => {}, requestTo("https://shop.test"), {
      ...READY,
      onSettled: () => {},
    });
    if (isDeclined) newer.settle({ error: "version", setup: null });
    (isDeclined ? older : newer).settle({ error: null, setup: null, startMs: offer.startMs + 7 });
    assert.deepEqual(offer.setup, isDeclined ? { blockedMs: 7, connectingMs: 0, tlsMs: 0 } : null);
  });
}
