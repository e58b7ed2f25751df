// Executes a history in a new simulated world, and advances time until all of its runs have ended.

import type { Reply } from "../../node/core/events.ts";
import type { RunId, RunRecord } from "../../node/core/records.ts";
import type { Plan } from "../../node/plan/types.ts";
import type { Agent } from "../agent/agent.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { usualMs } from "../agent/threads.ts";
import { Random } from "../base/random.ts";
import { querySummaries, type SummaryReply } from "../checks/summary-queries.ts";
import { VIEW_POLL_MS, ViewWatch } from "../checks/view-watch.ts";
import type { Line } from "../scenarios/inject.ts";
import { World } from "../world/world.ts";
import { Arrivals } from "./arrivals.ts";
import { type ConfirmedStop, ConfirmedStops } from "./confirmed-stops.ts";
import { type Action, type History, HISTORY_MS, type TimedAction } from "./history.ts";
import type { DrawnPlan } from "./plans.ts";
import { Refusers } from "./refusers.ts";
import { Requests } from "./requests.ts";
import { Shells } from "./shells.ts";

const SETTLE_MS = 6000;
/** Two swarms that are still separate are merged this long after the last action. */
const APART_MS = 5000;
/** After the final merge, the agents get this long to agree on a view and to start runs that waited for agents. */
const MEET_MS = 15_000;
/** The limit on waiting for runs to end. No generated run lasts this long. */
const MAX_MS = 120_000;
/** All reports have arrived this long after the last run has ended. */
const AFTER_MS = 16_000;
/**
 * Leaves and crashes are skipped at this swarm size, because fewer agents could not form a majority of the previous
 * view.
 */
const MIN_AGENTS = 3;
const DRIFT_PPM = 50;
/** Only a few iterations are long, so that one agent may still run one when all others have finished. */
const LONG_FRACTION = 0.01;

/** A period in which a fault was active, in milliseconds since the simulation began. */
export interface Disturbance {
  readonly kind: "crash" | "restart" | "partition" | "pause" | "slow" | "merge";
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Run {
  readonly id: RunId;
  readonly drawn: DrawnPlan;
  /** The run's record at the time it was published. */
  readonly record: RunRecord;
  /** When the run was published, and whether that agent was a member of a swarm with others. */
  readonly publishedMs: number;
  readonly wasOnMember: boolean;
  /**
   * The lineages that may each start this run. There are several if separate swarms received it under the same key, or
   * if isolated agents that knew the run founded their own swarm before it began.
   */
  readonly lineages: Set<string>;
  readonly stopsMs: number[];
  /** The summary that each agent returns for this run at the end. */
  replies: readonly SummaryReply[];
}

export interface Execution {
  readonly history: History;
  readonly world: World;
  readonly arrivals: Arrivals;
  readonly shells: Shells;
  readonly refusers: Refusers;
  readonly stops: readonly ConfirmedStop[];
  readonly views: ViewWatch;
  readonly runs: readonly Run[];
  /** The kinds of the replies to publish requests that were refused. */
  readonly refusals: readonly Reply["kind"][];
  readonly disturbances: readonly Disturbance[];
  /** The times at which agents were told to leave. */
  readonly leavesMs: readonly number[];
  /** True if all runs ended within the time limit. */
  readonly allEnded: boolean;
  readonly timeline: readonly Line[];
}

export function execute(history: History): Execution {
  return new HistoryRunner(history).run();
}

class HistoryRunner {
  readonly #history: History;
  readonly #requests = new Requests();
  readonly #world: World;
  readonly #arrivals: Arrivals;
  readonly #shells: Shells;
  readonly #refusers: Refusers;
  readonly #stops: ConfirmedStops;
  readonly #views: ViewWatch;
  readonly #runs = new Map<RunId, Run>();
  readonly #refusals: Reply["kind"][] = [];
  readonly #disturbances: Disturbance[] = [];
  readonly #leavesMs: number[] = [];
  readonly #timeline: Line[] = [];

