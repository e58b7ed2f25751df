// Runs the state machines of all simulated agents. It delivers their inputs, executes their effects and pauses them as
// SIGSTOP would.

import type { Reply, Effect, In, SwarmEvent } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import { NOTHING_HELD } from "../../node/plan/schedule/moving-vus.ts";
import type { Assignment } from "../../node/plan/schedule/schedule.ts";
import type { Pass } from "../../node/plan/schedule/vu-passing.ts";
import type { Agent, LinkEnd } from "../agent/agent.ts";
import { THREAD_TICK_MS } from "../agent/threads.ts";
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
      this.#report(agent);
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
    this.#queue.push(untilMs, KIND.call, null, () => this.#resume(agent));
  }

  /** Freezes all threads of an agent until `untilMs`. */
  freeze(agent: Agent, untilMs: number): void {
    if (!agent.isRunning) return;
    if (!agent.isFrozen) agent.engine.run(agent.clock.at(this.#queue.nowMs));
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
    if (agent.isFrozen && nowMs >= agent.frozenUntilMs) {
      agent.isFrozen = false;
      agent.engine.thaw(agent.clock.at(nowMs));
    }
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
    const localMs = agent.clock.at(this.#queue.nowMs);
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
        return agent.engine.clock(effect.offsetMs, localMs);
      case "lease":
        return agent.engine.lease(effect.untilMs, localMs, effect.shareKeptSinceMs);
      case "assign":
        this.#parts.phaseEffect(agent, effect);
        return this.#assign(agent, effect.assignment, localMs);
      case "pass": {
        const take = (): boolean => this.#turnThreads(agent, effect.pass.run, effect.pass);
        return this.#queue.push(this.#queue.nowMs, KIND.turn, agent, take);
      }
      case "prepare":
      case "runPhase":
      case "cancelPhase":
      case "release":
        return this.#parts.phaseEffect(agent, effect);
      case "store":
        agent.stableState = effect.state;
        return;
      case "joinPostponed":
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

  #assign(agent: Agent, assignment: Assignment, localMs: number): void {
    const { engine } = agent;
    const { run } = assignment;
    const soon = (call: () => void): void => this.#queue.push(this.#queue.nowMs, KIND.turn, agent, call);
    if (engine.hasThreads)
      return void (engine.assignThreads(assignment, localMs) && soon(() => this.#tick(agent, run)));
    if (engine.assign(assignment, localMs)) soon(() => this.#report(agent));
    // Without threads, iterations take no time, so the engine never holds a VU.
    if (Number.isFinite(assignment.waits?.fromMs))
      soon(() => this.input(agent, { kind: "holds", run, holds: NOTHING_HELD }));
  }

  #tick(agent: Agent, run: string): void {
    if (!agent.isFrozen && !this.#turnThreads(agent, run)) return;
    if (!agent.isRunning) return;
    this.#queue.push(this.#queue.nowMs + THREAD_TICK_MS, KIND.call, null, () => this.#tick(agent, run));
  }

  /** Returns false once the threads are done with the run. */
  #turnThreads(agent: Agent, run: string, pass?: Pass): boolean {
    const news = agent.engine.turnThreads(run, agent.clock.at(this.#queue.nowMs), pass);
    if (news === "done") return false;
    if (news.holds !== null) this.input(agent, { kind: "holds", run, holds: news.holds });
    for (const event of news.events) this.input(agent, event);
    return true;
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

  #report(agent: Agent): void {
    const localMs = agent.clock.at(this.#queue.nowMs);
    agent.engine.run(localMs);
    for (const snapshot of agent.engine.reports(localMs)) this.input(agent, { kind: "report", snapshot });
  }

  #gone(agent: Agent): void {
    agent.engine.end(agent.clock.at(this.#queue.nowMs));
    agent.state = "left";
    this.#parts.directory.forget(agent);
    this.#parts.links.closeAll(agent, true);
  }
}
