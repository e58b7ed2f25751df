// Injects a scenario's faults into a simulated world and records when each one happened.

import type { Agent } from "../agent/agent.ts";
import type { Conditions } from "../base/latency.ts";
import { Random } from "../base/random.ts";
import type { World } from "../world/world.ts";
import { draw, howMany, sides, type TimedFault } from "./expand.ts";
import type { Fault, Mark, MarkKind } from "./scenario.ts";

type Of<K extends Fault["kind"]> = Extract<Fault, { readonly kind: K }>;

export interface Line {
  /** The time of the event, in milliseconds since the simulation began. */
  readonly atMs: number;
  readonly text: string;
}

/** The operations on the run itself, which the code that published the run provides. */
export interface Control {
  stop(on: Agent, byScript: boolean): void;
  /** If `retries` is true, an agent that refuses for lack of a quorum is asked again. */
  scale(on: Agent, factor: number, retries: boolean): void;
  republish(on: Agent): void;
}

export class FaultInjector {
  readonly #world: World;
  /** The swarm size with which the scenario is run. */
  readonly #agents: number;
  readonly #control: Control;
  /** The number of the fault that is being applied. */
  #number: number | null = null;
  readonly marks: Mark[];
  readonly timeline: Line[] = [];
  /** For each active partition, the indices of the agents that it separates from the majority. */
  readonly #isolated = new Map<object, ReadonlySet<number>>();
  /**
   * `#undisturbed` holds the network conditions from before the active changes, and `#disturbances` holds those
   * changes.
   */
  #undisturbed: Conditions | null = null;
  readonly #disturbances = new Set<Partial<Conditions>>();
  /** After a `stop` fault, this function returns whether an agent was reachable at the time of the stop. */
  wasReachable: ((agent: number) => boolean) | null = null;

  /** `marks` holds the events that happened before the first fault. */
  constructor(world: World, agents: number, control: Control, marks: Mark[]) {
    this.#world = world;
    this.#agents = agents;
    this.#control = control;
    this.marks = marks;
  }

  apply({ fault, seed, number }: TimedFault): void {
    const random = new Random(seed);
    this.#number = number;
    switch (fault.kind) {
      case "crash":
      case "unplug":
      case "leave":
        return this.#end(fault, random);
      case "join":
        return this.#join(fault, random);
      case "restart":
        return this.#restart(fault, random);
      case "pause":
        return this.#pause(fault, random);
      case "slow":
        return this.#slow(fault, random);
      case "starve":
        return this.#starve(fault, random);
      case "partition":
        return this.#partition(fault, random);
      case "sever":
        return this.#sever(fault, random);
      case "network":
        return this.#network(fault);
      case "saturate":
        return this.#saturate(fault, random);
      case "stop": {
        const on = this.#oneOfMajority(random);
        const isolated = [...this.#isolated.values()];
        this.wasReachable = (agent) => isolated.every((some) => !some.has(agent));
        this.#control.stop(on, fault.byScript === true);
        return this.#note(
          "stop",
          fault.byScript ? "the script aborts the run on one agent" : "one agent is asked to stop the run",
        );
      }
      case "scale":
        if (fault.onMinority) this.#control.scale(this.#oneOfMinority(random), fault.to, false);
        else this.#control.scale(this.#oneOfMajority(random), fault.to, true);
        return this.#log(`one agent is asked to scale the rate by ${fault.to}`);
      case "republish":
        this.#control.republish(random.pick(this.#world.running()));
        return this.#log("the same plan is published to another agent");
      case "merge":
        this.#world.merge();
        return this.#note("merge", "the swarms can now discover each other");
    }
  }

