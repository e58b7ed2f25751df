// Defines what a tool whose tests run in child processes gives the engine, and what those processes send.
//
// A process gets its `setup` message and answers with "ready". Then it gets "lease" (`untilMs`), "users" (`startMs`,
// `isLate`, its `stripe` and the fields of `usersAt`) and at last "end" (`isGraceful`, `graceMs`, `isLeaving`, and
// `isStopped` if what it cuts off is no failure). Times are on the process's monotonic clock, so a message keeps its
// meaning however long it waits in the pipe.
//
// "users" also says when the stripe last changed (`sinceMs`). The process starts only users that are in the stripe `open`
// and not in `held`, because the others may still be running elsewhere. It answers each change with "holds": that
// `sinceMs`, and the users that it still runs outside its stripe (plan/schedule/moving-vus.ts). `firstPlaces` has the
// place of each scenario's first user (plan/schedule/vu-placement.ts). If the swarm has ceilings, they are in `allowed`
// (plan/schedule/allowance.ts). The process keeps to its part of them, and its lease ends at the one on the duration.
//
// If agents divide iteration numbers among themselves (plan/schedule/pools.ts), the test must have one process. That
// process gets "ranges", which lists its VUs. It fetches "numbers" with "want", or the "starts" of arrivals with "upcoming",
// reports those that are "late", and answers "recall" with "unused" (child-ranges.ts).
//
// If the plan has a setup or a teardown, a process may get "phase" (`phase`, and setup's `data`) and "cancel", and
// answers with "phaseEnded". Before the load it gets "setupData" (`data`). With a teardown it stays until "exit".
//
// If the run has a mailbox, a process may at any time "post" to the command that follows the run. It gets that
// command's messages as "letter" (`data`), and "follower" (`isPresent`) when the command is gone or back.
//
// A process may "share" values with processes on other agents. It must wait for the reply, "shared", to share again.

import type { VuLists } from "../../plan/schedule/moving-vus.ts";
import type { Factor } from "../../plan/schedule/scaling.ts";
import type { Scenario } from "../../plan/types.ts";
import type { Letter } from "../mailbox/mail-schema.ts";
import type { Arena } from "../recording/arena.ts";
import type { Credentials } from "../recording/credentials.ts";
import type { HeldBack } from "../recording/held-back.ts";
import type { LogLine, Phase } from "../resources.ts";
import type { ValuesRequest } from "../threads/process-engine.ts";
import type { AboutNumbers } from "./child-ranges.ts";
import type { Command, OnOutput } from "./process.ts";
import type { RunFolder, Uses } from "./run-folder.ts";
import type { SlowSighting } from "./sightings.ts";

/** What happened in a process during the `elapsedMs` before `atMs`. Each tool extends this with its results. */
export interface ChildBatch {
  readonly kind: "batch";
  readonly atMs: number;
  readonly elapsedMs: number;
  readonly busyMs: number;
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly lines: readonly LogLine[];
  readonly leftOut: number;
  readonly refused: readonly string[];
  /** Absent if the process works in the user's own folder. */
  readonly uses?: Uses;
  /** True once the users can start. From then on, the process must send a message every few seconds. */
  readonly hasStarted: boolean;
  readonly isLast: boolean;
  /** For each scenario of the plan, the number of users that should run but cannot. Their time counts as lost. */
  readonly blockedUsers?: readonly number[];
  /**
   * The names of some requests that are in flight, each with the time since its last sign of the target. That is 0 for
   * one whose bytes are moving.
   */
  readonly waiting?: readonly (readonly [name: string, waitedMs: number])[];
  /** For each request that has waited for the process itself, the most that this can have added to its duration. */
  readonly addedMs?: readonly number[];
  /** The length of each period in which the process was kept from running. */
  readonly pausesMs?: readonly number[];
  readonly slowest?: readonly SlowSighting[];
  readonly heldBack?: readonly HeldBack[];
  /** The `version` of the latest "ranges", if the process has nothing left to do. */
  readonly idleVersion?: number;
}

