// Checks the table of docs/internals/membership.md that says what three agents send after one of them is paused.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { WINDOW_MS } from "../../../node/core/limits.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const PAGE = readFileSync(new URL("../../../docs/internals/membership.md", import.meta.url), "utf8");
const PAUSES_S = [...PAGE.matchAll(/\| C is paused for ([\d.]+) s /g)].map((match) => Number(match[1]));
const ROWS = [...PAGE.matchAll(/^\| (\d+) to (\d+) \| (.*) \|$/gm)].map(([, from, to, cells]) => ({
  fromS: Number(from),
  toS: Number(to),
  cells: cells.split(" | ").map((cell) => cell.split(", ").map(Number)),
}));
const TOLERANCE = 3;

/** Returns how many requests the target got from A, B and C in each second since C was paused. */
function sentAfterPause(pauseS) {
  // The simulated target tells requests apart by their zone. The plan has no zones, so the shares are as without them.
  const world = new World(1, { zones: ["first", "second", "third"] });
  for (let i = 0; i < 3; i++) {
    world.join();
    world.runFor(66);
  }
  const ids = world.living().toSorted();
  world.runFor(6000);
  world.runFor(WINDOW_MS - (world.nowMs % WINDOW_MS));
  world.publish(ids[0], constantRate("example", 300, 40, 30_000));
  world.runFor(7000);
  world.pause(ids[2], 1000 * pauseS);
  const totals = () => ids.map((id) => world.target.byZone.get(world.find(id).zone).length);
  return Array.from({ length: ROWS.at(-1).toS }, () => {
    const before = totals();
    world.runFor(1000);
    return totals().map((total, agent) => total - before[agent]);
  });
}

it("the page has a table of pauses", () => assert.ok(PAUSES_S.length > 0 && ROWS.length > 0));

for (const [column, pauseS] of PAUSES_S.entries()) {
  it(`three agents send what the page says after a pause of ${pauseS} s`, () => {
    for (const [second, sent] of sentAfterPause(pauseS).entries()) {
      const stated = ROWS.find(({ fromS, toS }) => fromS <= second && second < toS).cells[column];
      const isClose = sent.every((count, agent) => Math.abs(count - stated[agent]) <= TOLERANCE);
      assert.ok(isClose, `in second ${second} the agents sent ${sent.join(", ")}, not ${stated.join(", ")}`);
    }
  });
}
