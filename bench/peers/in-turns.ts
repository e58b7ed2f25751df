// Compares the cost of commands that run at full speed. A shared machine changes its speed by up to a factor of two
// within seconds, so the commands run together, and all but one are stopped at any moment.

import { setTimeout as sleep } from "node:timers/promises";
import { sized } from "../options.ts";
import { childrenOf, type Command, hasFinished, measure } from "./measure.ts";
import { median } from "./results.ts";
import type { Target } from "./target.ts";

const TURN_MS = 250;
/** The first seconds of each command are not measured, because V8 is still compiling. */
const WARM_UP_SECONDS = 8;
const GRACE_MS = 60_000;

export interface Speed {
  readonly perCpuSecond: number;
  /** The same figure for each round. */
  readonly byRound: readonly number[];
  readonly peakMB: number;
}

type Counter = Pick<Target, "counted">;

/** Returns the command for a test that lasts this long. */
export type TimedCommand = (testSeconds: number) => Command;

/** Starts each command once, and measures it for `seconds` of its own turns in each round. */
export async function inTurns(
  commands: readonly TimedCommand[],
  seconds: number,
  target: Counter,
  { rounds = 1, warmUpSeconds = WARM_UP_SECONDS } = {},
): Promise<Speed[]> {
  const roundMs = 1000 * commands.length * seconds;
  const testSeconds = commands.length * (sized(warmUpSeconds, 0) + rounds * seconds) + 1;
  const runs = commands.map((command) => start(command(testSeconds), testSeconds * 1000 + GRACE_MS, rounds));
  const measuredFromMs = performance.now() + 1000 * (testSeconds - 1) - rounds * roundMs;
  try {
    for (const run of runs) run.signal("SIGSTOP");
    for (let round = -1; round < rounds;) {
      for (const run of runs) {
        const before = { requests: await target.counted(), cpuSeconds: run.cpuSecondsNow() };
        run.signal("SIGCONT");
        await sleep(TURN_MS);
        run.signal("SIGSTOP");
        const requests = await settledCount(target);
        if (round < 0) continue;
        run.requests[round]! += requests - before.requests;
        // The CPU time of a process that has exited is no longer counted.
        run.cpuSeconds[round]! += Math.max(0, run.cpuSecondsNow() - before.cpuSeconds);
      }
      // A command that starts slowly still gets its turns.
      const isStarting = runs.some((run) => run.requests[round] === 0 && !run.hasEnded);
      if (!isStarting && performance.now() >= measuredFromMs + (round + 1) * roundMs) round++;
    }
  } finally {
    for (const run of runs) run.signal("SIGCONT");
  }
  return Array.fromAsync(runs, async ({ cost, requests, cpuSeconds }) => {
    const ended = await cost;
    const { exitCode, output, peakMB } = ended;
    if (!hasFinished(ended) || requests.includes(0))
      throw new Error(`${requests} requests, exit code ${exitCode}: ${output}`);
    const byRound = requests.map((count, round) => count / cpuSeconds[round]!);
    return { perCpuSecond: median(byRound), byRound, peakMB };
  });
}

export function ratiosOf(ours: Speed, theirs: Speed): number[] {
  return ours.byRound.map((speed, round) => speed / theirs.byRound[round]!);
}

/** Waits until the target has served what was on its way, and returns its count without these requests for it. */
async function settledCount(target: Counter): Promise<number> {
  for (let asked = 1, last = -1; ; asked++) {
    const count = (await target.counted()) - asked;
    if (count === last) return count;
    last = count;
  }
}

function start(command: Command, timeoutMs: number, rounds: number) {
  let shell = 0;
  let cpuSecondsNow = (): number => 0;
  const onStart = (cpuSeconds: () => number, pid: number): void => {
    cpuSecondsNow = cpuSeconds;
    shell = pid;
  };
  const cost = measure(command, timeoutMs, { onStart });
  // A child process may lead a process group of its own.
  const signal = (name: NodeJS.Signals, pid = shell): void => {
    try {
      process.kill(pid, name);
    } catch {
      // The process has ended, and the command's exit code says why.
    }
    for (const child of childrenOf(pid)) signal(name, child);
  };
  const zeros = (): number[] => Array<number>(rounds).fill(0);
  const run = { cost, signal, cpuSecondsNow, requests: zeros(), cpuSeconds: zeros(), hasEnded: false };
  const end = (): void => void (run.hasEnded = true);
  cost.then(end, end);
  return run;
}
