// The messages between the load engine's main thread and its workers.

import type { SampleBatch } from "../../metrics/samples/batch.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import type { Allowed } from "../../plan/schedule/allowance.ts";
import type { Holds } from "../../plan/schedule/moving-vus.ts";
import type { Factor } from "../../plan/schedule/scaling.ts";
import type { Segment, Waits } from "../../plan/schedule/schedule.ts";
import type { Starts } from "../../plan/schedule/sequence.ts";
import type { Stripe } from "../../plan/schedule/stripe.ts";
import type { Passed, VuEvent } from "../../plan/schedule/vu-passing.ts";
import type { AbortKind, Plan } from "../../plan/types.ts";
import type { ArenaShape } from "../recording/arena-layout.ts";
import type { ArenaMemory } from "../recording/arena.ts";
import type { LogLine, Phase, PhaseResult, RunInputs } from "../resources.ts";

/** The settings that a worker receives when it is created. */
export interface WorkerSettings {
  /** Local time is monotonic milliseconds plus this base. */
  readonly clockBaseMs: number;
  /** The shared memory that holds the current swarm time offset and lease (clock.ts). */
  readonly clock: SharedArrayBuffer;
  /** The shared memory of the process's `Budget`. */
  readonly budget: SharedArrayBuffer;
  readonly guard: GuardPolicy;
  /** If true, the thread runs JavaScript tests instead of a plan's steps. */
  readonly runsScripts?: boolean;
  /** The index of this thread among the agent's load threads. */
  readonly index: number;
  /** The shared memory of the alarms that `precision: high` uses (alarm.ts). */
  readonly alarms: SharedArrayBuffer;
  /** The thread shows here that its event loop is responsive (watchdog.ts). */
  readonly pulse: SharedArrayBuffer;
  /** The number of messages posted to this worker. The worker polls it, which is cheaper than polling the port. */
  readonly posted: Int32Array;
  /** The shared counters of the thread's open connections and in-flight requests (open-count.ts). */
  readonly connections: SharedArrayBuffer;
}

/** What can change while a worker has a run: its end, its rate, and the worker's part of the load. */
export interface RunUpdate {
  readonly run: string;
  readonly endAtMs: number;
  readonly graceMs?: number | undefined;
  /** The ceilings, and the memory of `Limiter` if one of them bounds the rate or the VUs. */
  readonly allowed?: Allowed | undefined;
  readonly limiter?: SharedArrayBuffer | undefined;
  readonly factors?: readonly Factor[] | undefined;
  /** This thread's part of the load over time. Each segment gives a part and the time from which it applies. */
  readonly segments: readonly Segment[];
  /** For each scenario, the part of the load that this thread owns when the scenario starts. */
  readonly assigned: readonly Stripe[];
  readonly waits?: Waits;
  readonly setupDataAtMs?: number | undefined;
  /** The agreed starts of scenarios with `startAfter`, and the epoch of scenario-ends.ts. */
  readonly starts?: Starts | undefined;
  readonly epoch?: number;
}

/** Starts a run in a worker, possibly partway through the run. All times are in swarm time. */
export interface StartMessage extends RunUpdate {
  readonly kind: "start";
  readonly plan: Plan;
  readonly startAtMs: number;
  /** For each scenario, the time before which scheduled iterations are already handled or belong to another thread. */
  readonly fromMs: readonly number[];
  /** True if no other thread or process has run this thread's part of the load before. */
  readonly isFirst?: boolean;
  /**
   * `thread` is this thread's index. `ranges` are the shared tables of the iteration numbers and data rows that the
   * agent owns, in the order of `poolsOf`.
   */
  readonly thread: number;
  readonly ranges: readonly SharedArrayBuffer[];
  /** For each scenario, the memory of `FreeVus`. */
  readonly freeVus?: readonly SharedArrayBuffer[];
  /** The memory of `StopOrder`. A precompilation has none. */
  readonly stop?: SharedArrayBuffer;
  readonly ignoresLease: boolean;
  readonly inputs?: RunInputs | undefined;
  readonly shape: ArenaShape;
  readonly memory: ArenaMemory;
}