  constructor(history: History) {
    const { kind, seed, skewMs, actions } = history;
    const plans = actions.flatMap(({ action }) => (action.kind === "publish" ? [action.drawn] : []));
    const drawnOf = (name: string): DrawnPlan | undefined => plans.find(({ plan }) => plan.name === name);
    const random = new Random(seed ^ 0x10a6);
    const iterationMs = (_: number, { name, scenarios }: Plan): number => {
      const longMs = drawnOf(name)?.iterationMs;
      return longMs !== undefined && random.next() < LONG_FRACTION ? longMs : usualMs(scenarios[0]!.executor);
    };
    this.#history = history;
    this.#shells = new Shells(seed, drawnOf);
    this.#refusers = new Refusers(history, () => this.#world);
    this.#world = new World(seed, {
      make: this.#refusers.around(this.#requests.make),
      skewMs,
      driftPpm: skewMs > 0 ? DRIFT_PPM : 0,
      phaseEffect: (agent, effect) => this.#shells.take(this.#world, agent, effect),
      ...(kind === "queue" && { threading: { threads: 2, iterationMs, notesSpans: true } }),
    });
    this.#stops = new ConfirmedStops(this.#world, (on, run) => this.#stop(on, run));
    this.#arrivals = new Arrivals(this.#world.target);
    this.#views = new ViewWatch(this.#world);
  }

  run(): Execution {
    const { agents, apart, actions } = this.#history;
    for (let i = 0; i < agents; i++) this.#world.join();
    if (apart > 0) this.#world.joinApart(apart);
    this.#advance(SETTLE_MS);
    const fromMs = this.#world.elapsedMs;
    for (const timed of actions) this.#world.at(fromMs + timed.atMs, () => this.#perform(timed));
    const ends = actions.map(({ atMs, action }) => atMs + ("forMs" in action ? action.forMs : 0));
    this.#advance(Math.max(HISTORY_MS, ...ends) + APART_MS);
    if (apart > 0) this.#merge();
    this.#advance(MEET_MS);
    for (let waitedMs = 0; this.#hasActiveRun() && waitedMs < MAX_MS; waitedMs += 1000) this.#advance(1000);
    const allEnded = !this.#hasActiveRun();
    this.#advance(AFTER_MS);
    for (const run of this.#runs.values()) {
      const readers = this.#world
        .running()
        .filter(({ id }) => this.#refusers.reasonOf(id, run.drawn.plan) !== "unreadable");
      run.replies = querySummaries(this.#world, readers, run.id);
    }
    return {
      history: this.#history,
      world: this.#world,
      arrivals: this.#arrivals,
      shells: this.#shells,
      refusers: this.#refusers,
      stops: this.#stops.all,
      views: this.#views,
      runs: [...this.#runs.values()],
      refusals: this.#refusals,
      disturbances: this.#disturbances,
      leavesMs: this.#leavesMs,
      allEnded,
      timeline: this.#timeline,
    };
  }

  #advance(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += VIEW_POLL_MS) {
      this.#world.runFor(VIEW_POLL_MS);
      this.#views.poll();
      for (const { id } of this.#world.running()) this.#lookForFounder(id);
    }
  }

  #lookForFounder(id: string): void {
    const agent = this.#world.agent(id);
    const { lineage, number, members } = agent.view();
    if (number > 1 || members[0] !== id) return;
    for (const { lineages, record } of this.#runs.values()) {
      const known = agent.runs.get(record.spec.id);
      const startAtMs = known?.control.startAtMs ?? Number.POSITIVE_INFINITY;
      if (known !== undefined && startAtMs - EPOCH_MS > this.#world.elapsedMs) lineages.add(lineage);
    }
  }

  /** Returns true if any agent has a run that has a start time or is queued, and has not ended. */
  #hasActiveRun(): boolean {
    return this.#world.running().some(({ id, clock, engine }) => {
      const nowMs = clock.at(this.#world.elapsedMs) + engine.offsetMs;
      const { runs } = this.#world.agent(id);
      return runs.unfinished(nowMs).some(({ spec, control }) => control.startAtMs !== null || spec.plan.start.queue);
    });
  }

  #perform({ pick, action }: TimedAction): void {
    const able = this.#world.running().filter((agent) => !agent.isFrozen);
    const on = able[Math.floor(pick * able.length)];
    if (on === undefined) return;
    switch (action.kind) {
      case "publish":
        return this.#publish(able, on, action);
      case "stop":
        return action.which === "all" ? this.#stops.stopAll(on) : this.#stop(on, this.#runAt(action.which));
      case "query":
        return this.#world.querySummary(on.id, this.#runAt(action.which), () => {});
      case "join":
        this.#world.join();
        return this.#log(`agent ${this.#world.agents.length - 1} starts`);
      case "merge":
        return this.#merge();
      case "partition":
        return this.#partition(action);
      case "restart":
        return this.#restart(able, action);
      case "leave":
      case "crash":
      case "unplug":
        if (able.length <= MIN_AGENTS) return;
        this.#log(`${action.kind}: agent ${on.index}`);
        if (action.kind === "leave") return this.#leave(on);
        this.#disturb("crash", 0);
        return this.#world[action.kind](on.id);
      case "pause":
      case "slow":
        this.#disturb(action.kind, action.forMs);
        this.#log(`${action.kind}: agent ${on.index} for ${action.forMs} ms`);
        return action.kind === "pause"
          ? this.#world.pause(on.id, action.forMs, action.clockToo)
          : this.#world.slow(on.id, [20, 400], action.forMs);
    }
  }

  #publish(able: readonly Agent[], any: Agent, { drawn, key, on: which }: Extract<Action, { kind: "publish" }>): void {
    const accepts = ({ id }: Agent): boolean => this.#refusers.reasonOf(id, drawn.plan) === null;
    const on = [which === "newest" ? able.at(-1)! : any, ...able].find(accepts);
    if (on === undefined) return;
    const leaves = which === "leaver" && able.length > MIN_AGENTS;
    if (leaves) this.#leave(on);
    this.#requests.publish(this.#world, on.id, drawn.plan, key, (reply) => {
      if (reply.kind !== "published") return void this.#refusals.push(reply.kind);
      const { run: record, created } = reply;
      const { id } = record.spec;
      const where = `agent ${on.index}${leaves ? ", which is leaving" : ""}`;
      this.#log(`${drawn.plan.name} is published on ${where}: ${created ? "new" : "known"} run ${id}`);
      const { lineage, members } = this.#world.agent(on.id).view();
      const origin = { publishedMs: this.#world.elapsedMs, wasOnMember: members.length > 1 && members.includes(on.id) };
      const known = this.#runs.get(id);
      if (known === undefined)
        this.#runs.set(id, { id, drawn, record, ...origin, lineages: new Set([lineage]), stopsMs: [], replies: [] });
      else if (created) known.lineages.add(lineage);
    });
  }

  #leave({ id }: Agent): void {
    this.#leavesMs.push(this.#world.elapsedMs);
    this.#world.leave(id);
  }

  #stop(on: Agent, which: RunId): void {
    const atMs = this.#world.elapsedMs;
    this.#requests.stop(this.#world, on.id, which, (reply) => {
      if (reply.kind !== "stopped") return;
      this.#log(`agent ${on.index} stops ${reply.runs.join(" ") || "nothing"}`);
      for (const id of [...reply.runs, ...(reply.draining ?? [])]) this.#runs.get(id)?.stopsMs.push(atMs);
    });
  }

  #partition({ forMs, part, style, seed }: Extract<Action, { kind: "partition" }>): void {
    const all = new Random(seed).shuffled(this.#world.running());
    const count = Math.max(1, Math.round(part * all.length));
    const sides = [all.slice(count), all.slice(0, count)];
    this.#disturb("partition", forMs);
    this.#log(
      `partition (${style}) for ${forMs} ms: ${sides.map((side) => side.map(({ index }) => index).join(" ")).join(" | ")}`,
    );
    const partition = this.#world.partition(
      { style, oneWay: false, parts: [1 - part, part] },
      sides.map((side) => side.map(({ id }) => id)),
    );
    this.#stops.partitions.add(partition);
    this.#world.at(this.#world.elapsedMs + forMs, () => {
      this.#stops.partitions.delete(partition);
      this.#world.heal(partition);
    });
  }

  #restart(able: readonly Agent[], { part, forMs, seed }: Extract<Action, { kind: "restart" }>): void {
    const random = new Random(seed);
    const killed = random.shuffled(able).slice(0, Math.min(able.length - 1, Math.ceil(part * able.length)));
    this.#disturb("restart", forMs);
    for (const { id, index } of killed) {
      this.#log(`crash: agent ${index}`);
      this.#world.crash(id);
      this.#world.at(this.#world.elapsedMs + random.between(100, forMs), () => {
        this.#world.restart(id);
        this.#log(`agent ${this.#world.agents.length - 1} starts with the state of agent ${index}`);
      });
    }
  }

  #merge(): void {
    this.#disturb("merge", 0);
    this.#log("the swarms meet");
    this.#world.merge();
  }

  /** Selects one of the runs published so far by a number from 0 to 1. Returns "" if there are none. */
  #runAt(which: number): RunId {
    return [...this.#runs.keys()][Math.floor(which * this.#runs.size)] ?? "";
  }

  #disturb(kind: Disturbance["kind"], forMs: number): void {
    const fromMs = this.#world.elapsedMs;
    this.#disturbances.push({ kind, fromMs, untilMs: fromMs + forMs });
  }

  #log(text: string): void {
    this.#timeline.push({ atMs: this.#world.elapsedMs, text });
  }
}
