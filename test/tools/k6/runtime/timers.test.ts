// Tests that a VU's timers run in the order in which they are due, in whatever order Node rings their alarms.
// Kind: simulated, because the test sets the clock and rings the alarms.

import assert from "node:assert/strict";
import { it } from "node:test";
import { timersModule } from "../../../../node/tools/k6/runtime/modules/timers.ts";

/** Returns the module, with a log and the means to let time pass and to ring the alarms, the latest first. */
function timersOf(t) {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const [alarms, log] = [[], []];
  const loop = {
    epoch: 0,
    schedule: (delayMs, ring) => alarms[alarms.push({ delayMs, ring }) - 1],
    unschedule: (alarm) => alarms.splice(alarms.indexOf(alarm), 1),
  };
  const timers = timersModule({ loop, script: { options: {} } });
  const after = (delayMs, word) => timers.setTimeout((text) => log.push(text), delayMs, word);
  const ring = () => alarms.pop().ring();
  const ringAll = () => {
    while (alarms.length > 0) ring();
    return log.join("");
  };
  return { ...timers, loop, alarms, log, after, ring, ringAll, pass: (ms) => (nowMs += ms) };
}

for (const [name, delays, expected] of [
  ["the shorter delay runs first", { a: 2, b: 3, c: 1 }, "cab"],
  ["equal delays run in the order of their calls", { a: 1, b: 1, c: 1 }, "abc"],
  ["a delay that is missing, negative or no number is none", { a: 1, b: undefined, c: -5, d: "soon" }, "bcda"],
  ["a delay may be a text", { a: "10", b: "9" }, "ba"],
])
  it(name, (t) => {
    const { after, ringAll } = timersOf(t);
    for (const [word, delayMs] of Object.entries(delays)) after(delayMs, word);
    assert.equal(ringAll(), expected);
  });

it("a delay counts from its call", (t) => {
  const { after, pass, ringAll } = timersOf(t);
  after(10, "a");
  pass(8);
  after(5, "b");
  assert.equal(ringAll(), "ab");
});

it("a cleared timer leaves no alarm, even if it has taken over another's", (t) => {
  const { after, clearTimeout, alarms, ring, log } = timersOf(t);
  after(1, "a");
  const id = after(2, "b");
  ring();
  for (const each of [id, id, undefined]) clearTimeout(each);
  assert.deepEqual([log, alarms], [["a"], []]);
});

it("the alarm of a cleared timer does not run another one early", (t) => {
  const { after, clearTimeout, alarms, log, ringAll } = timersOf(t);
  const id = after(1, "a");
  after(50, "b");
  const [rung] = alarms;
  clearTimeout(id);
  rung.ring();
  assert.deepEqual(log, []);
  assert.equal(ringAll(), "b");
});

it("an interval repeats until it clears itself, and leaves the other timers alone", (t) => {
  const { after, setInterval, clearInterval, log, alarms, ring, ringAll } = timersOf(t);
  after(50, "b");
  const id = setInterval(() => log.push("a") === 3 && clearInterval(id), 1);
  for (let i = 0; i < 3; i++) ring();
  assert.deepEqual([alarms.length, ringAll()], [1, "aaab"]);
});

it("the timers of an interrupted iteration do not run in the next one", (t) => {
  const { after, clearTimeout, loop, alarms, ringAll } = timersOf(t);
  const id = after(1, "a");
  alarms.length = 0;
  loop.epoch++;
  after(2, "b");
  clearTimeout(id);
  assert.equal(ringAll(), "b");
});

it("a callback that is no function is refused in k6's words", (t) => {
  assert.throws(
    () => timersOf(t).setInterval("code", 1),
    /^TypeError: setInterval's callback isn't a callable function$/,
  );
});
