// Tests which starts the threads of an agent may make under the ceilings on the rate and on the VUs.
// Kind: simulated, because the times are given.

import assert from "node:assert/strict";
import { it } from "node:test";
import { allocateLimiter, Limiter } from "../../../node/engine/executors/limiter.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { plan } from "../../core/support.ts";

/** Returns two threads of the only agent. Its plan has `arrivals` a second for a minute, and may use any number of VUs. */
function threadsOf(allowed, arrivals = 0) {
  const memory = allocateLimiter(2);
  const moment = { plan: plan(arrivals, 60), factors: [], stripe: { low: 0, width: CIRCLE } };
  return [0, 1].map((thread) => {
    const worker = { starts: 0, busy: 0 };
    const momentAt = (elapsedMs) => ({ ...moment, elapsedMs });
    const limiter = Object.assign(new Limiter({ memory, thread, worker, momentAt, busy: () => worker.busy }), {
      allowed,
    });
    const loops = (nowMs) => limiter.admitsLoop(nowMs) && ++worker.starts > 0;
    return { limiter, worker, loops };
  });
}

// The two threads ask in turn.
for (const [name, rate, arrivals, askedMs, startedMs] of [
  ["without a ceiling every VU starts", undefined, 0, [0, 0, 0], [0, 0, 0]],
  ["the first second has no more starts than any other", 2, 0, [0, 0, 0, 500, 999, 1000], [0, 0, 1000]],
  ["the window slides with each start", 2, 0, [0, 600, 1000, 1599, 1600], [0, 600, 1000, 1600]],
  ["a rate below one spaces the starts", 0.5, 0, [0, 1999, 2000], [0, 2000]],
  ["a rate with a fraction has a longer window", 2.5, 0, [0, 0, 0, 0, 1199, 1200], [0, 0, 0, 1200]],
  ["loops get what the arrivals leave", 11, 10, [5000, 5000, 6000], [5000, 6000]],
  ["loops get nothing if the arrivals leave nothing", 10, 10, [5000, 9000], []],
  ["loops get all once the arrivals have ended", 10, 10, [5000, 70_000], [70_000]],
])
  it(name, () => {
    const threads = threadsOf({ rate }, arrivals);
    assert.deepEqual(
      askedMs.filter((nowMs, i) => threads[i % 2].loops(nowMs)),
      startedMs,
    );
  });

it("a high rate is kept too, in a window that is shorter than a second", () => {
  const [{ loops }] = threadsOf({ rate: 8192 });
  const startsAt = (nowMs) => Array.from({ length: 5000 }, () => loops(nowMs)).filter(Boolean).length;
  assert.deepEqual([0, 499, 500].map(startsAt), [4096, 0, 4096]);
});

it("a start that was admitted and not yet made counts only once", () => {
  const [{ limiter, worker }] = threadsOf({ rate: 1 });
  assert.deepEqual([limiter.admitsLoop(0), limiter.admitsLoop(0)], [true, true]);
  worker.starts++;
  assert.equal(limiter.admitsLoop(0), false);
});

it("the rate does not hold back an arrival", () => {
  const [{ limiter }] = threadsOf({ rate: 10 }, 10);
  assert.equal(limiter.admitsArrival(5000), true);
});

for (const [here, there, expected] of [
  [2, 0, true],
  [3, 0, false],
  [1, 1, true],
  [1, 2, false],
])
  it(`of 3 VUs, ${expected ? "one" : "none"} is left if ${here} are busy in this thread and ${there} in another`, () => {
    for (const admits of ["admitsArrival", "admitsLoop"]) {
      const [own, other] = threadsOf({ vus: 3 }, 10);
      own.worker.busy = here;
      other.worker.busy = there;
      other.limiter.showBusy();
      assert.equal(own.limiter[admits](0), expected);
    }
  });

it("only one thread gets the last VU, and a refusal takes none", () => {
  const [first, second] = threadsOf({ vus: 1 }, 10).map(({ limiter }) => limiter);
  assert.deepEqual([first.admitsArrival(0), second.admitsArrival(0), first.admitsArrival(0)], [true, false, true]);
});

it("the ceiling that has refused the latest start is named", () => {
  const [{ limiter, worker, loops }] = threadsOf({ rate: 10, vus: 1 }, 10);
  worker.busy = 1;
  assert.deepEqual([loops(5000), limiter.heldBy], [false, "vus"]);
  worker.busy = 0;
  assert.deepEqual([loops(5000), limiter.heldBy], [false, "rate"]);
});

it("a new ceiling holds within 10 ms, also if the clock is set back", () => {
  for (const nowMs of [5010, 4990]) {
    const [{ limiter, loops }] = threadsOf({}, 10);
    loops(5000);
    limiter.allowed = { rate: 10 };
    assert.equal(loops(nowMs), false);
  }
});

it("arrivals catch up no faster than the rate allows, if a ceiling on the VUs can make them wait", () => {
  const speeds = [{ rate: 30, vus: 5 }, { rate: 30 }, { vus: 5 }].map((allowed) => {
    const [{ limiter }] = threadsOf(allowed, 10);
    limiter.admitsArrival(5000);
    return limiter.catchUpSpeed;
  });
  assert.deepEqual(speeds, [3, Infinity, Infinity]);
});
