// Compares the cost of commands that run at full speed. A shared machine changes its speed by up to a factor of two
// within seconds, so the commands run together, and all but one are stopped at any moment.

import { setTimeout as sleep } from "node:timers/promises";
import { sized } from "../options.ts";
import { type Command, hasFinished, measure } from "./measure.ts";
import type { Target } from "./target.ts";

const TURN_MS = 250;
/** The first seconds of each command are not measured, because V8 is still compiling. */
const WARM_UP_SECONDS = sized(8, 0);
const GRACE_MS = 60_000;

export interface Speed {
  readonly perCpuSecond: number;
  readonly peakMB: number;
}

/** Returns the command for a test that lasts this long. */
export type TimedCommand = (testSeconds: number) => Command;

/** Measures each command for `seconds` of its own turns. */
export async function inTurns(commands: readonly TimedCommand[], seconds: number, target: Target): Promise<Speed[]> {
  const testSeconds = commands.length * (WARM_UP_SECONDS + seconds) + 1;
  const runs = commands.map((command) => start(command(testSeconds), testSeconds * 1000 + GRACE_MS));
  const endMs = performance.now() + 1000 * (testSeconds - 1);
  try {
    for (const run of runs) run.signal("SIGSTOP");
    // A command that starts slowly still gets its turns.
    while (performance.now() < endMs || runs.some((run) => run.requests === 0 && !run.hasEnded))
      for (const run of runs) {
        const before = { requests: await target.counted(), cpuSeconds: run.cpuSecondsNow() };
        run.signal("SIGCONT");
        await sleep(TURN_MS);
        run.signal("SIGSTOP");
        const requests = await settledCount(target);
        if (performance.now() < endMs - 1000 * runs.length * seconds) continue;
        run.requests += requests - before.requests;
        // The CPU time of a process that has exited is no longer counted.
        run.cpuSeconds += Math.max(0, run.cpuSecondsNow() - before.cpuSeconds);
      }
  } finally {
    for (const run of runs) run.signal("SIGCONT");
  }
  return Array.fromAsync(runs, async ({ cost, requests, cpuSeconds }) => {
    const ended = await cost;
    const { exitCode, output, peakMB } = ended;
    if (!hasFinished(ended) || requests === 0)
      throw new Error(`${requests} requests, exit code ${exitCode}: ${output}`);
    return { perCpuSecond: requests / cpuSeconds, peakMB };
  });
}

/** Waits until the target has served what was on its way, and returns its count without these requests for it. */
async function settledCount(target: Target): Promise<number> {
  for (let asked = 1, last = -1; ; asked++) {
    const count = (await target.counted()) - asked;
    if (count === last) return count;
    last = count;
  }
}

function start(command: Command, timeoutMs: number) {
  let group = 0;
  let cpuSecondsNow = (): number => 0;
  const onStart = (cpuSeconds: () => number, pid: number): void => {
    cpuSecondsNow = cpuSeconds;
    group = pid;
  };
  const cost = measure(command, timeoutMs, { onStart });
  const signal = (name: NodeJS.Signals): void => {
    try {
      process.kill(-group, name);
    } catch {
      // The command has ended, and its exit code says why.
    }
  };
  const run = { cost, signal, cpuSecondsNow, requests: 0, cpuSeconds: 0, hasEnded: false };
  const end = (): void => void (run.hasEnded = true);
  cost.then(end, end);
  return run;
}
