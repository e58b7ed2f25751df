// Tests that the verdict names the cause that lost the most load.

import assert from "node:assert/strict";
import { it } from "node:test";
import { emptySummary } from "../../node/cli/follow/last-known.ts";
import { bannerOf, verdictOf, withOutcome } from "../../node/summary/judging/verdict.ts";

const [AGENTS, RATE] = [30, 3000];
const names = (count) => Array.from({ length: count }, (_, i) => `a${i}`);

/**
 * Describes 40 s. `sentAt` gives the fraction of the rate in a second. At `declaredAt` the lost agents are removed and
 * `joined` agents join. The swarm starts with `left` more agents, which leave after a second.
 */
function run(sentAt, { lost = 0, joined = 0, left = 0, declaredAt, shortOfCpu, late = 0, isVuTime = false }) {
  const series = Array.from({ length: 40 }, (_, t) => ({
    t,
    agents: t < 20 ? AGENTS : AGENTS - lost,
    ...(isVuTime
      ? { target: 0, started: 1, plannedVUs: RATE, lostVUs: RATE * (1 - sentAt(t)) }
      : { target: RATE, started: RATE * sentAt(t) }),
    ...(t === 1 && { left }),
    ...(t === declaredAt && { lost, joined }),
  }));
  const missed = series.reduce((sum, { t }) => sum + Math.round(RATE * (1 - sentAt(t))), 0);
  const scheduled = 40 * RATE;
  return {
    ...emptySummary("r", "p"),
    state: "finished",
    startedAt: "2026-01-01T00:00:00Z",
    series,
    agents: { planned: AGENTS + joined + left, reported: AGENTS + joined + left, lost, coverage: 1, shortOfCpu },
    ...(isVuTime
      ? { vuTime: { plannedSeconds: scheduled, lostSeconds: missed } }
      : { iterations: { scheduled, started: scheduled - missed, dropped: { late }, lost: missed - late } }),
  };
}

const takeover = (t) => (t >= 20 && t < 25 ? 0.9 : 1);
const killed = { lost: 3, declaredAt: 25 };
const ROWS = {
  "killed agents": [takeover, killed, "3 agents lost, so 1.25% of the load was not sent"],
  "silent agents, whose leases outlast their removal": [
    takeover,
    { lost: 3, declaredAt: 21 },
    "3 agents lost, so 1.25% of the load was not sent",
  ],
  "killed agents, beside a shortage of CPU that lost nothing": [
    takeover,
    { ...killed, shortOfCpu: names(2) },
    "3 agents lost, so 1.25% of the load was not sent",
  ],
  "a shortage of CPU, although agents were killed": [
    (t) => (t % 2) * 0.6,
    { ...killed, shortOfCpu: names(27) },
    "27 agents short of CPU, so 70.00% of the load was not sent",
  ],
  "a missing quorum, although agents were killed": [
    (t) => (t >= 2 && t < 4 ? 0 : takeover(t)),
    killed,
    "6.25% of the load was not sent; main cause: no quorum",
  ],
  "the loss of a majority": [
    (t) => Number(t < 20),
    { lost: 16, shortOfCpu: names(1) },
    "16 agents lost and no quorum, so 50.00% of the load was not sent",
  ],
  "the loss of a majority of a swarm that had shrunk": [
    (t) => Number(t < 20),
    { lost: 16, left: 50, shortOfCpu: names(1) },
    "16 agents lost and no quorum, so 50.00% of the load was not sent",
  ],
  "the restart of a majority, although the starting agents were short of CPU": [
    (t) => Number(t < 20 || t >= 36),
    { lost: 20, joined: 20, declaredAt: 36, shortOfCpu: names(2) },
    "20 agents lost and no quorum, so 40.00% of the load was not sent",
  ],
  "the generator, if the killed agents explain little": [
    () => 0.5,
    killed,
    "the generator did not send 50.00% of the load",
  ],
};

for (const [cause, [sentAt, facts, headline]] of Object.entries(ROWS)) {
  it(`the verdict names ${cause}`, () => {
    for (const isVuTime of [false, true])
      assert.equal(verdictOf(run(sentAt, { ...facts, isVuTime })).headline, headline);
  });
}

it("arrivals that running agents dropped are not blamed on killed ones", () => {
  const { headline, reasons } = verdictOf(
    run((t) => (t < 25 ? 0.9 : 1), { ...killed, late: 7000, shortOfCpu: names(5) }),
  );
  assert.equal(headline, "5 agents short of CPU, so 6.25% of the load was not sent");
  assert.doesNotMatch(reasons.join(), /crashed/);
});

it("a page names a lost agent in its headline, also if the run was stored with other wording", () => {
  const today = withOutcome(run(takeover, killed));
  const stored = { ...today, outcome: { ...today.outcome, reasons: ["iterations were lost by the generator"] } };
  for (const summary of [today, stored]) {
    const { headline, reasons } = bannerOf(summary);
    assert.match(headline, /^\d+ agents? lost, so [\d.]+% of the load was not sent$/);
    assert.match(reasons.join(), /because \d+ agents? crashed or lost contact with the swarm; see the agents' logs$/);
  }
});

it("names --late-limit only if most of the missing load was late", () => {
  const reasonOf = (more) => verdictOf(run(takeover, more)).reasons[0];
  assert.match(reasonOf({ late: 1500 }), /--late-limit/);
  assert.match(reasonOf({ late: 1500, shortOfCpu: names(1) }), /--late-limit/);
  assert.doesNotMatch(reasonOf({ ...killed, late: 100 }), /--late-limit/);
});

it("a teardown that nobody began does not hide the loss of the quorum", () => {
  const verdictAfter = (attempts) =>
    verdictOf({ ...run((t) => Number(t < 20), { lost: 16 }), teardown: { outcome: "failed", attempts } });
  assert.deepEqual([verdictAfter(0).word, verdictAfter(1).word], ["INCOMPLETE", "FAILED"]);
  assert.match(verdictAfter(0).headline, /^16 agents lost and no quorum/);
});
