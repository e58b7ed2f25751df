// The interface of an engine that runs the user's code in other processes. The load engine calls it.

import type { OpenCounts } from "../../budget/open-count.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Plan } from "../../plan/types.ts";
import type { SharedClock } from "../../timing/clock.ts";
import type { Mailbox } from "../mailbox/mailbox.ts";
import type { Programs } from "../programs/program.ts";
import type { Measured } from "../recording/report.ts";
import type { Phase, PhaseResult, RunInputs } from "../resources.ts";
import type { EngineListener } from "./listener.ts";

/** The CPU time includes that of processes that have ended. */
export interface Usage extends OpenCounts {
  readonly cpuSeconds: number;
  /** The part of `cpuSeconds` that the main threads of sandboxes have used. They report, and run no iterations. */
  readonly mainCpuSeconds?: number;
  readonly residentBytes: number;
}

export interface PhaseJob {
  readonly phase: Phase;
  readonly run: string;
  readonly plan: Plan;
  readonly inputs: RunInputs;
}

export interface ProcessEngine {
  /** Resolves when the run could start at once, and rejects with the reason why this agent cannot run it. */
  prepare(run: string, plan: Plan, inputs: RunInputs): Promise<void>;
  /** Frees what `prepare` has started, as soon as the run's load and phases have ended. */
  release(run: string): void;
  assign(assignment: Assignment, inputs: RunInputs): void;
  /** Runs the setup or teardown. Never rejects: an error gives a failed result. */
  runPhase(job: PhaseJob, signal: AbortSignal): Promise<PhaseResult>;
  /** Passes the agent's lease and swarm time on to the processes. */
  sendClock(): void;
  /** True while a run has processes. */
  readonly hasRuns: boolean;
  /** Takes the memory that the agent has left. Given `whyEnded`, it ends the processes that cannot shed load. */
  followMemory(memory: AgentMemory, whyEnded: string | null): void;
  measure(): Measured[];
  usage(): Usage;
  usageByRun(): Map<string, Pick<Usage, "cpuSeconds" | "residentBytes">>;
  /** Ends all processes. Each unfinished run gets a final report. */
  close(): Promise<void>;
}

/** The agent has `freeBytes` left beside its reserve. */
export type AgentMemory = Readonly<Record<"freeBytes" | "limitBytes", number>>;

/** A value that processes share across the swarm. For each key the latest `atMs` wins. Only the tool reads `text`. */
export type SharedValue = readonly [key: string, text: string, atMs: number, author: string];

/** A process sends its own changes in `values`, and sets `after` to the `version` of the last response. */
export interface ValuesRequest {
  readonly after: number;
  readonly values: readonly SharedValue[];
}

/** `isCurrent` is false if the other agents were not reached. `isStopped` is true if the run was stopped or aborted. */
export interface ValuesResponse extends Readonly<Record<"isCurrent" | "isStopped", boolean>> {
  readonly version: number;
  readonly values: readonly SharedValue[];
  readonly pauseMs: number;
}

/** What the agent gives the engine of a tool. */
export interface ToolEngineOptions extends EngineListener {
  readonly member: string;
  readonly workers: number;
  readonly clock: SharedClock;
  readonly guard: GuardPolicy;
  /** The external programs that this agent may use. A test that needs any other program cannot run. */
  readonly programs?: Programs;
  /** Resolves to the present summary of a run, from the whole swarm. */
  gather?(run: string): Promise<object>;
  /** Exchanges the values that the processes of a run share across the swarm. Never rejects. */
  share?(run: string, request: ValuesRequest): Promise<ValuesResponse>;
  /** Returns the queue of messages between the run's processes and the CLI, or null if they exchange none. */
  mailboxOf?(run: string): Mailbox | null;
}

export type EngineFactory = (options: ToolEngineOptions) => ProcessEngine;
