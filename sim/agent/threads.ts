// Runs the production `ThreadEngine` of one agent on threads in virtual time.

import { Budget } from "../../node/budget/budget.ts";
import { NO_INPUTS } from "../../node/engine/resources.ts";
import type { SessionContext } from "../../node/engine/session/context.ts";
import type { Runner } from "../../node/engine/session/runner.ts";
import type { EngineListener } from "../../node/engine/threads/listener.ts";
import type { StartMessage } from "../../node/engine/threads/messages.ts";
import { ThreadEngine } from "../../node/engine/threads/thread-engine.ts";
import type { LoadThreads, ThreadPoolOptions } from "../../node/engine/threads/thread-pool.ts";
import { hasFixedIterations } from "../../node/plan/schedule/iteration-shares.ts";
import { hasLastingVus } from "../../node/plan/schedule/moving-vus.ts";
import { poolsOf } from "../../node/plan/schedule/pools.ts";
import { RangeTable } from "../../node/plan/schedule/range-table.ts";
import type { Assignment } from "../../node/plan/schedule/schedule.ts";
import { hasDependents } from "../../node/plan/schedule/sequence.ts";
import { vuIdsOf } from "../../node/plan/schedule/vu-ids.ts";
import type { Executor, Plan } from "../../node/plan/types.ts";
import type { SharedClock } from "../../node/timing/clock.ts";
import type { EventQueue } from "../base/queue.ts";
import { EPOCH_MS, type LocalClock } from "./clock.ts";
import { type Behaviour, SimulatedIteration } from "./iteration.ts";
import { keyOf, type Target } from "./target.ts";
import { Thread } from "./thread.ts";
import { type Later, timersOf } from "./timers.ts";

/** Without `Threading`, this many agents have two threads, and later ones have one. More would slow large swarms. */
const AGENTS_WITH_TWO_THREADS = 10;

/** Without `Threading`, the kind of the executor decides how long iterations take. */
const ARRIVAL_ITERATION_MS = 1;
export const VU_ITERATION_MS = 100;
export const FIXED_ITERATION_MS = 250;

/** Gives each agent `threads` load threads. */
export interface Threading {
  readonly threads: number;
  /** The iterations of VU v last `iterationMs[v mod length]`. A function gets the iteration's start and plan. */
  readonly iterationMs: readonly number[] | ((atMs: number, plan: Plan) => number);
  /** If true, the target's `spans` of every run last as long as its iterations could have sent requests. */
  readonly notesSpans?: boolean;
  /** Each iteration begins by computing for this long, during which its thread does nothing else. */
  readonly cpuMs?: number;
  /** Replaces the simulated iterations. The threads then watch the target, and report only what they have recorded. */
  runnerOf?(thread: Thread, context: SessionContext, agent: number): Runner;
}

export interface ThreadsOptions {
  readonly member: string;
  /** The agent's number decides its threads, and which series it records. */
  readonly index: number;
  readonly queue: EventQueue;
  readonly clock: LocalClock;
  readonly target: Pick<Target, "hit" | "run" | "cutShort" | "couldSend" | "tokens">;
  readonly threading?: Threading | undefined;
  /** Runs a function in the agent's main thread. */
  readonly later: Later;
}

/** What the checks may know of a run's state in the threads. */
export interface RunState {
  /** The first scenario's iterations, numbers or rows that this agent has. */
  readonly table: RangeTable | undefined;
  highest: number;
  lacksRows: boolean;
}

export class Threads {
  readonly all: Thread[] = [];
  readonly states = new Map<string, RunState>();
  /** All threads together can start only this many iterations a second. */
  maxPerSecond = Number.POSITIVE_INFINITY;
  readonly #options: ThreadsOptions;
  readonly #engine: ThreadEngine;

