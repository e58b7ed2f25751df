// Tests that VU time counts once, and as run only while the VUs could run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { VuMeter } from "../../../node/engine/executors/vu-meter.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { ALL, scenario } from "../support.ts";

const SHARE = { segments: [{ fromMs: 0, stripe: ALL }], endAtMs: 9_000 };
const halfFrom = (fromMs) => ({ fromMs, stripe: cut([1, 1])[0] });

for (const [what, { options, share, lease, update }, ranMs, missedMs] of [
  ["a healthy thread", {}, 4_000, 0],
  ["a late start", { options: { fromMs: 5_250 } }, 3_000, 0],
  ["a blocked VU", { options: { blocked: () => 1 } }, 3_000, 1_000],
  ["a missing process", { options: { blocked: () => Infinity } }, 0, 4_000],
  ["an expired lease", { lease: { untilMs: 5_250 } }, 1_000, 3_000],
  ["a lapse", { lease: { lapsedAtMs: 5_250, renewedAtMs: 5_500 } }, 3_000, 1_000],
  ["a lapse that began earlier", { lease: { lapsedAtMs: 4_750, renewedAtMs: 5_250 } }, 3_000, 1_000],
  ["a planned change of the share", { share: { segments: [...SHARE.segments, halfFrom(5_250)] } }, 2_500, 0],
  ["a change of the share that is learnt late", { update: { segments: [halfFrom(0)] } }, 3_000, 0],
  ["scaling", { share: { factors: [{ fromMs: 250, factor: 2 }] } }, 7_000, 0],
  ["a stop that is learnt late", { update: { endAtMs: 5_250 } }, 1_000, 0],
]) {
  test(`with ${what}, a second of four VUs counts ${ranMs} ms as run and ${missedMs} ms as missed`, () => {
    const counted = { ranMs: 0, missedMs: 0, untilMs: 0 };
    const arena = {
      vuTime(_interval, ran, missed) {
        counted.ranMs += ran;
        counted.missedMs += missed;
      },
      setMeteredUntilMs: (_index, untilMs) => (counted.untilMs = untilMs),
    };
    const planned = scenario({ kind: "constant-vus", vus: 4, durationMs: 4_000 }, []);
    const common = {
      scenario: planned,
      index: 0,
      arena,
      startAtMs: 5_000,
      widthMs: 1_000,
      fromMs: 0,
      blocked: () => 0,
    };
    const meter = new VuMeter({ ...common, ...options }, { ...SHARE, ...share });
    meter.retarget({ ...SHARE, ...share, ...update }, 5_500, { ...UNBOUNDED, ...lease });
    for (const nowMs of [5_100, 6_000]) meter.count(nowMs, { ...UNBOUNDED, ...lease });
    assert.deepEqual(counted, { ranMs, missedMs, untilMs: update?.endAtMs ?? 6_000 });
  });
}
