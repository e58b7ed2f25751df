// Finds, signals and inspects a process together with its descendants, such as an agent's sandboxes. It needs Linux.

import { readdirSync, readFileSync } from "node:fs";

/** Returns one file of each of a process's threads, by thread id. A process or thread may end at any moment. */
export function ofThreads(pid: number, file: string): [string, string][] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((id) => [id, readFileSync(`/proc/${pid}/task/${id}/${file}`, "utf8")]);
  } catch {
    return [];
  }
}

export function family(pid: number): number[] {
  const children = ofThreads(pid, "children").flatMap(([, text]) => text.split(" ").filter(Boolean).map(Number));
  return [pid, ...children.flatMap(family)];
}

export function signalFamily(pid: number, signal: NodeJS.Signals): void {
  for (const each of family(pid)) {
    try {
      process.kill(each, signal);
    } catch {
      // It has ended meanwhile.
    }
  }
}

export function isFamilyAsleep(pid: number): boolean {
  return family(pid).every((each) => ofThreads(each, "stat").every(([, stat]) => !/\) [RD] /.test(stat)));
}

/** Returns true if no thread runs or sleeps any more. One that waits for a stopped child to start has the state D. */
export function isFamilyStopped(pid: number): boolean {
  return family(pid).every((each) => ofThreads(each, "stat").every(([, stat]) => !/\) [RS] /.test(stat)));
}
