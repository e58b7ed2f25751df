// Runs a chaos scenario against a swarm of real agents, and measures each phase from the target's log.

import { setTimeout as sleep } from "node:timers/promises";
import type { Netns } from "../support/netns.ts";
import { Firewall } from "../support/nftables.ts";
import { longestStallMs } from "../support/stall-detector.ts";
import type { AgentProcess } from "./agent-process.ts";
import { lastAfter, type Recovery, recovery, twice, type Worst, worstSecond } from "./figures.ts";
import { untilFullPace } from "./full-pace.ts";
import type { Hit, NginxTarget } from "./nginx-log.ts";
import type { Fault, Phase, Scenario } from "./scenarios.ts";
import { Starvation } from "./starvation.ts";
import { type Run, Swarm } from "./swarm.ts";

/** The timeout for newly started agents to agree on a view. */
const JOIN_MS = 60_000;
/**
 * The timeout for first reaching the full rate. It is long because forty agents may prepare their threads on two cores.
 */
const WARM_UP_MS = 60_000;
/** The swarm counts as warmed up once it has offered the full rate for this long without a gap. */
const WARM_MS = 3000;
const POLL_MS = 500;
/** This wait after the stop lets late requests reach the target's log. */
const DRAIN_MS = 3000;

export interface Testbed {
  readonly net: Netns;
  readonly target: NginxTarget;
  /** The swarm's total rate in requests per second. */
  readonly rate: number;
}

/** The measurements of one phase. Times are in milliseconds, and null means that the event did not happen in time. */
export interface Row {
  readonly scenario: string;
  readonly phase: Phase;
  readonly agents: number;
  readonly worst: Worst;
  readonly twice: number;
  /**
   * The recovery measured from the start of the fault while it lasted, or undefined if the run was stopped in that
   * time.
   */
  readonly full: Recovery | undefined;
  /** The recovery measured from the end of the fault, or undefined for a permanent fault. */
  readonly fullAgain: Recovery | undefined;
  readonly oneViewMs: number | null;
  /** The longest time from an agent's start to its first request, or undefined if no agent was started. */
  readonly usefulMs: number | null | undefined;
  /**
   * The time from the stop to the last request of the reachable agents and of all agents. Only the last phase has it.
   */
  readonly stop: { readonly connectedMs: number; readonly anyMs: number } | undefined;
  /** The number of packets that the firewall dropped, or undefined if the phase did not use the firewall. */
  readonly lostPackets: number | undefined;
  readonly period: { readonly fromMs: number; readonly toMs: number };
  /** The longest stall of the host during the phase. */
  readonly stallMs: number;
  /** The fraction of the time that an agent waited for a core, on average. */
  readonly waited: number;
}

/** The record of what happened in one phase. Instants are in milliseconds since the epoch. */
interface PhaseRecord {
  readonly phase: Phase;
  readonly agents: number;
  readonly beginMs: number;
  readonly endMs: number | null;
  readonly oneViewMs: number | null;
  readonly started: readonly AgentProcess[];
  readonly lostPackets: number | undefined;
  readonly nextMs: number;
}

interface Stop {
  readonly atMs: number;
  /** The addresses of the agents that were reachable when the run was stopped. */
  readonly connected: ReadonlySet<string>;
}

