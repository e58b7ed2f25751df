// Tests flap damping: the first losses cause no delay, further ones cause a growing but bounded delay, and old ones
// expire.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DAMPING } from "../../../node/core/limits.ts";
import { FlapDamping } from "../../../node/core/membership/flap-damping.ts";
import { NOW } from "../support.ts";

const { free, firstMs, maxMs, memoryMs } = DAMPING;

describe("an agent that is lost repeatedly", () => {
  it("waits longer each time, up to a maximum", () => {
    const damping = new FlapDamping();
    const pauses = Array.from({ length: free + 5 }, (_, i) => damping.pauseMs(NOW + i * 1000));
    assert.deepEqual(pauses.slice(0, free), Array(free).fill(0));
    assert.deepEqual(
      pauses.slice(free),
      [0, 1, 2, 3, 4].map((times) => Math.min(maxMs, firstMs * 2 ** times)),
    );
  });

  it("stops counting a loss exactly when it expires", () => {
    for (const [laterMs, expected] of [
      [memoryMs, firstMs],
      [memoryMs + 1, 0],
    ] as const) {
      const damping = new FlapDamping();
      for (let i = 0; i < free; i++) damping.pauseMs(NOW);
      assert.equal(damping.pauseMs(NOW + laterMs), expected);
    }
  });

  it("is never damped if its losses are far apart", () => {
    const damping = new FlapDamping();
    for (let i = 0; i < 50; i++) assert.equal(damping.pauseMs(NOW + i * (memoryMs / free + 1)), 0);
  });

  it("is not damped for losses in a lineage whose time was ahead", () => {
    const damping = new FlapDamping();
    for (let i = 0; i < free; i++) damping.pauseMs(NOW + 3_600_000);
    assert.deepEqual(
      [0, memoryMs + 1].map((ms) => damping.pauseMs(NOW + ms)),
      [0, 0],
    );
  });
});
