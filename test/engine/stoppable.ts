// A child process that runs a load engine, for tests that suspend it. The parent sends it assignments and leases.

import { LoadEngine } from "../../node/engine/engine.ts";
import type { Assignment } from "../../node/plan/schedule/schedule.ts";
import { CLOCK_BASE_MS } from "./support.ts";

/** A command from the parent. The child acknowledges each command in order. */
export type Command = { readonly assign: Assignment } | { readonly leaseUntilMs: number };

/** A message to the parent. `done` acknowledges a command, and `late` reports the late drops so far once a second. */
export type ChildMessage = { readonly done: true } | { readonly late: number };

const report = (message: ChildMessage) => process.send!(message);
const engine = new LoadEngine({
  member: "stoppable",
  workers: 2,
  clockBaseMs: CLOCK_BASE_MS,
  guard: { loopbackOnly: true },
  onSnapshot: ({ totals }) => report({ late: totals.scenarios[0]!.dropped[0]! }),
  onError: (error) => {
    throw error;
  },
});
await engine.prepare();
process.on("message", (command: Command) => {
  if ("assign" in command) engine.assign(command.assign);
  else engine.setLease(command.leaseUntilMs);
  report({ done: true });
});
process.on("disconnect", () => process.exit());
report({ done: true });
