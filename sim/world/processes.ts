// Runs the state machines of all simulated agents. It delivers their inputs, executes their effects and pauses them as
// SIGSTOP would.

import type { Reply, Effect, In, SwarmEvent } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import type { Agent, LinkEnd } from "../agent/agent.ts";
import { EventHash } from "../base/event-hash.ts";
import { KIND } from "../base/event-kinds.ts";
import type { Network } from "../base/latency.ts";
import type { EventQueue } from "../base/queue.ts";
import type { Dialer } from "../network/dialer.ts";
import type { Directory } from "../network/directory.ts";
import { CLOSE, type Links } from "../network/links.ts";
import type { SharedCpu } from "./shared-cpu.ts";

const REPORT_EVERY_MS = 1000;
/** More events than this at one instant mean a livelock, in which an agent keeps requesting an immediate wake-up. */
const MAX_AT_ONCE = 5_000_000;

export type PhaseEffect = Extract<Effect, { kind: "prepare" | "runPhase" | "cancelPhase" | "release" | "assign" }>;

export interface ProcessesParts {
  readonly queue: EventQueue;
  readonly network: Network;
  readonly links: Links;
  readonly dialer: Dialer;
  readonly directory: Directory;
  event(agent: Agent, event: SwarmEvent): void;
  /** Receives the effects that concern the phases of a run, and a copy of each assignment. */
  phaseEffect(agent: Agent, effect: PhaseEffect): void;
}

export class Processes {
  readonly replyCallbacks = new Map<number, (reply: Reply) => void>();
  readonly #parts: ProcessesParts;
  readonly #queue: EventQueue;
  readonly #hash = new EventHash();
  /** Holds the agents that are short of CPU. All others handle their inputs in no time. */
  readonly #cpus = new Map<Agent, SharedCpu>();

  constructor(parts: ProcessesParts) {
    this.#parts = parts;
    this.#queue = parts.queue;
  }

  get eventHash(): string {
    return this.#hash.text;
  }

  started(agent: Agent): void {
    const { dialer, network } = this.#parts;
    // Like agent/runtime/shell.ts, this sends a first `wake` input so that the state machine can request its timers.
    this.input(agent, { kind: "wake" });
    dialer.start(agent);
    const report = (): void => {
      agent.engine.reportShares();
      this.#queue.push(this.#queue.nowMs + REPORT_EVERY_MS, KIND.turn, agent, report);
    };
    this.#queue.push(this.#queue.nowMs + REPORT_EVERY_MS * network.random.next(), KIND.turn, agent, report);
  }

  runUntil(untilMs: number): void {
    const queue = this.#queue;
    let lastMs = queue.nowMs;
    let atOnce = 0;
    while (queue.take(untilMs)) {
      this.#dispatch(queue.kind, queue.subject, queue.payload);
      atOnce = queue.nowMs === lastMs ? atOnce + 1 : 0;
      lastMs = queue.nowMs;
      if (atOnce > MAX_AT_ONCE) throw new Error(`virtual time is stuck at ${lastMs} ms`);
    }
  }

  /** Delivers an input to an agent's state machine, or queues the input if the agent's main thread is stalled. */
  input(agent: Agent, input: In): void {
    if (!agent.isRunning) return;
    if (agent.isStalled) {
      agent.inbox.push({ kind: KIND.input, subject: agent, payload: input });
      return;
    }
    const nowMs = this.#queue.nowMs;
    this.#hash.add(input.kind, agent.index, nowMs);
    const effects = agent.machine.handle(input, agent.clock.at(nowMs));
    for (let i = 0; i < effects.length; i++) this.#run(agent, effects[i]!);
    const cpu = this.#cpus.size === 0 ? undefined : this.#cpus.get(agent);
    // The stall is queued, so that it begins after the other inputs that have been waiting.
    if (cpu?.charge(agent, input, effects) === true)
      this.#queue.push(nowMs, KIND.call, null, () => this.stall(agent, nowMs + cpu.takeBusyMs(agent)));
  }

