// Tests the priority of V8's helper threads as the kernel reports it.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { it } from "node:test";
import { lowerHelperThreads, NICE_INCREMENT } from "../../../node/engine/threads/helper-threads.ts";
import { startEngine } from "../support.ts";

/** Returns the nice values of this process's helper threads or of its other threads, skipping any that have exited. */
function niceOf(isHelper: boolean): number[] {
  return readdirSync("/proc/self/task").flatMap((task) => {
    try {
      const [, name, rest] = /^\d+ \((.*)\) (.*)$/s.exec(readFileSync(`/proc/self/task/${task}/stat`, "latin1"))!;
      // The nice value is field 19 in proc(5), counted from 1, and `rest` starts at field 3.
      return name!.includes("V8Worker") === isHelper ? [Number(rest!.split(" ")[16])] : [];
    } catch {
      return [];
    }
  });
}

const skip = process.platform === "linux" ? false : "only Linux has per-thread nice values";

it(
  "starting an engine's threads lowers the priority of V8's helper threads and of no other thread",
  { skip },
  async () => {
    const own = getPriority();
    const helpers = niceOf(true);
    assert.ok(helpers.length > 0, "V8's helper threads have a different name in this Node version");
    await using harness = startEngine();
    await harness.engine.prepare();
    const lowered = Math.min(19, own + NICE_INCREMENT);
    assert.deepEqual(new Set(niceOf(true)), new Set([lowered]));
    assert.deepEqual(new Set(niceOf(false)), new Set([own]));
    // A second call does not lower the priority any further.
    lowerHelperThreads();
    assert.deepEqual(new Set(niceOf(true)), new Set([lowered]));
  },
);