export interface RetargetMessage extends RunUpdate {
  readonly kind: "retarget";
}

/** Carries due iterations to the worker `thread`, from a worker or another agent whose VUs are all busy. */
export interface PassMessage {
  readonly kind: "pass";
  readonly run: string;
  readonly scenario: number;
  readonly thread: number;
  readonly isFromThread: boolean;
  readonly arrivals: readonly Passed[];
}

/** Tells a worker which of its VUs may still be running elsewhere. */
export interface WaitsMessage {
  readonly kind: "waits";
  readonly run: string;
  readonly waits: Waits;
}

/** Reports the VUs that a worker still runs although they have left its stripe. */
export interface HoldsMessage {
  readonly kind: "holds";
  readonly run: string;
  readonly holds: Holds;
}

/** Replaces the result of setup, for the iterations that start from now on. */
export interface RenewedMessage {
  readonly kind: "renewed";
  readonly run: string;
  readonly setupData: string | null;
}

/** Lists all scenarios that others start after, and that have no iteration left in a worker. */
export interface ScenariosEndedMessage {
  readonly kind: "scenarios-ended";
  readonly run: string;
  readonly scenarios: readonly number[];
  readonly epoch: number;
}

/** Wakes a worker after swarm time has shifted, because its next iteration may now be due earlier. */
export interface WakeMessage {
  readonly kind: "wake";
}

/** Makes a worker load the drivers of a plan, or a script with its init code, ahead of the run, because that can take long. */
export interface PreloadMessage {
  readonly kind: "preload";
  readonly run: string;
  readonly plan: Plan;
  readonly inputs: RunInputs;
}

export type ToWorker =
  | PreloadMessage
  | StartMessage
  | RetargetMessage
  | PassMessage
  | WaitsMessage
  | RenewedMessage
  | WakeMessage
  /** Memory is short, and has fallen further. */
  | { readonly kind: "free-memory" };

/** Reports that the worker has finished a run: nothing is in flight, nothing more will start, and its counts are final. */
export interface FinishedMessage {
  readonly kind: "finished";
  readonly run: string;
}

/** Reports that the thread has started and is ready. It now handles the messages that were sent to it earlier. */
export interface ReadyMessage {
  readonly kind: "ready";
}

/** A message from the code of a run to the main thread. Secrets in its texts are already masked. */
export type Notice =
  | { readonly kind: "log"; readonly run: string; readonly line: LogLine }
  | { readonly kind: "samples"; readonly run: string; readonly batch: SampleBatch }
  | { readonly kind: "left-out"; readonly run: string; readonly lines: number }
  | { readonly kind: "abort"; readonly run: string; readonly reason: string; readonly why: AbortKind };

/** Reports that a thread has used up the iteration numbers that the agent has reserved so far. */
export interface LimitedMessage {
  readonly kind: "limited";
  readonly run: string;
}

export type FromWorker =
  | LimitedMessage
  | PassMessage
  | HoldsMessage
  | ScenariosEndedMessage
  | { readonly kind: "vus"; readonly event: VuEvent }
  | { readonly kind: "preloaded"; readonly vuBytes: number }
  | FinishedMessage
  | ReadyMessage
  | Notice;

/** The settings of the thread that runs one setup or teardown. */
export interface PhaseSettings {
  readonly isPhase: true;
  readonly phase: Phase;
  readonly run: string;
  readonly plan: Plan;
  readonly inputs: RunInputs;
  readonly guard: GuardPolicy;
  readonly memory: ArenaMemory;
}

export interface PhaseEnd extends Omit<PhaseResult, "series"> {
  /** The first credentials in `data`. The phase's own thread finds them, because searching a large result takes long. */
  readonly credentials?: readonly string[];
}

export type FromPhase = ReadyMessage | Notice | { readonly kind: "ended"; readonly end: PhaseEnd };
