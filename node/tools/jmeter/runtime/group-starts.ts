// Decides when each thread group starts. If groups run serially, the previous group must first end on all agents.

import type { Summary } from "../../../core/summary-type.ts";
import { PROCESS_CRASH } from "../../../metrics/series/series.ts";
import type { Plan, Scenario } from "../../../plan/types.ts";
import { startsOf, timedScenario } from "../plan/scenarios.ts";
import { settingsOf, type ThreadGroup } from "../plan/types.ts";

/**
 * Each agent polls the swarm's results every `POLL_MS`. In a large swarm it waits `POLL_MS_PER_AGENT` for each agent
 * instead, so that the whole swarm makes at most ten polls a second.
 */
const POLL_MS = 500;
const POLL_MS_PER_AGENT = 100;
/**
 * A lost agent or JVM may never report that its threads have stopped. A group without a fixed end then counts as over
 * once no request has ended for this long. A lower value could start the next group during a long pause.
 */
const QUIET_MS = 30_000;

export class GroupStarts {
  /** The scenarios whose VU time is counted. A group is added once its start time is known. */
  readonly metered: Scenario[] = [];
  /** The start of each group, relative to the start of the run, or null if it is not known yet. */
  readonly startsMs: (number | null)[];
  /** For each group, the number of threads on this agent that have stopped and will not run again. */
  readonly stoppedHere: number[];
  readonly #plan: Plan;
  readonly #groups: readonly ThreadGroup[];
  readonly #gather: () => Promise<Summary | undefined>;
  readonly #isOver: boolean[];
  #swarm: Summary | undefined;
  #pollAtMs = 0;
  #polledAtMs = 0;
  #progressAtMs = 0;

  constructor(plan: Plan, gather: () => Promise<Summary | undefined>) {
    const { layout } = settingsOf(plan);
    this.#plan = plan;
    this.#groups = layout.groups;
    this.#gather = gather;
    this.startsMs = startsOf(layout);
    this.stoppedHere = layout.groups.map(() => 0);
    this.#isOver = layout.groups.map(() => false);
    for (const [i, startMs] of this.startsMs.entries()) if (startMs !== null) this.#start(i, startMs);
  }

  at(elapsedMs: number): { startsMs: (number | null)[]; isOver: boolean[] } {
    for (const i of this.#groups.keys()) {
      const knownMs = this.#swarm?.vuGroups?.[i]?.startedAtMs;
      if (this.startsMs[i] === null && (knownMs !== undefined || this.#isOver[i - 1]))
        this.#start(i, knownMs ?? Math.round(elapsedMs));
      this.#isOver[i] ||= this.#hasEnded(i, elapsedMs);
    }
    // Poll while a group may end early, because the other groups' throughput timers then take over its rate.
    const isAwaited = this.#groups.some(({ loops, endsEarly }, i) => !this.#isOver[i] && (loops || endsEarly));
    const isOpen = this.#isOver.filter((isOver) => !isOver).length > 1;
    if (isOpen && (isAwaited || this.startsMs.includes(null)) && elapsedMs >= this.#pollAtMs)
      void this.#poll(elapsedMs);
    return { startsMs: [...this.startsMs], isOver: [...this.#isOver] };
  }

  #start(i: number, startMs: number): void {
    const group = this.#groups[i]!;
    this.startsMs[i] = startMs;
    this.#progressAtMs = startMs;
    if (group.loops === undefined) this.metered.push({ ...this.#plan.scenarios[i]!, ...timedScenario(group, startMs) });
  }

  #hasEnded(i: number, elapsedMs: number): boolean {
    const { threads, loops, curve, endMs } = this.#groups[i]!;
    const startMs = this.startsMs[i] ?? null;
    if (startMs === null) return false;
    if (Math.max(this.stoppedHere[i]!, this.#swarm?.vuGroups?.[i]?.stoppedVus ?? 0) >= threads) return true;
    if (endMs !== undefined && elapsedMs >= startMs + endMs) return true;
    if (loops === undefined && endMs !== undefined) return false;
    const quietMs = this.#polledAtMs - Math.max(this.#progressAtMs, startMs + curve.at(-1)![0]);
    const hasCrashed = this.#swarm?.failures?.some(({ kind }) => kind === PROCESS_CRASH) === true;
    return (hasCrashed || (this.#swarm?.agents.lost ?? 0) > 0) && quietMs > QUIET_MS;
  }

  async #poll(elapsedMs: number): Promise<void> {
    this.#pollAtMs = Number.POSITIVE_INFINITY;
    const swarm = (await this.#gather().catch(() => undefined)) ?? this.#swarm;
    const [now, before] = [swarm, this.#swarm].map((one) => one && one.requests.total + (one.warmUp?.requests ?? 0));
    if (now !== before) this.#progressAtMs = elapsedMs;
    this.#swarm = swarm;
    this.#polledAtMs = elapsedMs;
    this.#pollAtMs = elapsedMs + Math.max(POLL_MS, POLL_MS_PER_AGENT * (swarm?.agents.reported ?? 0));
  }
}