/** A message from a child process. "quit" ends the run normally, and "abort" ends it as failed. */
export type FromChild =
  | { readonly kind: "ready"; readonly hosts: readonly string[]; readonly atMs: number }
  | { readonly kind: "failed"; readonly message: string; readonly file: string | null; readonly line: number | null }
  /** "starting" is sent just before the first users start, because they may block the process for seconds. */
  | { readonly kind: "alive" | "starting" | "quit" }
  | { readonly kind: "post"; readonly data: string; readonly isUrgent: boolean }
  | ({ readonly kind: "share" } & ValuesRequest)
  /** `sinceMs` is null if the process will start no more users. `vus` then lists all that have not ended. */
  | { readonly kind: "holds"; readonly sinceMs: number | null; readonly vus: VuLists }
  | { readonly kind: "abort"; readonly reason: string }
  /** The test has read a variable that stayed with its user (recording/unsent.ts). The code that read it waits. */
  | { readonly kind: "unsent"; readonly name: string }
  /** The test has copied or listed the variables, and these addresses stayed with its user. The code waits too. */
  | { readonly kind: "listed"; readonly names: readonly string[] }
  | { readonly kind: "phaseEnded"; readonly data: string | null; readonly error: string | null }
  | AboutNumbers
  | ChildBatch;

/** One run of a test on this agent. */
export interface ChildTest {
  /** The name for the test in messages to the user, such as "the test file". */
  readonly subject: string;
  readonly processes: number;
  readonly command: Command;
  /** The scenarios for which VU time is counted. The test may append a scenario once it learns its start time. */
  readonly metered: readonly Scenario[];
  readonly hasTeardown?: boolean;
  /** If true, a process gets "interrupt" when a stop interrupts its users. Otherwise it ends them as its tool does. */
  readonly isInterruptible?: boolean;
  /** Receives what the processes print. By default, their output goes into the run's log. */
  readonly onOutput?: OnOutput | undefined;
  /** Turns a printed line into a line of the log. By default, its level is "info". */
  lineOf?(text: string): LogLine;
  /** `pack` adds to the result of setup what the agent knows. `unpack` takes that out before a process gets the result. */
  readonly setupResult?: Record<"pack" | "unpack", (data: string) => string>;
  /** Receives the messages of the command that follows the run. If it returns false, one goes to its process. */
  onLetter?(letter: Letter, run: RunControl): boolean;
  /** If true, the test only receives messages, so it loses nothing if no command follows the run. */
  readonly needsNoCommand?: boolean;
  /** The processes get their `setup` message once the folder is ready. It takes the `uses` of their batches. */
  readonly folder?: RunFolder | null;
  /** The agent waits for this when all processes have loaded the test, and when the last one has ended. */
  settle?(moment: "loaded" | "ended"): Promise<void>;
  setup(index: number): object;
  /** Returns the users that the whole swarm should be running at `elapsedMs`, which never decreases between calls. */
  usersAt(elapsedMs: number, factors: readonly Factor[]): object;
  /**
   * Returns a recorder for the batches of one process and of its replacements. `record` returns the shortest duration of
   * the batch's requests, or Infinity if it has none.
   */
  recorderOf(arena: Arena, phase?: Phase): { record(batch: ChildBatch, interval: number, atMs: number): number };
  /** Receives the messages that are specific to the tool. */
  onMessage(message: { readonly kind: string }, index: number, run: RunControl): void;
  /** The engine gives these to each recorder, and adds those that setup has returned. */
  readonly credentials?: Credentials;
  /** Rewrites a text from the process for the log. It masks credentials, and removes the temporary folder from paths. */
  shown(text: string): string;
  /** This is called when no process is left. */
  remove(): void;
}

export interface RunControl {
  readonly isEnding: boolean;
  /** Sends a message to every ready process. It replaces any queued message of the same `kind`. */
  broadcast<M extends { readonly kind: string }>(message: M): void;
  /** Counts the VU time up to now, and then calls `change`, which alters what `usersAt` returns. */
  retarget(change: (elapsedMs: number, isLate: boolean) => void): void;
}
