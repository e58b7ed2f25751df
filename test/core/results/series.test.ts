// Tests that a gather of a long run fetches only the seconds that the querying agent does not have yet.

import assert from "node:assert/strict";
import { it } from "node:test";
import { RECENT_SECONDS } from "../../../node/metrics/results.ts";
import "../../../node/tools/table.ts";
import { decodeFrame, encodeFrame } from "../../../node/wire/codec.ts";
import { NOW, plan, point, runOf, snapshot, totals } from "../support.ts";
import { GatherNet } from "./query-network.ts";

it("repeated gathers move few recent seconds, and show the same as a first gather", () => {
  const [net, run] = [new GatherNet(20, 1), runOf(plan(10, 3600), NOW)];
  for (const second of [200, 201, 203]) {
    net.nowMs = NOW + 1000 * second;
    const recent = Array.from({ length: RECENT_SECONDS }, (_, i) => {
      const index = second - RECENT_SECONDS + i;
      return { ...point(index, index), agents: 1 };
    });
    const report = { run: run.spec.id, atMs: net.nowMs, done: false, totals: totals({ recent }) };
    for (const id of net.ids) net.report(snapshot(id, second, report));
    net.sent = [];
    const { summary } = net.gather(net.ids[0], run);
    const moved = Math.max(...net.sent.map((frame) => frame.queryResponse?.part?.totals.recent?.length ?? 0));
    assert.ok(second === 200 ? moved === RECENT_SECONDS : moved < 10, `${moved} seconds in one response`);
    const { query } = net.sent.find((frame) => frame.query?.scope)!;
    assert.equal(decodeFrame(encodeFrame({ query })).query!.fromSecond ?? 0, query.fromSecond);
    assert.equal(summary.recent!.length, RECENT_SECONDS);
    assert.deepEqual(summary.recent, net.gather(net.ids[second - 199], run).summary.recent);
  }
});
