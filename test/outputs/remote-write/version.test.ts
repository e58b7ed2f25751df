// Tests the sender when the receiver is replaced during a run by one that supports another version of remote write.

import assert from "node:assert/strict";
import { it } from "node:test";
import type { Protocol } from "../../../node/outputs/remote-write/receiver-response.ts";
import { RemoteWriteSender } from "../../../node/outputs/remote-write/sender.ts";
import { SeriesTable } from "../../../node/outputs/remote-write/series-table.ts";
import { COMMON, gauge, START } from "../../metrics/readings.ts";

/** These are the response headers with which a receiver accepts a push of one sample, for each version. */
const TAKEN: Readonly<Record<Protocol, Readonly<Record<string, string>>>> = {
  "1.0": {},
  "2.0": { "x-prometheus-remote-write-samples-written": "1" },
};

for (const [what, before, after, refusal] of [
  ["an older one that responds with 415", "2.0", "1.0", 415],
  ["an older one that reads 2.0 as empty", "2.0", "1.0", 204],
  ["one that supports only 2.0", "1.0", "2.0", 415],
] as const) {
  it(`if the receiver is replaced by ${what}, only the push encoded in the previous version is lost`, async () => {
    let supported: Protocol = before;
    const versions: Protocol[] = [];
    let nowMs = START;
    const sender = new RemoteWriteSender({
      protocol: "auto",
      onEvent() {},
      drainPauseMs: 0,
      now: () => nowMs,
      async post(_, protocol) {
        versions.push(protocol);
        const headers = protocol === supported ? TAKEN[protocol] : {};
        return { status: protocol === supported ? 204 : refusal, body: "", header: (name) => headers[name] ?? null };
      },
    });
    const table = new SeriesTable(COMMON, "native");
    async function push(count: number): Promise<void> {
      for (let i = 0; i < count; i++) sender.enqueue(table.step([gauge(i)], (nowMs += 5000)));
      await sender.drain(60_000);
    }
    await push(1);
    await push(2);
    supported = after;
    await push(1);
    assert.deepEqual([sender.counts().sent, sender.counts().rejected], [3, 1]);
    await push(3);
    assert.deepEqual([sender.counts().sent, sender.counts().rejected], [6, 1]);
    assert.deepEqual(versions.slice(-3), [after, after, after]);
  });
}

it("the fallback to 1.0 is reported only once if the receiver refuses both versions", async () => {
  const events: string[] = [];
  const sender = new RemoteWriteSender({
    protocol: "auto",
    onEvent: ({ kind }) => events.push(kind),
    drainPauseMs: 0,
    now: () => START,
    post: async () => ({ status: 415, body: "", header: () => null }),
  });
  const table = new SeriesTable(COMMON, "native");
  for (let i = 0; i < 5; i++) {
    sender.enqueue(table.step([gauge(i)], START + i));
    await sender.drain(60_000);
  }
  assert.deepEqual(events, ["protocol", "rejected"]);
  assert.equal(sender.counts().rejected, 5);
});
