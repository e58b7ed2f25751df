// Tests how many iterations looping VUs are said to miss, because they wait for a ceiling.
// Kind: simulated, because the times are given.

import assert from "node:assert/strict";
import { it } from "node:test";
import { HeldVus } from "../../../node/engine/executors/held-vus.ts";
import { HELD_MISSED, HELD_MS } from "../../../node/metrics/series/series.ts";

/**
 * Plays words such as "a:wait:30", in which the VUs named by the letters wait, run a whole iteration or begin one, for that
 * many milliseconds. Returns the waited time and the missed iterations, once the time of the VUs in `over` has ended.
 */
function play(words, { pacingMs, over = "ab", by = "rate" } = {}) {
  const sums = {};
  const recorder = {
    intern: ({ metric, tags }) => `${metric} ${tags[0].value}`,
    add: (key, amount) => (sums[key] = (sums[key] ?? 0) + amount),
  };
  const held = new HeldVus(recorder, pacingMs);
  let nowMs = 1000;
  held.advance(nowMs);
  for (const [users, action, ms] of words.split(" ").map((word) => word.split(":"))) {
    for (const user of users) held.onReady(user);
    if (action !== "wait") for (const user of users) held.onStart(user, nowMs);
    held.noteWaiting(action === "wait" ? users.length : 0, action === "wait" ? by : "rate");
    held.advance((nowMs += Number(ms)));
    if (action === "run") for (const user of users) held.onEnd(user, nowMs);
  }
  held.settle(nowMs, (user) => over.includes(user));
  held.settle(nowMs, (user) => over.includes(user));
  return [HELD_MS, HELD_MISSED].map((metric) => sums[`${metric} ${by}`] ?? 0);
}

const GOING_ON = { over: "" };

for (const [name, words, expected, options] of [
  ["a VU that never waits misses nothing", "a:run:100 a:begin:50", [0, 0]],
  ["a VU misses an iteration for each iteration's time that it waits", "a:wait:250 a:run:100", [250, 2], GOING_ON],
  ["a shorter wait costs nothing yet", "a:wait:99 a:run:100", [99, 0], GOING_ON],
  ["the rests of waits add up", "a:wait:150 a:run:100 a:wait:50 a:run:100", [200, 2], GOING_ON],
  ["the waits of VUs add up", "ab:wait:100 ab:run:100", [200, 2], GOING_ON],
  ["a wait goes on over several turns", "a:wait:60 a:wait:60 a:run:100", [120, 1], GOING_ON],
  ["a VU owes nothing for another's wait", "b:wait:500 a:run:100", [500, 0], GOING_ON],
  ["a fast VU misses more than a slow one", "ab:wait:100 a:run:10 b:run:100", [200, 11], GOING_ON],
  ["a VU's own mean counts, and not that of all", "b:run:900 a:wait:200 a:run:100", [200, 2], GOING_ON],
  ["an iteration lasts as long as its pacing", "a:wait:1000 a:run:10", [1000, 2], { ...GOING_ON, pacingMs: 500 }],
  ["an iteration takes some time even if the clock stands", "a:wait:1.005 a:run:0", [1.005, 100], GOING_ON],
  ["a VU that waits at its end misses the start that was due", "a:run:100 a:wait:101", [101, 2]],
  ["a wait that moves a start past the end costs it", "a:run:100 a:wait:41 a:begin:60", [41, 1]],
  ["a wait that moves no start past the end is free", "a:run:100 a:wait:40 a:begin:60", [40, 0]],
  ["a wait before an unusually long iteration costs its part of one", "a:run:100 a:wait:50 a:begin:100", [50, 0.5]],
  ["a VU that never ran is taken to be like the others", "b:run:100 a:wait:300", [300, 3]],
  ["an iteration is taken to last 10 ms if none has ended", "a:wait:300", [300, 30]],
  ["a first iteration lasts at least as long as it has run", "a:wait:300 a:begin:600", [300, 0.5]],
  ["only the VUs whose time is over are settled", "ab:wait:300", [600, 30], { over: "a" }],
  ["the ceiling that has held a VU is named, also afterwards", "a:wait:200 a:run:100", [200, 2], { by: "vus" }],
])
  it(name, () => {
    const figures = play(words, options).map((figure) => Number(figure.toFixed(6)));
    assert.deepEqual(figures, expected);
  });
