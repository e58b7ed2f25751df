// The messages between a sandbox process and the process that started it.

import type { Budget } from "../../budget/budget.ts";
import type { OpenCounts } from "../../budget/open-count.ts";
import type { Limits } from "../../budget/sizes.ts";
import type { Interval, Snapshot } from "../../metrics/results.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import type { Series } from "../../metrics/series/series.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import type { Holds } from "../../plan/schedule/moving-vus.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Pass, VuEvent } from "../../plan/schedule/vu-passing.ts";
import type { AbortKind, Plan } from "../../plan/types.ts";
import type { FileToSave, FromBrowser, ToBrowser } from "../browser/messages.ts";
import type { Measured } from "../recording/report.ts";
import type { LogLine, Phase, PhaseResult, RunInputs } from "../resources.ts";
import type { AgentMemory } from "../threads/process-engine.ts";
import type { ListChanges } from "./list-changes.ts";
import type { SeriesChanges } from "./series-changes.ts";

/** The files are sent once, in chunks, before the first message that needs them. */
export type InputsWithoutFiles = Omit<RunInputs, "files">;

export interface EngineSettings {
  readonly limits: Limits;
  readonly member: string;
  readonly workers: number;
  readonly clockBaseMs: number;
  readonly guard: GuardPolicy;
}

export interface ScriptOfRun {
  readonly run: string;
  readonly plan: Plan;
  readonly inputs: InputsWithoutFiles;
}

export type ToEngine =
  /** The words are a copy of the agent's `SharedClock.memory`. */
  | { readonly kind: "clock"; readonly words: BigInt64Array }
  /** Starts the load threads. If `test` is given, they also load its script. */
  | { readonly kind: "prepare"; readonly id: number; readonly test?: ScriptOfRun }
  | {
      readonly kind: "assign";
      readonly assignment: Assignment;
      readonly inputs: InputsWithoutFiles;
      readonly isResumed: boolean;
    }
  | (ScriptOfRun & { readonly kind: "phase"; readonly id: number; readonly phase: Phase })
  | { readonly kind: "pass"; readonly pass: Pass }
  | { readonly kind: "browser"; readonly message: FromBrowser }
  | { readonly kind: "cancel"; readonly id: number }
  | { readonly kind: "close"; readonly id: number };

/** A job is a function that runs once in a thread of the sandbox (job.ts). */
export type ToJob =
  | { readonly kind: "input"; readonly input: unknown; readonly guard: GuardPolicy | null }
  /** Answers `open`. The file has been sent under its path, unless there is an error. */
  | { readonly kind: "opened"; readonly path: string; readonly error: string | null };

/** The first message says what the sandbox is for. */
export type Purpose =
  | { readonly kind: "engine"; readonly settings: EngineSettings }
  | { readonly kind: "job"; readonly moduleUrl: string };

export interface Chunk {
  readonly kind: "chunk";
  readonly name: string;
  readonly sizeBytes: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export type ToSandbox =
  | (Purpose & { readonly memoryBytes: number })
  | ({ readonly kind: "memory" } & AgentMemory)
  | Chunk
  | ToEngine
  | ToJob;

/** A sandbox's report. `recent` and `all` are sent as differences, and are left out of `snapshot` and `measured`. */
export interface ReportMessage {
  readonly kind: "report";
  readonly snapshot: Snapshot;
  readonly recent: ListChanges<Interval>;
  readonly measured: Pick<Measured, "totals" | "threads">;
  readonly all: SeriesChanges;
  /** The series of the snapshot, encoded as changes against the updated list of all series (`all`). */
  readonly reported: ListChanges<Series>;
}

export type FromEngine =
  | ReportMessage
  | { readonly kind: "log"; readonly run: string; readonly lines: readonly LogLine[] }
  | { readonly kind: "browser"; readonly message: ToBrowser | FileToSave }
  | { readonly kind: "holds"; readonly holds: Holds }
  | { readonly kind: "vus"; readonly event: VuEvent }
  | { readonly kind: "samples"; readonly batch: SampleBatch }
  | { readonly kind: "abort"; readonly run: string; readonly reason: string; readonly why: AbortKind }
  | { readonly kind: "error"; readonly message: string }
  /** Answers the message with this id. Only a phase has a result, and only `prepare` can have an error. */
  | { readonly kind: "done"; readonly id: number; readonly result?: PhaseResult; readonly error?: string };

export type FromJob =
  /** The job has loaded its code and has its input. */
  | { readonly kind: "began" }
  | { readonly kind: "open"; readonly path: string }
  | { readonly kind: "event"; readonly event: unknown }
  | { readonly kind: "returned"; readonly value: unknown }
  | { readonly kind: "failed"; readonly error: string };

export type FromSandbox =
  /** This only carries the usage, as reports and answers do too. Without those, it shows that the sandbox is alive. */
  | { readonly kind: "usage" }
  /** The sandbox is about to end itself for this reason. */
  | { readonly kind: "ending"; readonly why: string }
  | FromEngine
  | FromJob;

/** What a sandbox's main thread runs: either a load engine or a single job. */
export interface Tenant {
  receive(message: ToEngine | ToJob): void;
  /** Ends the threads that run the script, so that their memory is freed. */
  endThreads(why: string): void;
  freeMemory?(): void;
  openCounts?(): OpenCounts;
}

/** What the main thread of a sandbox provides to the engine or job that it runs. */
export interface TenantHost {
  /** The files that have arrived so far. */
  readonly files: Readonly<Record<string, SharedArrayBuffer>>;
  readonly budget: Budget;
  send(message: FromSandbox): void;
}