  /** Lets agents pay for their inputs on a shared CPU until `untilMs`. */
  share(agents: readonly Agent[], cpu: SharedCpu, untilMs: number): void {
    for (const agent of agents) this.#cpus.set(agent, cpu);
    this.#queue.push(untilMs, KIND.call, null, () => {
      for (const agent of agents) this.#cpus.delete(agent);
    });
  }

  /** Stalls an agent's main thread until `untilMs`. Its load threads keep running. */
  stall(agent: Agent, untilMs: number): void {
    if (!agent.isRunning) return;
    agent.isStalled = true;
    agent.stalledUntilMs = Math.max(agent.stalledUntilMs, untilMs);
    // The second event comes after those of the load threads that have waited for this instant.
    const resume = (): void => this.#queue.push(untilMs, KIND.call, null, () => this.#resume(agent));
    this.#queue.push(untilMs, KIND.call, null, agent.isFrozen ? resume : () => this.#resume(agent));
  }

  /** Freezes all threads of an agent until `untilMs`. */
  freeze(agent: Agent, untilMs: number): void {
    if (!agent.isRunning) return;
    agent.engine.pause(untilMs);
    agent.isFrozen = true;
    agent.frozenUntilMs = Math.max(agent.frozenUntilMs, untilMs);
    this.stall(agent, untilMs);
  }

  /**
   * Resumes an agent. The load threads run first, with their old lease, followed by due timers and then queued inputs.
   */
  #resume(agent: Agent): void {
    const nowMs = this.#queue.nowMs;
    if (!agent.isRunning) return;
    const wasFrozen = agent.isFrozen;
    agent.isFrozen &&= nowMs < agent.frozenUntilMs;
    if (!agent.isStalled || nowMs < agent.stalledUntilMs) return;
    agent.isStalled = false;
    if (agent.wakeAtMs <= nowMs) this.#wake(agent);
    // A queued event may stall the agent again, in which case the remaining events return to its inbox.
    // libp2p may report that a connection has closed before the frames that came on it have been decoded.
    const isOvertaken = ({ kind, subject, payload }: (typeof agent.inbox)[number]): boolean =>
      wasFrozen && kind === KIND.frame && (subject as LinkEnd).from.state === "left" && payload !== CLOSE;
    const waiting = agent.inbox.splice(0);
    for (const event of waiting) if (!isOvertaken(event)) this.#dispatch(event.kind, event.subject, event.payload);
    for (const { subject, payload } of waiting.filter(isOvertaken))
      this.input(agent, { kind: "frame", from: (subject as LinkEnd).from.id, frame: payload as Frame });
  }

  #dispatch(kind: number, subject: unknown, payload: unknown): void {
    switch (kind) {
      case KIND.frame: {
        const end = subject as LinkEnd;
        if (end.to.isStalled) return this.#wait(end.to, kind, subject, payload);
        return this.#parts.links.arrive(end, payload as Frame);
      }
      case KIND.wake: {
        const agent = subject as Agent;
        // This timer event is stale, because another timer has replaced it.
        if (agent.timerAtMs !== this.#queue.nowMs) return;
        agent.timerAtMs = Number.POSITIVE_INFINITY;
        if (agent.isStalled) return;
        return agent.wakeAtMs > this.#queue.nowMs ? this.#setTimer(agent) : this.#wake(agent);
      }
      case KIND.retry:
        return this.#parts.links.retry(subject as LinkEnd);
      case KIND.input:
        return this.input(subject as Agent, payload as In);
      case KIND.turn: {
        const agent = subject as Agent;
        if (!agent.isRunning) return;
        if (agent.isStalled) return this.#wait(agent, kind, subject, payload);
        return (payload as () => void)();
      }
      case KIND.call:
        return (payload as () => void)();
    }
  }

  #wait(agent: Agent, kind: number, subject: unknown, payload: unknown): void {
    if (agent.isRunning) agent.inbox.push({ kind, subject, payload });
  }

  #run(agent: Agent, effect: Effect): void {
    const { links, dialer, event } = this.#parts;
    // Nearly all effects are sends, so that case is tested first.
    if (effect.kind === "send") {
      const end = agent.links.get(effect.to);
      return end === undefined ? dialer.dial(agent, effect.to, true, effect.frame) : links.send(end, effect.frame);
    }
    switch (effect.kind) {
      case "broadcast":
        // The simulator omits gossipsub, because the links flood the same updates to every reachable agent.
        return;
      case "neighbours":
        return dialer.hold(agent, effect.members);
      case "probe":
        return dialer.dial(agent, effect.member.id, true);
      case "unlink": {
        const end = agent.links.get(effect.peer);
        return end === undefined ? undefined : links.unlink(end);
      }
      case "wakeAt":
        agent.wakeAtMs = effect.atMs === Number.POSITIVE_INFINITY ? effect.atMs : agent.clock.fires(effect.atMs);
        return this.#setTimer(agent);
      case "clock":
        return agent.engine.setClockOffset(effect.offsetMs);
      case "lease":
        return agent.engine.setLease(effect.untilMs, effect.shareKeptSinceMs);
      case "assign":
        this.#parts.phaseEffect(agent, effect);
        return agent.engine.assign(effect.assignment);
      case "pass":
        return agent.engine.takePass(effect.pass);
      case "prepare":
      case "runPhase":
      case "cancelPhase":
      case "release":
        return this.#parts.phaseEffect(agent, effect);
      case "store":
        agent.stableState = effect.state;
        return;
      case "joinPostponed":
      case "keepFiles":
      case "dropFiles":
        return;
      case "reply": {
        const then = this.replyCallbacks.get(effect.token);
        this.replyCallbacks.delete(effect.token);
        return then?.(effect.reply);
      }
      case "emit":
        return event(agent, effect.event);
      case "left":
        return this.#gone(agent);
    }
  }

  /** Queues a timer event unless an earlier one is queued. An event that fires too early schedules the next one. */
  #setTimer(agent: Agent): void {
    if (agent.wakeAtMs >= agent.timerAtMs || agent.wakeAtMs === Number.POSITIVE_INFINITY) return;
    agent.timerAtMs = Math.max(agent.wakeAtMs, this.#queue.nowMs);
    this.#queue.push(agent.timerAtMs, KIND.wake, agent, null);
  }

  #wake(agent: Agent): void {
    agent.wakeAtMs = Number.POSITIVE_INFINITY;
    this.input(agent, { kind: "wake" });
  }

  #gone(agent: Agent): void {
    agent.engine.end();
    agent.state = "left";
    this.#parts.directory.forget(agent);
    this.#parts.links.closeAll(agent, true);
  }
}