  /** Chooses running agents with the fault's own seed. Agents that are already paused are not chosen. */
  #choose(who: Parameters<typeof howMany>[0], random: Random, spared = 0): Agent[] {
    const candidates = this.#world
      .running()
      .slice(spared)
      .filter((agent) => !agent.isFrozen);
    return random.shuffled(candidates).slice(0, howMany(who, this.#agents, candidates.length));
  }

  /** Chooses a running agent, on the majority side if the network is partitioned. */
  #oneOfMajority(random: Random): Agent {
    const isolated = [...this.#isolated.values()];
    const reachable = this.#world
      .running()
      .filter((agent) => !agent.isFrozen && isolated.every((some) => !some.has(agent.index)));
    return random.pick(reachable.length > 0 ? reachable : this.#world.running());
  }

  #oneOfMinority(random: Random): Agent {
    const cutOff = this.#world.running().filter(({ index }) => this.#isolated.values().some((some) => some.has(index)));
    return random.pick(cutOff.length > 0 ? cutOff : this.#world.running());
  }

  #end({ kind, who, oldestFirst, zone }: Of<"crash" | "unplug" | "leave">, random: Random): void {
    const candidates = this.#world.running().filter((agent) => (zone ?? agent.zone) === agent.zone);
    const chosen =
      oldestFirst === true || zone !== undefined
        ? candidates.slice(0, howMany(who, this.#agents, candidates.length))
        : this.#choose(who, random);
    for (const agent of chosen) this.#world[kind](agent.id);
    this.#note(
      kind,
      `${{ crash: "kill -9", unplug: "power lost", leave: "SIGTERM" }[kind]}: ${agentCount(chosen.length)}`,
    );
  }

  #join({ who, overS = 0 }: Of<"join">, random: Random): void {
    const count = howMany(who, this.#agents);
    for (let i = 0; i < count; i++) {
      if (overS === 0) this.#world.join();
      else this.#after(random.between(0, overS), () => void this.#world.join());
    }
    this.#note(
      "join",
      `${agentCount(count)} ${count === 1 ? "starts" : "start"}${overS === 0 ? "" : ` within ${overS} s`}`,
    );
    if (overS > 0) this.#after(overS, () => this.#mark("join"));
  }

  #restart({ who, afterS, keepsState, again, sparesOldest }: Of<"restart">, random: Random): void {
    const chosen = this.#choose(who, random, sparesOldest ? 1 : 0);
    const kill = (id: string, timesLeft: number): void => {
      this.#world.crash(id);
      this.#after(draw(afterS, random), () => {
        const next = keepsState ? this.#world.restart(id) : this.#world.join();
        this.#mark("join");
        if (again === undefined || timesLeft === 0) return;
        this.#after(draw(again.livesS, random), () => {
          if (this.#world.find(next)?.isRunning !== true) return;
          kill(next, timesLeft - 1);
          this.#mark("crash");
        });
      });
    };
    for (const agent of chosen) kill(agent.id, again?.times ?? 0);
    const how = keepsState ? "restarted with its state directory" : "replaced by a new one";
    this.#note(
      "crash",
      `kill -9: ${agentCount(chosen.length)}, each ${how}${again ? `, ${again.times + 1} times` : ""}`,
    );
  }

  #pause({ who, forS, clockToo, leavesAfterS }: Of<"pause">, random: Random): void {
    const chosen = this.#choose(who, random);
    const seconds = draw(forS, random);
    for (const agent of chosen) this.#world.pause(agent.id, seconds * 1000, clockToo);
    if (leavesAfterS !== undefined)
      this.#after(Math.max(0, seconds + draw(leavesAfterS, random)), () => {
        for (const agent of chosen) this.#world.leave(agent.id);
        this.#note("leave", `SIGTERM: ${agentCount(chosen.length)}`);
      });
    this.#note(
      "pause",
      `${clockToo ? "hosts are paused" : "SIGSTOP"} for ${seconds.toFixed(1)} s: ${agentCount(chosen.length)}`,
    );
    this.#after(seconds, () =>
      this.#note("resume", `${clockToo ? "hosts resume" : "SIGCONT"}: ${agentCount(chosen.length)}`),
    );
  }

  #slow({ who, byMs, forS }: Of<"slow">, random: Random): void {
    const chosen = this.#choose(who, random);
    const seconds = draw(forS, random);
    for (const agent of chosen) this.#world.slow(agent.id, byMs, seconds * 1000);
    this.#note(
      "pause",
      `main thread delayed by ${byMs.join("-")} ms for ${seconds.toFixed(1)} s: ${agentCount(chosen.length)}`,
    );
    this.#after(seconds, () => this.#note("resume", "main threads are no longer delayed"));
  }

  #starve({ who, coresEach, forS }: Of<"starve">, random: Random): void {
    const ids = this.#choose(who, random).map(({ id }) => id);
    this.#world.starve(ids, coresEach * ids.length, forS * 1000);
    this.#note("starve", `${(100 * coresEach).toFixed(1)} % of a core each for ${forS} s: ${agentCount(ids.length)}`);
    this.#after(forS, () => this.#note("resume", "the CPU is back"));
  }

  #partition(fault: Of<"partition">, random: Random): void {
    const endMs = this.#world.elapsedMs + 1000 * draw(fault.forS, random);
    const { flappingS } = fault;
    const phase = (isPartitioned: boolean): void => {
      if (this.#world.elapsedMs >= endMs) return;
      const leftS = (endMs - this.#world.elapsedMs) / 1000;
      const forS = flappingS === undefined ? leftS : Math.min(leftS, random.between(flappingS[0], flappingS[1]));
      if (isPartitioned) this.#partitionOnce(fault, forS, random);
      this.#after(forS, () => phase(!isPartitioned));
    };
    phase(true);
  }

  #partitionOnce(
    { parts, style, oneWay = false, bothWaysAfterS }: Of<"partition">,
    forS: number,
    random: Random,
  ): void {
    const agents = random.shuffled(this.#world.running());
    const sizes = sides(parts, agents.length);
    const groups = sizes.map((size) => agents.splice(0, size));
    const partitionNow = (isOneWay: boolean) =>
      this.#world.partition(
        { parts, style, oneWay: isOneWay },
        groups.map((group) => group.map((agent) => agent.id)),
      );
    const partition = partitionNow(oneWay);
    const largest = Math.max(...sizes);
    const isLost = (size: number, side: number): boolean => side !== sizes.indexOf(largest) || 2 * size <= this.#agents;
    this.#isolated.set(
      partition,
      new Set(
        groups
          .filter((group, side) => isLost(group.length, side))
          .flat()
          .map((agent) => agent.index),
      ),
    );
    const how = `${style}${oneWay ? ", asymmetric" : ""}`;
    this.#note("partition", `the network is partitioned, ${how}: ${sizes.join(" | ")}`);
    if (bothWaysAfterS !== undefined) {
      const afterS = Math.min(forS, draw(bothWaysAfterS, random));
      this.#after(afterS, () => {
        const other = partitionNow(false);
        this.#log("the partition now blocks both directions");
        this.#after(forS - afterS, () => this.#world.heal(other));
      });
    }
    this.#after(forS, () => {
      this.#world.heal(partition);
      this.#isolated.delete(partition);
      this.#note("heal", "the partition heals");
    });
  }

  #sever({ style, peers, eachS }: Of<"sever">, random: Random): void {
    const agent = random.pick(this.#world.running());
    random
      .shuffled([...agent.links.keys()])
      .slice(0, peers)
      .forEach((peer, i) => {
        this.#after(2 * i * eachS, () => {
          const partition = this.#world.partition({ parts: [], style, oneWay: false }, [[agent.id], [peer]]);
          this.#note("partition", `the path between two agents fails, ${style}`);
          this.#after(eachS, () => {
            this.#world.heal(partition);
            this.#note("heal", "the path is restored");
          });
        });
      });
  }

  #network({ change, forS }: Of<"network">): void {
    const { network } = this.#world;
    const before = this.#disturbances.size === 0 ? network.conditions : this.#undisturbed!;
    this.#undisturbed = before;
    this.#disturbances.add(change);
    const become = (): void => network.change(Object.assign({ ...before }, ...this.#disturbances));
    become();
    this.#note("network", `network conditions change to ${JSON.stringify(change)} for ${forS} s`);
    this.#after(forS, () => {
      this.#disturbances.delete(change);
      become();
      this.#note("network", "the network conditions are restored");
    });
  }

  #saturate({ who, to, forS }: Of<"saturate">, random: Random): void {
    const chosen = this.#choose(who, random);
    const become = (capacity: number): void => {
      for (const agent of chosen) this.#world.saturate(agent.id, capacity);
    };
    become(to);
    this.#note(
      "saturate",
      `${agentCount(chosen.length)} can send only ${Math.round(100 * to)} % of their share for ${forS} s`,
    );
    this.#after(forS, () => become(1));
  }

  #after(seconds: number, then: () => void): void {
    const number = this.#number;
    this.#world.at(this.#world.elapsedMs + 1000 * seconds, () => {
      this.#number = number;
      then();
    });
  }

  #note(kind: MarkKind, text: string): void {
    this.#mark(kind);
    this.#log(text);
  }

  #mark(kind: MarkKind): void {
    this.marks.push({ atMs: this.#world.elapsedMs, kind });
  }

  #log(text: string): void {
    this.timeline.push({ atMs: this.#world.elapsedMs, text: `[${this.#number}] ${text}` });
  }
}

function agentCount(count: number): string {
  return `${count} agent${count === 1 ? "" : "s"}`;
}
