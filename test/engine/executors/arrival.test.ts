// Tests what is decided about an arrival in each situation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decide } from "../../../node/engine/executors/arrival.ts";

const USUAL = { isOnTime: true, isLeased: true, hasRoom: true, from: null };

// The four decisions are for a VU that is free, busy, delayed and missing.
for (const [what, situation, decisions] of [
  ["is on time", {}, ["start", "pass on", "wait", "make up"]],
  ["exceeds the budget", { hasRoom: false }, ["no room", "pass on", "wait", "make up"]],
  ["is late", { isOnTime: false }, new Array(4).fill("make up")],
  ["has no lease", { isLeased: false }, new Array(4).fill("make up")],
  ["comes from a thread", { from: "thread" }, ["start", "pass on", "pass on", "pass on"]],
  ["comes from an agent", { from: "agent" }, ["start", "pass on", "pass on", "pass on"]],
  ["comes late from a thread", { from: "thread", isOnTime: false }, ["make up", "pass on", "pass on", "pass on"]],
  ["comes late from an agent", { from: "agent", isOnTime: false }, new Array(4).fill("no VU")],
  ["comes during a lapse", { from: "agent", isLeased: false }, ["make up", "pass on", "pass on", "pass on"]],
])
  test(`an arrival that ${what} gets the decision for the state of its VU`, () => {
    assert.deepEqual(
      ["free", "busy", "delayed", "none"].map((vu) => decide({ ...USUAL, ...situation, vu })),
      decisions,
    );
  });
