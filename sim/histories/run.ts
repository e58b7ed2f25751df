// Plays a history in a world of its own, and lets time pass until nothing of it goes on any more.

import type { Reply } from "../../node/core/events.ts";
import type { RunId, RunRecord } from "../../node/core/records.ts";
import { isActive } from "../../node/core/runs/run-record.ts";
import type { Agent } from "../agent/agent.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { Random } from "../base/random.ts";
import { askAgents, type Told } from "../checks/summary-queries.ts";
import { LOOK_EVERY_MS, ViewWatch } from "../checks/view-watch.ts";
import type { Line } from "../scenarios/inject.ts";
import { World } from "../world/world.ts";
import { Arrivals } from "./arrivals.ts";
import { type Deed, type History, HISTORY_MS, type Timed } from "./history.ts";
import type { Drawn } from "./plans.ts";
import { Requests } from "./requests.ts";

const SETTLE_MS = 6000;
/** From the last deed until two swarms that did not meet do so. */
const APART_MS = 5000;
/** From then until all have one view, and runs that waited for agents have begun. */
const MEET_MS = 15_000;
/** No run lasts as long. */
const MAX_MS = 120_000;
/** From the end of the last run until all reports are in. */
const AFTER_MS = 16_000;
/** So many are left at least: with fewer there is no majority of what was. */
const MIN_AGENTS = 3;
const DRIFT_PPM = 50;

/** By then whoever has started has been let in. */
export const LET_IN_MS = 5000;

/** All times are milliseconds since the simulation began. `hasty`: an agent leaves that may not have been let in. */
export interface Disturbance {
  readonly kind: "crash" | "cut" | "pause" | "slow" | "merge" | "hasty";
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Run {
  readonly id: RunId;
  readonly drawn: Drawn;
  /** As it was when it was published. */
  readonly record: RunRecord;
  /**
   * Of the agents that it was given to and that did not know of it, several if they had the same key before they met; and of those
   * that knew of it, and were cut off and founded a swarm of their own before it began.
   */
  readonly lineages: Set<string>;
  readonly stopsMs: number[];
  /** What every agent says of it in the end. */
  told: readonly Told[];
}

export interface Played {
  readonly history: History;
  readonly world: World;
  readonly arrivals: Arrivals;
  readonly views: ViewWatch;
  readonly runs: readonly Run[];
  /** Answers to those whose plan was not taken. */
  readonly refusals: readonly Reply["kind"][];
  readonly disturbances: readonly Disturbance[];
  /** Whether all runs ended. */
  readonly isOver: boolean;
  readonly timeline: readonly Line[];
}

export function play(history: History): Played {
  return new Play(history).played();
}

class Play {
  readonly #history: History;
  readonly #requests = new Requests();
  readonly #world: World;
  readonly #arrivals: Arrivals;
  readonly #views: ViewWatch;
  readonly #runs = new Map<RunId, Run>();
  readonly #refusals: Reply["kind"][] = [];
  readonly #disturbances: Disturbance[] = [];
  readonly #timeline: Line[] = [];

  constructor(history: History) {
    const { seed, skewMs } = history;
    this.#history = history;
    this.#world = new World(seed, { make: this.#requests.make, skewMs, driftPpm: skewMs > 0 ? DRIFT_PPM : 0 });
    this.#arrivals = new Arrivals(this.#world.target);
    this.#views = new ViewWatch(this.#world);
  }

