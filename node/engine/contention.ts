// Finds out which of several runs takes most of an agent's CPU, memory or connections, and adds that to the reports of the
// others. Their summaries can then name it, instead of advising their authors to change a test that is sound.

import type { Budget } from "../budget/budget.ts";
import { residentBytes } from "../common/own-memory.ts";
import type { Snapshot } from "../metrics/results.ts";
import { mergeSeries, union } from "../metrics/series/merge.ts";
import { SHARED_RESOURCES, type SharedResource, takenKeyOf } from "../metrics/series/other-runs.ts";
import { PER_SECOND, seriesOfSlots, slotAt } from "../metrics/series/per-second.ts";
import type { Series } from "../metrics/series/series.ts";
import type { ProcessEngine } from "./threads/process-engine.ts";
import type { ThreadEngine } from "./threads/thread-engine.ts";

/** Plans share their threads, so a sample at this interval asks whom each thread works for. A higher value would be less exact. */
const SAMPLE_MS = 50;
const WINDOW_MS = 1000;
/** A run that uses less of a core for each load thread, and less than `ONE_BUSY_THREAD` in all, leaves enough CPU. */
const MIN_CORES_PER_THREAD = 0.25;
const ONE_BUSY_THREAD = 0.8;
/** Fewer iterations in flight cannot bring an agent to a limit. */
const MIN_IN_FLIGHT = 32;
/** A run's report takes no further series beyond this many. Each covers ten minutes of one run and one resource. */
const MAX_SERIES = 200;

export interface Users {
  readonly flows: Pick<ThreadEngine, "inFlightByRun" | "sampleThreads">;
  processEngines(): readonly Pick<ProcessEngine, "usageByRun">[];
}

type Amounts = ReadonlyMap<string, number>;

export class Contention {
  readonly #users: Users;
  readonly #budget: Pick<Budget, "spareBytes" | "threads">;
  readonly #nowMs: () => number;
  readonly #runs = new Map<string, { readonly startAtMs: number; series: readonly Series[] }>();
  #timer: NodeJS.Timeout | null = null;
  #sinceMs = 0;
  /** The CPU time of this process's load threads, and of each run's processes, when the window began. */
  #before = { threadsMs: 0, processesMs: new Map<string, number>() as Amounts };
  /** For how long the load threads were found working for each plan in this window. */
  readonly #busyMs = new Map<string, number>();

  /** `nowMs` returns the swarm's time. */
  constructor(users: Users, budget: Pick<Budget, "spareBytes" | "threads">, nowMs: () => number) {
    this.#users = users;
    this.#budget = budget;
    this.#nowMs = nowMs;
  }

  /** Nothing is measured while a run is alone. */
  begin(run: string, startAtMs: number): void {
    this.#runs.set(run, { startAtMs, series: [] });
    if (this.#runs.size < 2 || this.#timer !== null) return;
    this.#users.flows.sampleThreads();
    this.#takeCpuMs();
    this.#sinceMs = this.#nowMs();
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS).unref();
  }

  addTo<S extends Snapshot>(snapshot: S): S {
    const { run, done, totals } = snapshot;
    const own = this.#runs.get(run)?.series ?? [];
    if (done) this.#end(run);
    return own.length === 0
      ? snapshot
      : { ...snapshot, totals: { ...totals, series: union(totals.series ?? [], own) } };
  }

  /** Returns the run that holds most of the agent's memory, if there are several. */
  holderOfMemory(): string | null {
    if (this.#runs.size < 2) return null;
    const ofFlows = divided(residentBytes(), this.#users.flows.inFlightByRun());
    return mainOf(new Map([...ofFlows, ...this.#ofProcesses("residentBytes")]), 0);
  }

  /** Only plans compete for connections, because each process has its own limit of open files. */
  holderOfConnections(): string | null {
    return mainOf(this.#users.flows.inFlightByRun(), MIN_IN_FLIGHT);
  }

  #end(run: string): void {
    this.#runs.delete(run);
    if (this.#runs.size > 1 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }

  #sample(): void {
    for (const { run, busyMs } of this.#users.flows.sampleThreads())
      this.#busyMs.set(run, (this.#busyMs.get(run) ?? 0) + busyMs);
    const [fromMs, nowMs] = [this.#sinceMs, this.#nowMs()];
    if (Math.abs(nowMs - fromMs) < WINDOW_MS) return;
    this.#sinceMs = nowMs;
    const minCores = Math.min(ONE_BUSY_THREAD, MIN_CORES_PER_THREAD * this.#budget.threads);
    const takers = {
      cpu: mainOf(this.#takeCpuMs(), minCores * Math.abs(nowMs - fromMs)),
      memory: this.#budget.spareBytes < 0 ? this.holderOfMemory() : null,
      connections: this.holderOfConnections(),
    };
    for (const resource of SHARED_RESOURCES) this.#note(resource, takers[resource], nowMs - WINDOW_MS / 2);
  }

  #note(resource: SharedResource, taker: string | null, atMs: number): void {
    for (const [id, run] of this.#runs) {
      if (taker === null || id === taker || atMs < run.startAtMs || run.series.length >= MAX_SERIES) continue;
      const slot = slotAt(atMs - run.startAtMs);
      run.series = mergeSeries(run.series, seriesOfSlots(PER_SECOND.taken, slot, slot, takenKeyOf(resource, taker)));
    }
  }

  /** Returns the CPU time of each run since the last call. */
  #takeCpuMs(): Amounts {
    const msOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000;
    const before = this.#before;
    const threadsMs = msOf(process.cpuUsage()) - msOf(process.threadCpuUsage());
    const processesMs = new Map(this.#ofProcesses("cpuSeconds").map(([run, seconds]) => [run, 1000 * seconds]));
    this.#before = { threadsMs, processesMs };
    const used = divided(threadsMs - before.threadsMs, this.#busyMs);
    this.#busyMs.clear();
    for (const [run, ms] of processesMs) used.set(run, Math.max(0, ms - (before.processesMs.get(run) ?? ms)));
    return used;
  }

  #ofProcesses(key: "cpuSeconds" | "residentBytes"): [run: string, amount: number][] {
    const all = this.#users.processEngines().flatMap((engine) => [...engine.usageByRun()]);
    return all.map(([run, usage]) => [run, usage[key]]);
  }
}

const totalOf = (amounts: Amounts): number => amounts.values().reduce((sum, amount) => sum + amount, 0);

function divided(whole: number, weights: Amounts): Map<string, number> {
  const total = totalOf(weights) || 1;
  return new Map(weights.entries().map(([run, weight]) => [run, (whole * weight) / total]));
}

/** Returns the run that has more than half of the total, and at least `least`. */
function mainOf(amounts: Amounts, least: number): string | null {
  const total = totalOf(amounts);
  return amounts.entries().find(([, amount]) => 2 * amount > total && amount >= least)?.[0] ?? null;
}
