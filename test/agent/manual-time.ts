// Lets a test move the time of code that sleeps with node:timers/promises.

import { syncBuiltinESMExports } from "node:module";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

/** Returns a function that lets time pass, in steps of 250 ms so that one sleep can follow another. */
export function manualTime(t: TestContext): (ms: number) => Promise<void> {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.timers.reset();
    syncBuiltinESMExports();
  });
  return async (ms) => {
    await nextTurn();
    for (let leftMs = ms; leftMs > 0; leftMs -= 250) {
      nowMs += 250;
      t.mock.timers.tick(250);
      await nextTurn();
    }
  };
}