  played(): Played {
    const { agents, apart, deeds } = this.#history;
    for (let i = 0; i < agents; i++) this.#world.join();
    if (apart > 0) this.#world.joinApart(apart);
    this.#pass(SETTLE_MS);
    const fromMs = this.#world.elapsedMs;
    for (const timed of deeds) this.#world.at(fromMs + timed.atMs, () => this.#do(timed));
    const ends = deeds.map(({ atMs, deed }) => atMs + ("forMs" in deed ? deed.forMs : 0));
    this.#pass(Math.max(HISTORY_MS, ...ends) + APART_MS);
    if (apart > 0) this.#merge();
    this.#pass(MEET_MS);
    for (let waitedMs = 0; this.#isOn() && waitedMs < MAX_MS; waitedMs += 1000) this.#pass(1000);
    const isOver = !this.#isOn();
    this.#pass(AFTER_MS);
    for (const run of this.#runs.values()) run.told = askAgents(this.#world, this.#world.running(), run.id);
    return {
      history: this.#history,
      world: this.#world,
      arrivals: this.#arrivals,
      views: this.#views,
      runs: [...this.#runs.values()],
      refusals: this.#refusals,
      disturbances: this.#disturbances,
      isOver,
      timeline: this.#timeline,
    };
  }

  #pass(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += LOOK_EVERY_MS) {
      this.#world.runFor(LOOK_EVERY_MS);
      this.#views.look();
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

  /** Whether some agent has a run that has a start, and has not ended. */
  #isOn(): boolean {
    return this.#world.running().some(({ id, clock, engine }) => {
      const nowMs = clock.at(this.#world.elapsedMs) + engine.offsetMs;
      return this.#world
        .agent(id)
        .runs.all()
        .some((run) => run.control.startAtMs !== null && isActive(run, nowMs));
    });
  }

  #do({ pick, deed }: Timed): void {
    const able = this.#world.running().filter((agent) => !agent.isFrozen);
    const on = able[Math.floor(pick * able.length)];
    if (on === undefined) return;
    switch (deed.kind) {
      case "publish":
        return this.#publish(able, on, deed);
      case "stop":
        return this.#stop(on, deed.which === "all" ? "all" : this.#runAt(deed.which));
      case "ask":
        return this.#world.ask(on.id, this.#runAt(deed.which), () => {});
      case "join":
        this.#world.join();
        return this.#say(`agent ${this.#world.agents.length - 1} starts`);
      case "merge":
        return this.#merge();
      case "cut":
        return this.#cut(deed);
      case "leave":
      case "crash":
      case "unplug":
        if (able.length <= MIN_AGENTS) return;
        this.#say(`${deed.kind}: agent ${on.index}`);
        if (deed.kind === "leave") return this.#leave(on);
        this.#disturb("crash", 0);
        return this.#world[deed.kind](on.id);
      case "pause":
      case "slow":
        this.#disturb(deed.kind, deed.forMs);
        this.#say(`${deed.kind}: agent ${on.index} for ${deed.forMs} ms`);
        return deed.kind === "pause"
          ? this.#world.pause(on.id, deed.forMs, deed.clockToo)
          : this.#world.slow(on.id, [20, 400], deed.forMs);
    }
  }

  #publish(able: readonly Agent[], any: Agent, { drawn, key, on: which }: Extract<Deed, { kind: "publish" }>): void {
    const on = which === "newest" ? able.at(-1)! : any;
    const leaves = which === "leaver" && able.length > MIN_AGENTS;
    if (leaves) this.#leave(on);
    this.#requests.publish(this.#world, on.id, drawn.plan, key, (answer) => {
      if (answer.kind !== "published") return void this.#refusals.push(answer.kind);
      const { run: record, created } = answer;
      const { id } = record.spec;
      const where = `agent ${on.index}${leaves ? ", which leaves" : ""}`;
      this.#say(`${drawn.plan.name} is published on ${where}: ${created ? "new" : "known"} run ${id}`);
      const { lineage } = this.#world.agent(on.id).view();
      const known = this.#runs.get(id);
      if (known === undefined)
        this.#runs.set(id, { id, drawn, record, lineages: new Set([lineage]), stopsMs: [], told: [] });
      else if (created) known.lineages.add(lineage);
    });
  }

  #stop(on: Agent, which: RunId): void {
    const atMs = this.#world.elapsedMs;
    this.#requests.stop(this.#world, on.id, which, (answer) => {
      if (answer.kind !== "stopped") return;
      this.#say(`agent ${on.index} stops ${answer.runs.join(" ") || "nothing"}`);
      for (const id of answer.runs) this.#runs.get(id)?.stopsMs.push(atMs);
    });
  }

  #cut({ forMs, part, style, seed }: Extract<Deed, { kind: "cut" }>): void {
    const all = new Random(seed).shuffled(this.#world.running());
    const count = Math.max(1, Math.round(part * all.length));
    const sides = [all.slice(count), all.slice(0, count)];
    this.#disturb("cut", forMs);
    this.#say(
      `cut (${style}) for ${forMs} ms: ${sides.map((side) => side.map(({ index }) => index).join(" ")).join(" | ")}`,
    );
    const cut = this.#world.cut(
      { style, oneWay: false, parts: [1 - part, part] },
      sides.map((side) => side.map(({ id }) => id)),
    );
    this.#world.at(this.#world.elapsedMs + forMs, () => this.#world.heal(cut));
  }

  #leave(on: Agent): void {
    const mergedMs = this.#disturbances.findLast(({ kind }) => kind === "merge")?.fromMs ?? 0;
    if (this.#world.elapsedMs < Math.max(on.startedAtMs, mergedMs) + LET_IN_MS) this.#disturb("hasty", 0);
    this.#world.leave(on.id);
  }

  #merge(): void {
    this.#disturb("merge", 0);
    this.#say("the swarms meet");
    this.#world.merge();
  }

  /** One of those there have been; "" if there was none. */
  #runAt(which: number): RunId {
    return [...this.#runs.keys()][Math.floor(which * this.#runs.size)] ?? "";
  }

  #disturb(kind: Disturbance["kind"], forMs: number): void {
    const fromMs = this.#world.elapsedMs;
    this.#disturbances.push({ kind, fromMs, untilMs: fromMs + forMs });
  }

  #say(text: string): void {
    this.#timeline.push({ atMs: this.#world.elapsedMs, text });
  }
}
