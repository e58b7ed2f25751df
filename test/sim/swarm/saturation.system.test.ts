// Tests that a saturated agent's share moves to the other agents within seconds and returns in small steps.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CAPACITY, WEIGHT_UNITS } from "../../../node/core/limits.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const AGENTS = 10;
const LASTS_MS = 15_000;
const MOVES_WITHIN_MS = 10_000;
const LOOK_EVERY_MS = 100;
/**
 * An agent retries a share that saturated it only after `retryMs`, and then grows by at most one step per `pauseMs`.
 */
const BACK_WITHIN_MS = CAPACITY.retryMs + 60_000;

interface Sample {
  /** The time since the agent became saturated. */
  readonly atMs: number;
  /**
   * `share` is the saturated agent's share, and `offered` is the fraction of the rate that all agents offer together.
   */
  readonly share: number;
  readonly offered: number;
}

/** Samples a run in which one agent can send only half of its share for `LASTS_MS`. */
function saturated(seed: number, weight = 1, watchedMs = LASTS_MS + BACK_WITHIN_MS): Sample[] {
  const world = new World(seed, { fidelity: "shares" });
  for (let i = 0; i < AGENTS; i++) world.join(i === 0 ? weight : 1);
  world.runFor(3000);
  const [one] = world.living();
  world.publish(world.living()[1]!, constantRate("load", 1000, 600));
  world.runFor(7000);
  const fromMs = world.elapsedMs;
  world.saturate(one!, 0.5);
  world.at(fromMs + LASTS_MS, () => world.saturate(one!, 1));
  const samples: Sample[] = [];
  for (let atMs = 0; atMs <= watchedMs; atMs += LOOK_EVERY_MS) {
    let [share, offered] = [0, 0];
    for (const agent of world.running()) {
      agent.engine.shares(agent.clock.at(world.elapsedMs), (_, held, offers) => {
        offered += offers;
        if (agent.id === one) share = held;
      });
    }
    samples.push({ atMs, share, offered });
    world.runFor(LOOK_EVERY_MS);
  }
  return samples;
}

describe("the share of a saturated agent", () => {
  for (const weight of [12, 36, 150])
    it(`is carried as soon if the agent has the weight ${weight}, which is more than all others together`, () => {
      const late = saturated(1, weight, LASTS_MS - 1000).filter(
        ({ atMs, offered }) => atMs >= MOVES_WITHIN_MS && offered < 0.99,
      );
      assert.equal(late.length, 0, JSON.stringify(late.slice(0, 3)));
    });

  for (const seed of [1, 2]) {
    const samples = saturated(seed);
    const [first] = samples;
    const rises = samples
      .slice(1)
      .flatMap(({ share, atMs }, i) => (share > samples[i]!.share ? [{ atMs, by: share / samples[i]!.share }] : []));

    it(`is carried by the other agents within ${MOVES_WITHIN_MS / 1000} s, seed ${seed}`, () => {
      assert.ok(first!.offered < 0.99, "some load is missing at first");
      const late = samples.filter(({ atMs, offered }) => atMs >= MOVES_WITHIN_MS && offered < 0.99);
      assert.deepEqual(late, []);
    });

    it(`returns in spaced steps of a tenth after ${CAPACITY.goodMs / 1000} healthy seconds, seed ${seed}`, () => {
      assert.ok(rises.length > 5 && Math.min(...samples.map(({ share }) => share)) < 0.6 * first!.share);
      const movedMs = samples.findLast(({ share }, i) => i > 0 && share < samples[i - 1]!.share)!.atMs;
      assert.ok(rises[0]!.atMs >= movedMs + CAPACITY.goodMs - 2 * LOOK_EVERY_MS, `${rises[0]!.atMs} after ${movedMs}`);
      // Weights are whole hundredths of a worker, so a step may be rounded up.
      for (const { by } of rises) assert.ok(by <= 1 + CAPACITY.step + 1 / WEIGHT_UNITS, String(by));
      const pauses = rises.slice(1).map(({ atMs }, i) => atMs - rises[i]!.atMs);
      assert.ok(Math.min(...pauses) >= CAPACITY.pauseMs - 1000, String(pauses));
      assert.ok(Math.abs(samples.at(-1)!.share - first!.share) < 1e-6, String(samples.at(-1)!.share));
    });
  }
});
