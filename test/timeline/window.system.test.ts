// Judges thresholds with a window by the target's log, in simulated runs in which agents are lost and come back.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Random } from "../../sim/base/random.ts";
import { seedsOf } from "../support/nightly.ts";
import { simulate } from "./simulated.ts";

const SECONDS = 60;
const ABORTS_WITHIN_S = 5;
/** A value is clearly beyond or within its limit if it is this factor away. */
const CLEARLY = 1.5;
const STEP_S = 0.25;

const fractionOf = (requests, isBad) => (requests.length < 30 ? null : requests.filter(isBad).length / requests.length);

/** `excess` is 1 at the limit, and null if the log has too few requests to tell. */
const LIMITS = [
  {
    metric: "http_req_failed",
    threshold: "rate<0.1",
    causes: ["502", "429", "dies"],
    excess: (requests) =>
      scaled(
        fractionOf(requests, ({ isFailed }) => isFailed),
        0.1,
      ),
  },
  {
    metric: "http_req_duration",
    threshold: "p(90)<400",
    causes: ["slow"],
    excess: (requests) =>
      scaled(
        fractionOf(requests, ({ sentS, endS }) => endS - sentS > 0.4),
        0.1,
      ),
  },
  {
    metric: "http_reqs",
    threshold: "rate>10",
    causes: ["freezes"],
    excess: (requests, windowS) => (10 * windowS) / requests.length,
    // Too few requests are judged only while no agent's part of the window is missing.
    needsAllAgents: true,
  },
];

const scaled = (fraction, limit) => (fraction === null ? null : fraction / limit);

function draw(seed) {
  const random = new Random(Math.imul(seed, 0x85ebca6b));
  const limit = random.pick([LIMITS[0], LIMITS[0], LIMITS[1], LIMITS[1], LIMITS[2]]);
  const windowS = random.pick([3, 5, 10, 20]);
  const what = random.pick(limit.causes);
  const size = { 429: random.between(0, 0.6), slow: random.pick([600, 1500]) }[what];
  const trouble = { what, size, atS: random.between(10, 40), forS: random.pick([0.2, 1, 4, SECONDS, SECONDS]) };
  const losses = Array.from({ length: random.below(3) }, (_, agent) => ({
    what: random.pick(["killed", "cut off", "cut off", "paused"]),
    agent,
    atS: random.pick([random.between(3, 20), trouble.atS + random.between(-2, 4)]),
    forS: random.between(5, 12),
  })).map((loss) => ({ ...loss, cutsTarget: loss.what === "cut off" }));
  const thresholds = { [limit.metric]: [{ threshold: limit.threshold, abortOnFail: true, window: `${windowS}s` }] };
  const causes = [...(random.next() < 0.65 ? [trouble] : []), ...losses];
  const load = {
    healthy: "nothing",
    isOpen: true,
    size: 20 + random.below(30),
    isLong: true,
    isNoisy: random.next() < 0.5,
  };
  return {
    seed,
    limit,
    windowS,
    losses,
    causes,
    thresholds,
    agents: 2 * losses.length + 1 + random.below(4),
    ...load,
    log: [],
  };
}

