// Tests that console lines reach other agents once, and that their rate and their memory are bounded.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOGS } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Logs } from "../../../node/core/phases/logs.ts";
import { NOW } from "../support.ts";

function agent(id, ...links) {
  const out = new Outbox();
  for (const link of links) out.links.add(link);
  return { out, logs: new Logs(id, "r", out) };
}

const lines = (count, text = "line") => Array.from({ length: count }, () => ({ level: "info", text }));

describe("console lines", () => {
  it("are kept and forwarded once, however many links deliver them", () => {
    const [a, b] = [agent("a", "b"), agent("b", "a", "c", "d")];
    a.logs.write(lines(3), 4, 4, NOW);
    const [{ frame }] = a.out.take();
    b.logs.hear(frame.logs, "a", 4, NOW);
    b.logs.hear(frame.logs, "c", 4, NOW);
    assert.deepEqual(b.logs.all(), a.logs.all());
    assert.deepEqual([b.logs.all().length, b.out.take().map(({ to }) => to)], [3, ["c", "d"]]);
  });

  it("of one agent among 3,000 are cut down to a few, and the rest are counted", () => {
    const { logs } = agent("a");
    for (let second = 0; second < 60; second++) logs.write(lines(100), 3000, 3000, NOW + 1000 * second);
    logs.flush(NOW + 60_000);
    assert.equal(logs.all().length, LOGS.minBurst + 1);
    assert.match(logs.all().at(-1).text, /left out 5995 of its console lines/);
  });

  it("of 3,000 agents that write at once are forwarded only up to the swarm's rate", () => {
    const { logs, out } = agent("a", "b", "c");
    for (let i = 0; i < 3000; i++)
      logs.hear({ run: "r", lines: [{ member: `m${i}`, atMs: NOW, level: "error", text: "x" }] }, "b", 3000, NOW);
    assert.equal(out.take().length, 2 * LOGS.minPerSecond * LOGS.burstSeconds);
  });

  it("take bounded memory, in which the newest stay", () => {
    const { logs } = agent("a");
    for (let i = 0; i < 1000; i++) logs.write(lines(1, `${i} `.padEnd(100_000, "x")), 1, 1, NOW + 1000 * i);
    assert.ok(logs.all().reduce((sum, { text }) => sum + text.length, 0) <= LOGS.kept * LOGS.unitLength);
    assert.match(logs.all().at(-1).text, /^999 x+…$/);
  });
});
