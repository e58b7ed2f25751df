// Tests that every arrival reaches the target at most once, and that the target sees no more requests than are
// reported.

import assert from "node:assert/strict";
import { it } from "node:test";
import { onRequest, OK, listen } from "../protocols/http/h1/servers.ts";
import { ENDLESS_MS, planOf, rate, runUntil, scenario, step } from "./support.ts";

const CLOSING = OK.replace("content-length", "connection: close\r\ncontent-length");

for (const [what, http] of [
  ["without pipelining", {}],
  ["in pipelines of four", { pipelining: 4 }],
] as const) {
  it(`a target that closes connections in various ways receives each request at most once (${what})`, async () => {
    const seen: string[] = [];
    const server = onRequest((socket, head, nth) => {
      if (socket.destroyed || socket.writableEnded) return;
      seen.push(head.split(" ")[1]!);
      const way = seen.length % 8;
      if (nth === 1 || way < 4) socket.write(OK);
      else if (way === 4) socket.end();
      else if (way === 5) socket.resetAndDestroy();
      else if (way === 6) socket.end(OK.slice(0, 20));
      else socket.end(CLOSING);
    });
    await using target = await listen(server);
    const flow = [step("/{{ iterationInTest }}")];
    const plan = planOf(target.origin, scenario(rate(400, 400, ENDLESS_MS), flow, { http }));
    const { last } = await runUntil("400 requests", () => seen.length >= 400, plan);
    const [{ requests, failed } = assert.fail()] = last.byStep.steps;
    assert.equal(new Set(seen).size, seen.length);
    assert.ok(failed > 0);
    assert.ok(seen.length <= requests, `the target received ${seen.length} requests, but ${requests} are reported`);
    const ended = last.totals.scenarios[0]!;
    assert.equal(requests, ended.started);
  });
}
