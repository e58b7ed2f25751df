// Implements a seeded world in virtual time, with agents that run the production core, a network and methods that
// inject faults.

import type { Reply, In, SwarmEvent } from "../../node/core/events.ts";
import type { SwarmMachine } from "../../node/core/machine.ts";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import type { Plan } from "../../node/plan/types.ts";
import { Agent } from "../agent/agent.ts";
import { EPOCH_MS, LocalClock } from "../agent/clock.ts";
import { SimulatedEngine } from "../agent/engine.ts";
import { givesLeases, type Machine, type MakeMachine, productionCore } from "../agent/inspect.ts";
import { compactTables } from "../agent/records.ts";
import { Target } from "../agent/target.ts";
import type { Threading } from "../agent/threads.ts";
import { KIND } from "../base/event-kinds.ts";
import { Network } from "../base/latency.ts";
import { EventQueue } from "../base/queue.ts";
import { Random } from "../base/random.ts";
import { Dialer } from "../network/dialer.ts";
import { Directory } from "../network/directory.ts";
import { Links } from "../network/links.ts";
import { Partition, type PartitionOptions, Partitions } from "../network/partitions.ts";
import { type PhaseEffect, Processes } from "./processes.ts";
import { SharedCpu } from "./shared-cpu.ts";

export { EPOCH_MS } from "../agent/clock.ts";

const START_LEAD_MS = 2000;

export interface WorldOptions {
  readonly make: MakeMachine;
  /**
   * `arrivals` simulates every arrival and suits small swarms. `shares` only tracks each agent's fraction of the rate.
   */
  readonly fidelity: "arrivals" | "shares";
  /** Each clock starts with an error of up to `skewMs` and drifts by up to `driftPpm`. */
  readonly skewMs: number;
  readonly driftPpm: number;
  readonly threading?: Threading;
  /** Each agent records this many tag values that no other agent has. */
  readonly users: number;
  /** The agents take these zones in turn. */
  readonly zones: readonly string[];
  event(agent: Agent, event: SwarmEvent): void;
  phaseEffect(agent: Agent, effect: PhaseEffect): void;
}

const DEFAULTS: WorldOptions = {
  make: productionCore,
  fidelity: "arrivals",
  skewMs: 0,
  driftPpm: 0,
  users: 0,
  zones: [""],
  event: () => {},
  phaseEffect: () => {},
};

export class World {
  readonly #options: WorldOptions;
  readonly #random: Random;
  readonly #queue = new EventQueue();
  readonly #directory = new Directory();
  readonly #partitions = new Partitions();
  readonly #links: Links;
  readonly #dialer: Dialer;
  readonly #target = new Target();
  readonly #tables = compactTables();
  readonly #processes: Processes;
  readonly network: Network;
  #nextToken = 1;
  #nextRealm = 1;

