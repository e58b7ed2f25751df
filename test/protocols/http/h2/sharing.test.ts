// Tests how many connections a stalled target gets.

import assert from "node:assert/strict";
import { createServer } from "node:http2";
import { test } from "node:test";
import { httpOptionsOf, settingsOf } from "../../../../node/protocols/http-options.ts";
import { driversOf, started } from "../../support.ts";

const RATE = { curve: {}, maxVUs: null };

for (const [what, executor, streams, maxConcurrentStreams, requests, connections] of [
  ["a low rate", RATE, undefined, 100, 10, 10],
  ["a high rate", RATE, undefined, 100, 500, 64],
  ["a high rate on few streams", RATE, undefined, 2, 160, 80],
  ["a rate with streams: 1", RATE, 1, 100, 80, 80],
  ["VUs", { vus: 80 }, undefined, 100, 80, 80],
]) {
  test(`${requests} requests of ${what} wait on ${connections} connections`, async (t) => {
    const held = [];
    const server = createServer({ settings: { maxConcurrentStreams } }).on("stream", (stream) => {
      if (held.push(stream) === requests) for (const each of held.splice(0)) each.respond({}, { endStream: true });
    });
    const [{ port, sockets }, { send }] = [await started(t, server), driversOf(t)];
    const http = httpOptionsOf(settingsOf({ executor, http: { version: 2, streams } }), new Set());
    for (let stall = 0; stall < 2; stall++) {
      const all = await Promise.all(Array.from({ length: requests }, () => send(`http://127.0.0.1:${port}`, { http })));
      assert.deepEqual([all.filter(({ status }) => status === 200).length, sockets.length], [requests, connections]);
    }
  });
}
