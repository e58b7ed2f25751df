// Collects a thread's garbage on request. V8 does not count shared memory when it decides whether to collect, so an
// idle thread would keep the files of every past run alive.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

let collect: (() => void) | undefined;

/** Pauses the calling thread for some tens of milliseconds. */
export function collectGarbage(): void {
  if (collect === undefined) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("gc") as () => void;
  }
  collect();
}