class ScenarioRunner {
  readonly #testbed: Testbed;
  readonly #firewall: Firewall;
  readonly #swarm: Swarm;
  readonly #starvation: Starvation;
  #lostPackets: number | undefined;
  #stop: Stop | null = null;

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
    this.#firewall = new Firewall(testbed.net);
    this.#swarm = new Swarm(testbed.net, testbed.target);
    this.#starvation = new Starvation(() => this.#swarm.agents.map(({ pid }) => pid));
  }

  async run(scenario: Scenario): Promise<Row[]> {
    try {
      this.#testbed.target.clearLog();
      await this.#swarm.grow(scenario.agents(this.#testbed.net.hosts.length));
      await this.#swarm.untilOneView(JOIN_MS);
      // The plan is published to the agent that is killed first, to show that the run does not depend on that agent.
      const run = await this.#swarm.publish(this.#swarm.agents.at(-1)!, this.#testbed.rate);
      await untilFull(this.#testbed, run);
      const members = (): Promise<{ slowedBy: number }> => this.#swarm.agents[0]!.request("GET", "/api/v1/members");
      await untilFullPace(members);
      const records: PhaseRecord[] = [];
      for (const phase of scenario.phases) {
        // On two cores, recovering from the previous fault can leave the agents short of CPU.
        if ((await members()).slowedBy > 1) await untilFullPace(members);
        records.push(await this.#runPhase(phase));
      }
      if (this.#stop === null) await this.#stopRun(this.#swarm.agents);
      await sleep(DRAIN_MS);
      return this.#measure(scenario.name, records, run);
    } finally {
      this.#starvation.stop();
      this.#firewall.heal();
      await this.#swarm.end();
    }
  }

  async #runPhase(phase: Phase): Promise<PhaseRecord> {
    const agents = this.#swarm.agents.length;
    this.#lostPackets = undefined;
    const beginMs = Date.now();
    await this.#apply(phase.fault);
    const endMs = TEMPORARY.has(phase.fault.kind) ? Date.now() : null;
    const oneViewMs = await this.#swarm.oneViewAfter(1000 * phase.settleS);
    const lostPackets = this.#lostPackets;
    const started = this.#swarm.agents.filter(({ upMs }) => upMs >= beginMs);
    return { phase, agents, beginMs, endMs, oneViewMs, started, lostPackets, nextMs: Date.now() };
  }

  /** Injects a fault. Resolves when a temporary fault has ended, or when a permanent fault has been applied. */
  async #apply(fault: Fault): Promise<void> {
    const { agents } = this.#swarm;
    const last = (count: number): readonly AgentProcess[] => agents.slice(agents.length - count);
    switch (fault.kind) {
      case "nothing":
        return;
      case "kill":
        return this.#swarm.kill(last(fault.count(agents.length)));
      case "pause": {
        const paused = last(fault.count(agents.length));
        for (const agent of paused) agent.pause();
        await sleep(1000 * fault.forS);
        for (const agent of paused) agent.resume();
        return;
      }
      case "partition":
        return this.#partition(fault);
      case "loss":
        this.#firewall.loss(fault.percent);
        await sleep(1000 * fault.forS);
        return this.#heal();
      case "grow":
        return this.#swarm.grow(fault.to(this.#testbed.net.hosts.length), 1);
      case "shrink":
        return this.#swarm.leave(last(agents.length - fault.to(this.#testbed.net.hosts.length)));
      case "restartEach":
        return this.#swarm.restartEach();
    }
  }

  async #partition(fault: Extract<Fault, { kind: "partition" }>): Promise<void> {
    const groups = partsOf(this.#swarm.agents, fault.parts);
    const hosts = groups.map((group) => group.map(({ host }) => host));
    const untilMs = Date.now() + 1000 * fault.forS;
    const { flapS = fault.forS, stopAfterS } = fault;
    while (Date.now() < untilMs) {
      this.#firewall.partition(hosts, fault);
      if (stopAfterS !== undefined) {
        await sleep(1000 * stopAfterS);
        await this.#stopRun(groups[0]!);
      }
      await sleep(Math.min(Date.now() + 1000 * flapS, untilMs) - Date.now());
      this.#heal();
      if (flapS < fault.forS) await sleep(Math.max(0, Math.min(1000 * flapS, untilMs - Date.now())));
    }
  }

  #heal(): void {
    this.#lostPackets = (this.#lostPackets ?? 0) + this.#firewall.lost();
    this.#firewall.heal();
  }

  /** Asks the first of the given agents to stop the run. The agents must be able to reach each other. */
  async #stopRun(connected: readonly AgentProcess[]): Promise<void> {
    this.#stop = { atMs: Date.now(), connected: new Set(connected.map(({ host }) => host.ip)) };
    await connected[0]!.request("POST", "/api/v1/stop");
  }

  #measure(scenario: string, records: readonly PhaseRecord[], run: Run): Row[] {
    const { target, rate, net } = this.#testbed;
    const hits = target.hits(run.id);
    const schedule = { startMs: run.startMs, rate, agents: net.hosts.length };
    const waited = (fromMs: number, toMs: number): number => this.#starvation.waitedMs(fromMs, toMs);
    const stop = this.#stop!;
    const connectedHits = hits.filter(({ from }) => stop.connected.has(from));
    const stopped = { connectedMs: lastAfter(connectedHits, stop.atMs), anyMs: lastAfter(hits, stop.atMs) };
    return records.map(({ phase, agents, beginMs, endMs, oneViewMs, started, lostPackets, nextMs }) => {
      const kept = (fromMs: number, toMs: number): Recovery | undefined =>
        toMs > stop.atMs ? undefined : recovery(hits, fromMs, toMs, schedule, waited);
      return {
        scenario,
        phase,
        agents,
        worst: worstSecond(hits, beginMs, nextMs, rate, longestStallMs),
        twice: twice(hits, beginMs, nextMs),
        full: kept(beginMs, endMs ?? nextMs),
        fullAgain: endMs === null ? undefined : kept(endMs, nextMs),
        oneViewMs,
        usefulMs: longestUntilUseful(hits, started),
        stop: phase === records.at(-1)!.phase ? stopped : undefined,
        lostPackets,
        period: { fromMs: beginMs, toMs: nextMs },
        stallMs: longestStallMs(beginMs, nextMs),
        waited: waited(beginMs, nextMs) / (nextMs - beginMs),
      };
    });
  }
}