for (const seed of seedsOf("1-3", "1-500"))
  it(`seed ${seed}`, () => {
    const run = draw(seed);
    const { limit, windowS, losses, log } = run;
    const summaries = simulate(run, SECONDS);
    const about = JSON.stringify({ ...run, log: undefined, result: summaries[0].thresholds });
    const endS = Math.max(...log.map(({ sentS }) => sentS));
    const excessAt = (atS) =>
      limit.excess(
        log.filter((one) => one.endS > atS - windowS && one.endS <= atS),
        Math.min(atS, windowS),
      );
    const during = (fromS, forS) => Array.from({ length: forS / STEP_S + 1 }, (_, i) => excessAt(fromS + i * STEP_S));
    const isJudged = (atS) =>
      !limit.needsAllAgents ||
      (atS > windowS + 2 &&
        losses.every((loss) => atS + ABORTS_WITHIN_S < loss.atS || atS > loss.atS + loss.forS + windowS + 10));
    for (let atS = 1; atS + ABORTS_WITHIN_S < endS; atS += STEP_S)
      if (isJudged(atS) && excessAt(atS) > CLEARLY && during(atS, ABORTS_WITHIN_S).every((excess) => excess > CLEARLY))
        assert.fail(`the log crossed the limit at ${atS} s, and the load went on until ${endS} s: ${about}`);
    const { state, thresholds } = summaries[0];
    for (const other of summaries) assert.deepEqual([other.state, other.thresholds], [state, thresholds], about);
    if (state !== "aborted") return;
    const { ok, windowSeconds } = thresholds[0];
    assert.deepEqual([ok, windowSeconds], [false, windowS]);
    assert.ok(
      during(endS - ABORTS_WITHIN_S, ABORTS_WITHIN_S).some((excess) => excess > 1 / CLEARLY),
      `aborted at ${endS} s: ${about}`,
    );
  });

it("the timeouts of an agent that was off the network abort no run after it has come back", () => {
  const loss = { what: "cut off", agent: 0, atS: 5, forS: 10, cutsTarget: true };
  const thresholds = { http_req_failed: [{ threshold: "rate<0.05", abortOnFail: true, window: "3s" }] };
  const [summary] = simulate({ ...draw(1), agents: 3, causes: [loss], isNoisy: false, thresholds }, SECONDS);
  assert.deepEqual([summary.state, summary.requests.failed > 10], ["stopped", true]);
});

it("a window that has too few samples is doubled, so a slow target aborts a run of a few users", () => {
  const slow = { what: "slow", size: 1900, atS: 10, forS: SECONDS };
  const thresholds = { http_req_duration: [{ threshold: "p(90)<400", abortOnFail: true, window: "3s" }] };
  const run = { ...draw(1), agents: 3, isOpen: false, size: 6, causes: [slow], isNoisy: false, thresholds };
  const [summary] = simulate(run, SECONDS);
  assert.deepEqual([summary.state, summary.thresholds[0].windowSeconds > 3], ["aborted", true]);
});

for (const [metric, threshold, isOpen] of [
  ["http_req_failed", "rate<0.1", true],
  ["http_req_duration", "p(95)<400", false],
])
  it(`${metric} aborts a run whose target freezes long before the requests time out`, () => {
    const thresholds = { [metric]: [{ threshold, abortOnFail: true, window: "4s" }] };
    const causes = [{ what: "freezes", atS: 10, forS: SECONDS }];
    const [summary] = simulate({ ...draw(1), agents: 3, isOpen, size: 6, causes, isNoisy: false, thresholds }, 30);
    const { state, durationSeconds } = summary;
    assert.deepEqual(
      [state, durationSeconds > 12, durationSeconds < 19],
      ["aborted", true, true],
      `${durationSeconds} s`,
    );
  });

it("agents that are all paused again and again still abort their run", () => {
  const errors = { what: "502", atS: 15, forS: SECONDS };
  const thresholds = { http_req_failed: [{ threshold: "rate<0.3", abortOnFail: true, window: "5s" }] };
  const pausesOf = (agent) =>
    Array.from({ length: 50 }, (_, i) => ({ what: "paused", agent, atS: 5 + 1.05 * i, forS: 0.95 }));
  const run = { ...draw(1), agents: 3, isOpen: false, causes: [errors, ...[0, 1, 2].flatMap(pausesOf)], thresholds };
  const [summary] = simulate(run, SECONDS);
  const endS = Math.max(...run.log.map(({ sentS }) => sentS));
  assert.deepEqual([summary.state, endS > errors.atS, endS < errors.atS + 10], ["aborted", true, true], `${endS} s`);
});
