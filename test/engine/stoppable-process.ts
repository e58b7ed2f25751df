// Forks and controls stoppable.ts, a load engine in a separate process that tests can suspend.

import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Command, ChildMessage } from "./stoppable.ts";

export interface Stoppable {
  readonly child: ChildProcess;
  /** Resolves when the process sends a message that matches the predicate. */
  waitFor(wanted: (message: ChildMessage) => boolean): Promise<void>;
  /** Sends a command to the process, and resolves once the process has executed it. */
  send(one: Command): Promise<void>;
}

export function forkStoppable(): Stoppable {
  const child = fork(fileURLToPath(new URL("./stoppable.ts", import.meta.url)));
  const waitFor = (wanted: (message: ChildMessage) => boolean): Promise<void> =>
    new Promise((resolve) => {
      const onMessage = (one: ChildMessage): void => {
        if (!wanted(one)) return;
        child.off("message", onMessage);
        resolve();
      };
      child.on("message", onMessage);
    });
  const send = (one: Command): Promise<void> => {
    const done = waitFor((reply) => "done" in reply);
    child.send(one);
    return done;
  };
  return { child, waitFor, send };
}