/** Resolves when the swarm offers the full rate. @throws if that does not happen within `WARM_UP_MS` */
export async function untilFull({ target, rate, net }: Testbed, run: Run): Promise<void> {
  for (const untilMs = run.startMs + WARM_UP_MS; Date.now() < untilMs; await sleep(POLL_MS)) {
    const toMs = Date.now() - POLL_MS;
    if (toMs - WARM_MS < run.startMs) continue;
    const { lowest } = recovery(
      target.hits(run.id),
      toMs - WARM_MS,
      toMs,
      { startMs: run.startMs, rate, agents: net.hosts.length },
      () => 0,
    );
    if (lowest === 1) return;
  }
  throw new Error("the swarm never offered the full rate");
}

/** These faults are temporary and are undone at the end of their duration. */
const TEMPORARY: ReadonlySet<Fault["kind"]> = new Set(["pause", "partition", "loss"]);

/** Runs a scenario with a new swarm, which has at most one agent per host of the testbed. */
export function runScenario(scenario: Scenario, testbed: Testbed): Promise<Row[]> {
  return new ScenarioRunner(testbed).run(scenario);
}

/** Splits a list into consecutive parts whose sizes are the given fractions. */
function partsOf<T>(list: readonly T[], fractions: readonly number[]): T[][] {
  let sum = 0;
  const ends = fractions.map((fraction) => Math.round((sum += fraction) * list.length));
  return ends.map((end, i) => list.slice(ends[i - 1] ?? 0, end));
}

/**
 * Returns the longest time from an agent's start to its first request. The result is null if an agent sent nothing, and
 * undefined if `started` is empty.
 */
export function longestUntilUseful(hits: readonly Hit[], started: readonly AgentProcess[]): number | null | undefined {
  const waits = started.map(({ host, upMs }) => {
    const first = hits.find(({ from, atMs }) => from === host.ip && atMs >= upMs);
    return first === undefined ? null : first.atMs - upMs;
  });
  if (waits.length === 0) return undefined;
  return waits.includes(null) ? null : Math.max(...(waits as number[]));
}
