// Tests the bounds that an agent sets for its engine: the lease, and the instants of takeovers and stops.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Assignments } from "../../../node/core/control/assignments.ts";
import { windowOf } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { stripeAt } from "../../../node/plan/schedule/schedule.ts";
import { stubMembership } from "../stub-membership.ts";
import { assignments, NOW, plan, runOf } from "../support.ts";

const SHARE = [
  { fromMs: 0, stripe: { low: 0, width: 10 } },
  { fromMs: NOW + 5000, stripe: { low: 0, width: 20 } },
];

function agent() {
  const [out, swarm] = [new Outbox(), { ...stubMembership(), hasRequestedJoin: true }];
  const time = { localMs: (ms) => ms - NOW, isCatchingUp: () => false };
  const leaving = { atMs: () => Infinity, drainsUntilMs: () => -Infinity };
  const own = new Assignments(out, new Runs(), swarm, leaving, { segmentsOf: () => SHARE, refusedShareOf: () => null });
  return {
    swarm,
    time,
    out,
    own,
    /** Returns the end of the engine's new lease, if it gets one. All times count from NOW. */
    renew(atMs, untilMs, heardMs = atMs) {
      Object.assign(swarm.agreement, {
        leaseUntilMs: () => NOW + untilMs,
        majorityWindow: windowOf(NOW + heardMs),
        shareKeptSinceMs: () => 0,
      });
      own.renewLease(time, NOW + atMs);
      return out.take()[0]?.untilMs;
    },
    assign(more) {
      own.announce([runWith({ lineage: "a", ...more })]);
      return assignments(out.take())[0];
    },
  };
}

function runWith(more) {
  const { spec, control } = runOf(plan(10, 60), NOW);
  return { spec, control: { ...control, ...more } };
}

it("ends the engine's lease before the agent's, and passes on even the smallest cut", () => {
  const a = agent();
  for (const untilMs of [1000, 999]) assert.equal(Math.floor(a.renew(0, untilMs)), untilMs - 1);
  assert.equal(a.renew(2000, -Infinity, 0), -Infinity);
});

it("gives no lease while swarm time is uncertain", () => {
  for (const happen of [(a) => (a.time.isCatchingUp = () => true), (a) => (a.swarm.hasRequestedJoin = false)]) {
    const a = agent();
    a.renew(0, 1000);
    happen(a);
    assert.equal(a.renew(1, 1000), -Infinity);
  }
});

it("extends the lease after a stall only with fresh heartbeats", () => {
  const a = agent();
  a.renew(0, 1000);
  assert.deepEqual([a.renew(1100, 2100, 0), a.renew(1200, 2200, 0)], [undefined, undefined]);
  assert.ok(a.renew(1300, 2300, 500) > 2200);
});

it("delays a takeover by as much as its engine started too late", () => {
  const a = agent();
  a.assign({ startAtMs: NOW + 300 });
  const { segments } = a.assign({});
  assert.deepEqual(
    [5299, 5300].map((ms) => stripeAt(segments, NOW + ms).width),
    [10, 20],
  );
});

it("interrupts iterations that outlast the run, but only on an agent that took part", () => {
  const [a, stop] = [agent(), { interruptedAtMs: NOW + 61_000 }];
  assert.equal(a.assign(stop), undefined);
  a.assign({});
  assert.equal(a.assign(stop).interruptAtMs, NOW + 62_000);
});

it("stops now if it hears of a stop from a clock that is ahead, and tells the sender", () => {
  const { own, out } = agent();
  own.take({ runs: [runWith({ sequence: 1, stopAtMs: NOW + 9000, stopReason: "stopped" })] }, "b", NOW + 1000);
  assert.deepEqual(
    out.take().map(({ to, frame }) => [to, frame.runs[0].control.stopAtMs]),
    [["b", NOW + 1000]],
  );
});