  constructor(seed: number, options: Partial<WorldOptions> = {}) {
    this.#options = { ...DEFAULTS, ...options };
    this.#random = new Random(seed);
    this.network = new Network(this.#random);
    const { event, phaseEffect } = this.#options;
    const input = (agent: Agent, what: In): void => this.#processes.input(agent, what);
    const parts = {
      queue: this.#queue,
      network: this.network,
      partitions: this.#partitions,
      directory: this.#directory,
    };
    this.#links = new Links(this.#queue, this.network, this.#partitions, { input });
    this.#dialer = new Dialer({ ...parts, links: this.#links, input });
    this.#processes = new Processes({ ...parts, links: this.#links, dialer: this.#dialer, event, phaseEffect });
  }

  get nowMs(): number {
    return EPOCH_MS + this.#queue.nowMs;
  }

  /** The virtual time since the simulation began. */
  get elapsedMs(): number {
    return this.#queue.nowMs;
  }

  get eventHash(): string {
    return this.#processes.eventHash;
  }

  get target(): Target {
    return this.#target;
  }

  get frames(): number {
    return this.#links.frames;
  }

  get eventsTaken(): number {
    return this.#queue.taken;
  }

  /** All agents that were ever started, oldest first. */
  get agents(): readonly Agent[] {
    return this.#directory.agents;
  }

  running(): Agent[] {
    return this.#directory.agents.filter((agent) => agent.isRunning);
  }

  /** Returns the ids of the running agents, oldest first. */
  living(): string[] {
    return this.running().map((agent) => agent.id);
  }

  /** Returns an agent's state machine. The world must be running the production core. */
  agent(id: string): SwarmMachine {
    return this.#get(id).machine as Machine & SwarmMachine;
  }

  /** Returns the ids of the members to which an agent wants links, whether or not those links are up. */
  wantedBy(id: string): string[] {
    return this.#get(id).wanted.map((member) => member.id);
  }

  find(id: string): Agent | undefined {
    return this.#directory.get(id);
  }

  /** Starts an agent that dials randomly chosen running agents to join them. Returns the new agent's id. */
  join(weight = 1, skewMs?: number): string {
    return this.#start(0, weight, undefined, skewMs).id;
  }

  /** Starts an agent with the state directory and in the zone of one that has crashed. Returns the new agent's id. */
  restart(id: string): string {
    const dead = this.#get(id);
    if (dead.state !== "crashed") throw new Error(`${id} has not crashed`);
    return this.#start(dead.realm, 1, dead).id;
  }

  /**
   * Starts agents that can discover only each other, so they form a separate swarm until `introduce` or `merge` is
   * called.
   */
  joinApart(count: number): string[] {
    const realm = this.#nextRealm++;
    return Array.from({ length: count }, () => this.#start(realm).id);
  }

  /** Makes the agent `id` dial the agent `to`. */
  introduce(id: string, to: string): void {
    this.#dialer.dial(this.#get(id), to, false);
  }

  /** Lets all agents discover each other's addresses from now on. */
  merge(): void {
    this.#directory.merge();
  }

  /** Kills an agent as SIGKILL would. The agent sends nothing more, and its links close. */
  crash(id: string): void {
    this.#kill(this.#get(id), "crashed");
  }

  /** Cuts the power to an agent's host. The agent's links stay open but silent. */
  unplug(id: string): void {
    this.#kill(this.#get(id), "unplugged");
  }

  /** Sends SIGTERM to an agent, which exits when its state machine emits the `left` effect. */
  leave(id: string): void {
    this.#processes.input(this.#get(id), { kind: "leave" });
  }

  /**
   * Pauses an agent as SIGSTOP would. Its links stay up and its inputs are queued. With `clockToo` its clock pauses
   * too.
   */
  pause(id: string, forMs: number, clockToo = false): void {
    const agent = this.#get(id);
    this.#processes.freeze(agent, this.#queue.nowMs + forMs);
    if (clockToo) agent.clock.pause(this.#queue.nowMs, forMs);
  }

  /** Pauses one load thread of an agent, as a garbage collection or a busy core would. */
  pauseThread(id: string, thread: number, forMs: number): void {
    this.#get(id).engine.pause(this.#queue.nowMs + forMs, thread);
  }

  /**
   * Repeatedly stalls an agent's main thread for a random time in the given range. Its load threads are not affected.
   */
  slow(id: string, [fromMs, toMs]: readonly [number, number], forMs: number): void {
    const agent = this.#get(id);
    const untilMs = this.#queue.nowMs + forMs;
    const turn = (): void => {
      if (!agent.isRunning || this.#queue.nowMs >= untilMs) return;
      const nextMs = this.#queue.nowMs + this.#random.between(fromMs, toMs);
      this.#processes.stall(agent, nextMs);
      this.at(nextMs, turn);
    };
    turn();
  }

  /** Makes the main threads of some agents share a number of cores. Their load threads are not affected. */
  starve(ids: readonly string[], cores: number, forMs: number): void {
    const agents = ids.map((id) => this.#get(id));
    this.#processes.share(agents, new SharedCpu(agents, cores, this.#random), this.#queue.nowMs + forMs);
  }

  /** Limits an agent to sending the fraction `capacity` of its current share. */
  saturate(id: string, capacity: number): void {
    const agent = this.#get(id);
    if (agent.isRunning) agent.engine.saturate(capacity);
  }

  /** Partitions the network until `heal` is called. Each side is a list of agent ids. */
  partition(options: PartitionOptions, sides: readonly (readonly string[])[]): Partition {
    const indices = sides.map((side) => side.map((id) => this.#get(id).index));
    const partition = new Partition(options, indices, this.#random.seed());
    this.#partitions.add(partition);
    this.#links.refresh(this.running());
    return partition;
  }

  heal(partition: Partition): void {
    this.#partitions.remove(partition);
    this.#links.refresh(this.running());
  }

  /** Publishes a plan. Without `needsQuorum` the run is created at once, as if a quorum had responded just before. */
  publish(
    id: string,
    plan: Plan,
    then: (reply: Reply) => void = () => {},
    keyHash: string | null = null,
    needsQuorum = false,
    joins = false,
  ): void {
    const token = this.#nextToken++;
    this.#processes.replyCallbacks.set(token, then);
    this.#processes.input(this.#get(id), {
      kind: "publish",
      token,
      plan,
      document: "",
      planHash: "simulated",
      keyHash,
      ...(needsQuorum ? { needsQuorum } : {}),
      ...(joins ? { joins } : {}),
    });
  }

  stop(id: string, run: string): void {
    this.#processes.input(this.#get(id), { kind: "stop", token: this.#nextToken++, run });
  }

  /** Asks an agent to scale a run's rate by `factor`, and calls `then` with the reply. */
  scale(id: string, run: string, factor: number, then: (reply: Reply) => void): void {
    const token = this.#nextToken++;
    this.#processes.replyCallbacks.set(token, then);
    this.#processes.input(this.#get(id), { kind: "scale", token, run, factor });
  }

  /** Delivers an input to an agent's state machine, or queues the input if the agent's main thread is stalled. */
  input(id: string, input: In): void {
    this.#processes.input(this.#get(id), input);
  }

  /** Queries an agent for a run's summary, and calls `then` with the reply. */
  querySummary(id: string, run: string, then: (reply: Reply) => void): void {
    const token = this.#nextToken++;
    this.#processes.replyCallbacks.set(token, then);
    this.#processes.input(this.#get(id), { kind: "summarise", token, run });
  }

  /** Queries an agent for a run's summary, and advances time until the agent replies. */
  summary(id: string, run: string): Reply {
    const found: Reply[] = [];
    this.querySummary(id, run, (reply) => found.push(reply));
    for (let waited = 0; found.length === 0 && waited < 5000; waited += 10) this.runFor(10);
    if (found[0] === undefined) throw new Error(`${id} gave no summary of ${run} within 5 s`);
    return found[0];
  }

  /** Schedules a callback for a time in milliseconds since the simulation began. */
  at(elapsedMs: number, then: () => void): void {
    this.#queue.push(elapsedMs, KIND.call, null, then);
  }

  runFor(ms: number): void {
    this.#processes.runUntil(this.#queue.nowMs + ms);
  }

  #get(id: string): Agent {
    const agent = this.#directory.get(id);
    if (agent === undefined) throw new Error(`no agent ${id}`);
    return agent;
  }

  #start(realm: number, weight = 1, dead?: Agent, ownSkewMs?: number): Agent {
    const { make, fidelity, skewMs, driftPpm, users, zones } = this.#options;
    const index = this.agents.length;
    const state = dead?.stableState ?? null;
    const zone = dead?.zone ?? zones[index % zones.length]!;
    const id = interned(`${this.#random.seed().toString(16)}-${index}`);
    const clock = new LocalClock(
      ownSkewMs ?? this.#random.between(-skewMs, skewMs),
      this.#random.between(-driftPpm, driftPpm),
    );
    const self = {
      id,
      name: id,
      zone,
      addresses: [id],
      api: "",
      weight,
      startLeadMs: START_LEAD_MS,
      level: PROTOCOL_LEVEL,
      ...(state && { inherited: { state, predecessors: state.agents.map((one) => ({ id: one, signature: "" })) } }),
    };
    const startedAtMs = this.#queue.nowMs;
    const machine = make(self, clock.at(startedAtMs), this.#tables);
    const target = fidelity === "arrivals" ? this.#target.seenFrom(zone) : null;
    const { threading } = this.#options;
    const engine = new SimulatedEngine({
      member: id,
      index,
      users,
      clock,
      target,
      threading,
      queue: this.#queue,
      later: (call, delayMs) => this.#queue.push(this.#queue.nowMs + delayMs, KIND.turn, agent, call),
      input: (input) => this.#processes.input(agent, input),
      needsLease: givesLeases(machine),
    });
    const agent: Agent = new Agent({ index, id, realm, zone, clock, machine, engine, startedAtMs });
    agent.stableState = state;
    this.#directory.add(agent);
    this.#processes.started(agent);
    return agent;
  }

  #kill(agent: Agent, state: "crashed" | "unplugged"): void {
    if (!agent.isRunning) return;
    agent.engine.end();
    agent.state = state;
    if (state === "unplugged") return this.#links.refresh(this.running());
    this.#directory.forget(agent);
    this.#links.closeAll(agent, false);
  }
}

/** Interns a string by using it as a property name. V8 compares two interned strings by address, which is faster. */
function interned(text: string): string {
  return Object.keys({ [text]: true })[0]!;
}
