// Tests time dilation, which slows the clocks of a process and its children by a common factor relative to the kernel's
// clock.
// Kind: real-time, because it measures time.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";
import { faketimeMissing, mustSlowDown, sameTime, slower } from "../support/dilation.ts";

const missing = faketimeMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;
const FACTOR = 8;
const SLEEP_MS = 250;

/**
 * This program restarts itself in dilated time, times a sleep against the kernel's undilated clock, and reads the clock
 * of a child process.
 */
const PROGRAM = `
  const { again, mustSlowDown, sameTime, slower } = await import(${JSON.stringify(new URL("../support/dilation.ts", import.meta.url).href)});
  const { execFileSync } = await import("node:child_process");
  const { readFileSync } = await import("node:fs");
  if (mustSlowDown()) process.exit(await again());
  const kernelMs = () => 1000 * Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]);
  const [sinceMs, sinceKernelMs] = [performance.now(), kernelMs()];
  await new Promise((resolve) => setTimeout(resolve, ${SLEEP_MS}));
  const [sleptMs, sleptKernelMs] = [performance.now() - sinceMs, kernelMs() - sinceKernelMs];
  const before = Date.now();
  const child = Number(execFileSync(process.execPath, ["-p", "Date.now()"], { env: sameTime(), encoding: "utf8" }));
  console.log(JSON.stringify({ factor: slower(), sleptMs, sleptKernelMs, before, child, after: Date.now() }));
`;

describe("the time dilation factor", () => {
  const rows: readonly [string, NodeJS.ProcessEnv, boolean, number][] = [
    ["is 1 if CHAOS_SLOWER is not set", {}, false, 1],
    ["is still 1 before the restart under faketime", { CHAOS_SLOWER: "8" }, true, 1],
    ["is 8 after the restart under faketime", { CHAOS_SLOWER: "8", FAKETIME: "+0 x0.125" }, false, 8],
    ["is 1 if CHAOS_SLOWER is 1", { CHAOS_SLOWER: "1" }, false, 1],
  ];
  for (const [name, environment, must, factor] of rows) {
    it(name, () => assert.deepEqual([mustSlowDown(environment), slower(environment)], [must, factor]));
  }
  for (const text of ["0.5", "-3", "much", "1000", ""]) {
    it(`is rejected if it is "${text}"`, () =>
      assert.throws(() => mustSlowDown({ CHAOS_SLOWER: text }), /a number from 1 to 100/));
  }

  it("is passed on to child processes without the rest of the environment", () => {
    assert.deepEqual(sameTime({ FAKETIME: "+0 x0.5", LD_PRELOAD: "lib", HOME: "/root" }), {
      LD_PRELOAD: "lib",
      FAKETIME: "+0 x0.5",
    });
  });
});

describe("a program in dilated time", { skip }, () => {
  it("sleeps longer by the dilation factor and shares its clock with its children", () => {
    assert.equal(missing, null, "CI must have faketime");
    const environment = { ...process.env, CHAOS_SLOWER: String(FACTOR) };
    const text = execFileSync(process.execPath, ["--input-type=module", "-e", PROGRAM], {
      env: environment,
      encoding: "utf8",
    });
    const { factor, sleptMs, sleptKernelMs, before, child, after } = JSON.parse(text);
    assert.equal(factor, FACTOR);
    // Timers may fire a millisecond early, and /proc/uptime has a resolution of 10 ms.
    assert.ok(sleptMs >= SLEEP_MS - 1, `${sleptMs} ms`);
    assert.ok(sleptKernelMs >= FACTOR * (SLEEP_MS - 1) - 20, `${sleptKernelMs} ms by the kernel's clock`);
    assert.ok(before <= child && child <= after, `${before} <= ${child} <= ${after}`);
  });
});
