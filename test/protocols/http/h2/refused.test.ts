// Tests that a request whose stream the target refuses is sent again, by what the target processed.

import assert from "node:assert/strict";
import { constants, createServer } from "node:http2";
import { test } from "node:test";
import { driversOf, started } from "../../support.ts";

for (const [refusals, error, processed] of [
  [3, null, ["order=1"]],
  [99, "refused", []],
]) {
  test(`a target that refuses ${refusals} streams is asked four times`, async (t) => {
    const bodies = [];
    let streams = 0;
    const server = createServer().on("stream", async (stream) => {
      if (streams++ < refusals) return void stream.on("error", () => {}).close(constants.NGHTTP2_REFUSED_STREAM);
      stream.on("data", (bytes) => bodies.push(String(bytes))).on("end", () => stream.respond({}, { endStream: true }));
    });
    const origin = `http://127.0.0.1:${(await started(t, server)).port}`;
    const exchange = await driversOf(t).send(origin, { method: "POST", body: "order=1", http: { version: 2 } });
    assert.deepEqual([exchange.error, bodies, streams], [error, processed, 4]);
  });
}
