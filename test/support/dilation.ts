// Slows down time for this process and its children, so that two cores can stand in for many (Gupta et al., "To
// Infinity and Beyond: Time-Warped Network Emulation", NSDI 2006).
//
// The kernel's timers do not slow down. Netns scales TCP's minimum retransmission timeout to match, but a SYN is still
// retransmitted after one real second.
// Needs: faketime

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";

/** The preloaded faketime library reads these variables, so a child with its own environment needs them too. */
const ENVIRONMENT = ["LD_PRELOAD", "FAKETIME", "FAKETIME_SHARED"];
const MAX_FACTOR = 100;

/** Returns how many real seconds one second of this process takes. */
export function slower(environment: NodeJS.ProcessEnv = process.env): number {
  return environment["FAKETIME"] === undefined ? 1 : wanted(environment);
}

/**
 * Returns true if `CHAOS_SLOWER` asks for slow time and this process does not have it yet. Throws if the value is
 * invalid.
 */
export function mustSlowDown(environment: NodeJS.ProcessEnv = process.env): boolean {
  return wanted(environment) > slower(environment);
}

function wanted(environment: NodeJS.ProcessEnv): number {
  const factor = Number(environment["CHAOS_SLOWER"] ?? 1);
  if (factor >= 1 && factor <= MAX_FACTOR) return factor;
  throw new Error(`CHAOS_SLOWER must be a number from 1 to ${MAX_FACTOR}`);
}

/** Returns the reason why time cannot be slowed down, or null if it can. */
export function faketimeMissing(): string | null {
  try {
    execFileSync("faketime", ["--version"], { stdio: "ignore" });
    return null;
  } catch {
    return "faketime is not installed (apt-get install faketime)";
  }
}

/** Runs this program again in slow time, and resolves to its exit code. */
export async function again(): Promise<number> {
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const child = spawn("faketime", ["-f", `+0 x${1 / wanted(process.env)}`, ...program], { stdio: "inherit" });
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}

/** Returns the variables that make a child's time pass at the same speed as this process's. */
export function sameTime(environment: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  return Object.fromEntries(ENVIRONMENT.filter((name) => name in environment).map((name) => [name, environment[name]]));
}