  constructor(options: ThreadsOptions, clock: SharedClock, listener: EngineListener) {
    const workers = options.threading?.threads ?? (options.index < AGENTS_WITH_TWO_THREADS ? 2 : 1);
    const settings = { member: options.member, workers, clockBaseMs: 0, clock, budget: Budget.allocate(workers) };
    this.#options = options;
    this.#engine = new ThreadEngine(
      { ...listener, ...settings, guard: { loopbackOnly: true }, runsScripts: false },
      (pool) => this.#poolOf(pool),
      timersOf(options.later),
    );
  }

  get engine(): Pick<ThreadEngine, "takePass" | "wake"> {
    return this.#engine;
  }

  assign(assignment: Assignment): void {
    this.#engine.assign(assignment, {
      inputs: { ...NO_INPUTS, setupData: assignment.setupData ?? null },
      isResumed: false,
    });
  }

  #poolOf({ workers, settings, onMessage }: ThreadPoolOptions): LoadThreads {
    const { queue, clock, later, threading } = this.#options;
    for (let index = 0; index < workers; index++) {
      const thread: Thread = new Thread({
        queue,
        clock,
        memory: settings.clock,
        watchesTarget: threading?.runnerOf !== undefined,
        notify: (message) => later(() => onMessage(index, message), thread.nowMs - queue.nowMs),
        runnerOf: (...parts) => this.#runnerOf(...parts),
      });
      this.all.push(thread);
    }
    const unused = (): never => {
      throw new Error("simulated threads are never prepared, replaced or closed");
    };
    const lifetime = { prepare: unused, retire: unused, replaceAll: unused, stop: unused, close: unused };
    return {
      ...lifetime,
      count: workers,
      start: () => {},
      post: (index, message) => this.all[index]!.post(message),
      at: () => null,
      monitorOf: (index) => this.all[index]!,
      openCounts: unused,
      runMarkOf: unused,
    };
  }

  #runnerOf(thread: Thread, start: StartMessage, context: SessionContext): Runner {
    const { target, threading, index } = this.#options;
    if (threading?.runnerOf !== undefined) return threading.runnerOf(thread, context, index);
    const { run, plan, ranges } = start;
    const { scenario } = context;
    const [pool] = poolsOf(plan);
    const table = pool && new RangeTable(pool, ranges[0]!, () => thread.notify({ kind: "limited", run }));
    const state = { highest: 0, lacksRows: false, ...this.states.get(run), table };
    this.states.set(run, state);
    const durations = threading?.iterationMs ?? [usualMs(plan.scenarios[scenario]!.executor)];
    const idOf = vuIdsOf(plan, scenario);
    const isLasting = hasLastingVus(plan.scenarios[scenario]!);
    const onRun: Behaviour["onRun"] = (vu, fromMs, toMs) => {
      if (isLasting) target.run(idOf(vu) - 1, fromMs, toMs);
      target.couldSend(keyOf(run, scenario), toMs);
    };
    const behaviour: Behaviour = {
      thread,
      context,
      durationMsOf: (vu) =>
        typeof durations === "function" ? durations(EPOCH_MS + thread.nowMs, plan) : durations[vu % durations.length]!,
      cpuMs: () => threading?.cpuMs ?? (1000 * this.all.length) / this.maxPerSecond,
      send: (k, atMs) => {
        const number = pool?.kind === "sequence" ? takeRow(table!, start) : k;
        const shared = this.states.get(run)!;
        shared.lacksRows = number < 0;
        shared.highest = Math.max(shared.highest, number);
        if (number >= 0) target.hit(keyOf(run, scenario), number, atMs);
        return number >= 0;
      },
      onCutShort: (leftMs) => target.cutShort(leftMs),
      onToken: plan.renewEveryMs === undefined ? null : (data, atMs) => target.tokens.push({ data, atMs }),
      onRun: isLasting || hasDependents(plan) || threading?.notesSpans ? onRun : null,
    };
    return { iterationOf: (k, vu, _, onEnd) => new SimulatedIteration(behaviour, k, vu, onEnd), release: () => {} };
  }
}

export function usualMs(executor: Executor): number {
  if ("curve" in executor) return ARRIVAL_ITERATION_MS;
  return hasFixedIterations(executor) ? FIXED_ITERATION_MS : VU_ITERATION_MS;
}

/** An iteration of Locust or JMeter fetches its own data rows. */
function takeRow(table: RangeTable, { thread, assigned }: StartMessage): number {
  table.deal(thread, assigned[0]!);
  const row = table.take();
  if (row < 0) table.askForMore();
  return row;
}
