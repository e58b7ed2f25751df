// This test checks that members agree on a view during a constant stream of join requests, although no two of them know
// the same requests.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startOf } from "../../../node/core/limits.ts";
import { Random } from "../../support/random.ts";
import { agreementOf, W } from "./local-swarm.ts";
import { viewOf } from "./support.ts";

const MEMBERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const SECONDS = 4;
/** A new agent asks to join at this interval. */
const NEWCOMER_EVERY_MS = 10;
/** A join request or a frame takes at most this long to reach a member. */
const MAX_DELAY_MS = 150;
/** Each member sends its updates to the other members at this interval. */
const SEND_EVERY_MS = 100;

interface Delivery {
  readonly atMs: number;
  hear(): void;
}

/**
 * Returns the milliseconds from the first join request until a majority has adopted a new view, or Infinity if none
 * does.
 */
function agreedAfterMs(seed: number): number {
  const random = new Random(seed);
  const view = viewOf(MEMBERS, { fromWindow: W - 100 });
  const all = [...MEMBERS].map((id, i) => {
    const requests = { joining: "", leaving: "" };
    const hears: Delivery[] = [];
    return {
      id,
      requests,
      agreement: agreementOf(id, view, startOf(W), requests),
      hears,
      phaseMs: (37 * i) % SEND_EVERY_MS,
    };
  });
  for (let ms = 0; ms < 1000 * SECONDS; ms++) {
    const nowMs = startOf(W) + ms;
    const newcomer = String.fromCodePoint(0x4e00 + Math.floor(ms / NEWCOMER_EVERY_MS));
    for (const one of all) {
      const { requests, agreement } = one;
      const learn = (): void => {
        requests.joining = [...requests.joining, newcomer].sort().join("");
        agreement.requestsChanged();
      };
      if (ms % NEWCOMER_EVERY_MS === 0) one.hears.push({ atMs: ms + random.integer(0, MAX_DELAY_MS), hear: learn });
      if (ms % SEND_EVERY_MS !== one.phaseMs) continue;
      for (const { atMs, hear } of one.hears) if (atMs <= ms) hear();
      one.hears = one.hears.filter(({ atMs }) => atMs > ms);
      agreement.turn(nowMs, nowMs);
      const frame = agreement.takeUpdates();
      for (const other of all) {
        if (other === one) continue;
        const hear = () => {
          other.agreement.heard(one.id, nowMs, Infinity);
          return other.agreement.take(frame, nowMs);
        };
        other.hears.push({ atMs: ms + random.integer(0, MAX_DELAY_MS), hear });
      }
    }
    if (all.filter(({ agreement }) => agreement.view.number > 1).length > MEMBERS.length / 2) return ms;
  }
  return Number.POSITIVE_INFINITY;
}

it("a stream of join requests does not prevent agreement on a view", () => {
  const took = [1, 2, 3].map(agreedAfterMs);
  assert.ok(
    took.every((ms) => ms < 2500),
    `${took} ms`,
  );
});
