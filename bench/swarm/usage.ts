// Reads what an agent's process has used so far from the kernel's counters.

import { readdirSync, readFileSync } from "node:fs";

/** The CPU times in /proc count this many ticks per second (USER_HZ) on every Linux. */
const USER_HZ = 100;

/** All of these only grow, so the difference of two readings is the use in between. */
export interface Usage {
  readonly cpuSeconds: number;
  readonly mainSeconds: number;
  /** The compiler and the garbage collector work in V8's helper threads. */
  readonly helperSeconds: number;
  /** The number of times that a thread has gone to sleep, and so has had to be woken. */
  readonly wakeUps: number;
  /** The bytes that the agent's host has sent, with the headers of all layers and with the load. */
  readonly sentBytes: number;
}

export function usageOf(pid: number): Usage {
  const read = (file: string): string => readFileSync(`/proc/${pid}/${file}`, "latin1");
  const stat = read("stat").split(") ")[1]!.split(" ");
  let [mainSeconds, helperSeconds, wakeUps] = [0, 0, 0];
  for (const task of readdirSync(`/proc/${pid}/task`)) {
    const status = read(`task/${task}/status`);
    const seconds = parseInt(read(`task/${task}/schedstat`)) / 1e9;
    if (Number(task) === pid) mainSeconds = seconds;
    else if (/^Name:.*V8Worker/.test(status)) helperSeconds += seconds;
    wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)![1]);
  }
  const sentBytes = Number(/eth0:(.*)/.exec(read("net/dev"))![1]!.trim().split(/\s+/)[8]);
  return {
    cpuSeconds: (Number(stat[11]) + Number(stat[12])) / USER_HZ,
    mainSeconds,
    helperSeconds,
    wakeUps,
    sentBytes,
  };
}

/** Returns the resident memory of a process, and the part of it that is its own, without the pages of Node's binary. */
export function memoryOf(pid: number): { readonly residentMB: number; readonly ownMB: number } {
  const status = readFileSync(`/proc/${pid}/status`, "latin1");
  const megabytes = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)![1]) / 1024;
  return { residentMB: megabytes("VmRSS"), ownMB: megabytes("RssAnon") };
}
