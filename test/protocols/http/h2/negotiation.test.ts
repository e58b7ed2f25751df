// Tests the setup timings that a request with `version: auto` reports.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Call, Driver, Exchange, Sink } from "../../../../node/protocols/contract/driver.ts";
import { NegotiatedCall } from "../../../../node/protocols/http/h2/negotiation.ts";
import { READY, requestTo } from "../h1/servers.ts";

/** Creates a fake driver whose requests end when the test calls `settle`. */
function driverOf() {
  const sinks: Sink[] = [];
  const driver: Driver = {
    send: (_, sink) => {
      sinks.push(sink);
      return { abort: () => assert.fail("aborted") } satisfies Call;
    },
    close: () => {},
  };
  return { driver, settle: (exchange: Partial<Exchange>) => sinks.shift()!.onSettled(exchange as Exchange) };
}

for (const isDeclined of [true, false]) {
  test(`on an open connection, a request ${isDeclined ? "counts a declined HTTP/2 attempt as blocked time" : "whose HTTP/2 attempt is accepted has no setup phases"}`, () => {
    const [http2, http1] = [driverOf(), driverOf()];
    const offer = new NegotiatedCall(http2.driver, http1.driver, () => {}, requestTo("https://shop.test"), {
      ...READY,
      onSettled: () => {},
    });
    if (isDeclined) http2.settle({ error: "version", setup: null, startMs: offer.startMs });
    (isDeclined ? http1 : http2).settle({ error: null, setup: null, startMs: offer.startMs + 7 });
    assert.deepEqual(offer.setup, isDeclined ? { blockedMs: 7, connectingMs: 0, tlsMs: 0, addedMs: 0 } : null);
  });
}
