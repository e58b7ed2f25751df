// Runs the deterministic core in a real process: passes it each input with the current time and executes its effects.

import { LoadswarmError } from "../../common/errors.ts";
import type { TimeoutScale } from "../../core/agreement/failure-detector/slowdown.ts";
import { BrokenInvariant } from "../../core/assert.ts";
import type { Reply, Effect, In, SelfDescription, SwarmEvent } from "../../core/events.ts";
import type { Frame } from "../../core/frame.ts";
import { SwarmMachine } from "../../core/machine.ts";
import { relaysAmong } from "../../core/membership/relays.ts";
import type { MemberRecord } from "../../core/records.ts";
import type { StableState } from "../../core/stable-state.ts";
import type { Logger } from "../../mesh/logger.ts";
import type { Network, NetworkEvents } from "../../mesh/network.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Pass } from "../../plan/schedule/vu-passing.ts";
import type { SwarmClock } from "./clock.ts";
import { toolFieldsOf } from "./tools.ts";

export type RunEffect = Extract<
  Effect,
  { kind: "check" | "preload" | "prepare" | "runPhase" | "cancelPhase" | "release" | "keepFiles" | "dropFiles" }
>;

export interface ShellOptions {
  readonly self: SelfDescription;
  readonly clock: SwarmClock;
  readonly network: Network;
  readonly log: Logger;
  assign(assignment: Assignment): void;
  pass(pass: Pass): void;
  /** Sets the lease: the engine must send no load after the local time `untilMs`. */
  lease(untilMs: number, shareKeptSinceMs: number): void;
  /** Reports a new offset from local time to swarm time. */
  clockOffset(offsetMs: number): void;
  event(event: SwarmEvent): void;
  /** Synchronously saves the state that must survive a restart. */
  store?(state: StableState | null): void;
  runEffect(effect: RunEffect): void;
  /** Reports that an assertion of the core has failed. The shell stops right afterwards. */
  broken(error: BrokenInvariant): void;
}

/** setTimeout fires immediately if its delay is longer than this. */
const MAX_TIMER_MS = 2 ** 31 - 1;

const JOIN_POSTPONED =
  "this agent keeps restarting during a run, so it waits before it takes load again; check its memory limit";

/** An input that the core replies to. The shell adds a `token`, by which it finds the caller when the reply comes. */
type Command<I = In> = I extends { token: number } ? Omit<I, "token"> : never;

export class Shell implements NetworkEvents {
  readonly machine: SwarmMachine;
  readonly #options: ShellOptions;
  readonly #pending = new Map<number, Omit<PromiseWithResolvers<Reply>, "promise">>();
  /** This queue holds the inputs that the core has not handled yet. */
  readonly #inputs: In[] = [];
  /** Network effects that `holdFrames` is delaying. They run when `#holds` is 0 again. */
  readonly #held: Effect[] = [];
  #holds = 0;
  #busy = false;
  #stopped = false;
  #nextToken = 1;
  /** The core wants to be woken at local time `#wakeAtMs`. The timer fires at `#timerAtMs`, which may be earlier. */
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  readonly #left = Promise.withResolvers<void>();
  /**
   * Resolves when a graceful leave is complete: the share has moved to other agents and the results are replicated. It
   * also resolves when an assertion in the core has failed, because a graceful leave is then impossible.
   */
  readonly left: Promise<void> = this.#left.promise;

  constructor(options: ShellOptions) {
    this.#options = options;
    this.machine = new SwarmMachine(options.self, options.clock.localMs(), undefined, toolFieldsOf);
  }

  /** Starts the core by giving it its first input. */
  start(): void {
    this.input({ kind: "wake" });
  }

  /**
   * Passes an input to the core. Inputs are handled in order. If an effect causes a new input synchronously (such as a
   * link breaking during a write), the new input waits until the remaining effects have run.
   */
  input(input: In): void {
    if (this.#stopped) return;
    this.#inputs.push(input);
    if (this.#busy) return;
    this.#busy = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
        for (const effect of this.machine.handle(next, this.#options.clock.localMs())) this.#run(effect);
      }
    } catch (error) {
      // Handle a failed assertion here, because callers may swallow errors. The network layer would just close a link.
      if (!(error instanceof BrokenInvariant)) throw error;
      this.#options.broken(error);
      this.stop();
      this.#left.resolve();
    } finally {
      this.#busy = false;
    }
  }

  /**
   * Sends a command to the core and resolves to its reply, which may have to wait for other agents. Rejects with
   * UNREACHABLE if the shell stops first.
   */
  request(command: Command): Promise<Reply> {
    if (this.#stopped) return Promise.reject(closing());
    const token = this.#nextToken++;
    return new Promise((resolve, reject) => {
      this.#pending.set(token, { resolve, reject });
      this.input({ ...command, token } as In);
    });
  }

  /** Delays messages to peers until `released` resolves, because a message may tell a peer to take over this agent's load. */
  holdFrames(released: Promise<unknown>): void {
    this.#holds++;
    void released.then(() => {
      if (--this.#holds > 0 || this.#stopped) return;
      for (const effect of this.#held.splice(0)) this.#run(effect);
    });
  }

  /** Stops the shell. Pending commands are rejected and later inputs are ignored. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    for (const { reject } of this.#pending.values()) reject(closing());
    this.#pending.clear();
  }

  isMember(peer: string): boolean {
    const known = this.machine.members.get(peer);
    return known !== undefined && known.fromMs < Number.POSITIVE_INFINITY && known.untilMs === Number.POSITIVE_INFINITY;
  }

  wasMember(peer: string): boolean {
    return (this.machine.members.get(peer)?.fromMs ?? Number.POSITIVE_INFINITY) < Number.POSITIVE_INFINITY;
  }

  isAt(peer: string, address: string): boolean {
    return this.machine.members.get(peer)?.addresses.includes(address) ?? false;
  }

  memberAddresses(): ReadonlySet<string> {
    const members = this.machine.members.all().filter(({ id }) => this.isMember(id));
    return new Set(members.flatMap(({ addresses }) => addresses));
  }

  zoneOf(member: string): string | undefined {
    return this.machine.members.get(member)?.zone;
  }

  relays(): MemberRecord[] {
    return relaysAmong(this.machine.members);
  }

  slowdown(): TimeoutScale {
    return this.machine.slowdown();
  }

  linkUp(peer: string): void {
    this.input({ kind: "linkUp", peer });
  }

  linkDown(peer: string): void {
    this.input({ kind: "linkDown", peer });
  }

  refused(peer: string): void {
    this.input({ kind: "refused", peer });
  }

  frame(from: string, frame: Frame): void {
    this.input({ kind: "frame", from, frame });
  }

  topic(frame: Frame): void {
    this.input({ kind: "frame", from: "", frame: { runs: frame.runs ?? [] } });
  }

  #run(effect: Effect): void {
    const { network } = this.#options;
    const isInOrder = effect.kind === "send" || effect.kind === "unlink" || effect.kind === "left";
    if (this.#holds > 0 && isInOrder) return void this.#held.push(effect);
    switch (effect.kind) {
      case "send": {
        const member = this.machine.members.get(effect.to);
        network.send({ id: effect.to, addresses: member?.addresses ?? [] }, effect.frame);
        return;
      }
      case "broadcast":
        return network.broadcast(effect.frame);
      case "neighbours":
        return network.hold(effect.members);
      case "probe":
        return network.probe(effect.member);
      case "unlink":
        return network.unlink(effect.peer);
      case "wakeAt":
        return this.#wakeAt(effect.atMs);
      case "clock":
        return this.#options.clockOffset(effect.offsetMs);
      case "lease":
        return this.#options.lease(effect.untilMs, effect.shareKeptSinceMs);
      case "assign":
        return this.#options.assign(effect.assignment);
      case "pass":
        return this.#options.pass(effect.pass);
      case "check":
      case "preload":
      case "prepare":
      case "runPhase":
      case "cancelPhase":
      case "release":
      case "keepFiles":
      case "dropFiles":
        return this.#options.runEffect(effect);
      case "store":
        return this.#options.store?.(effect.state);
      case "joinPostponed":
        return this.#options.log.warn({ restarts: effect.restarts, forMs: effect.forMs }, JOIN_POSTPONED);
      case "reply": {
        const pending = this.#pending.get(effect.token);
        this.#pending.delete(effect.token);
        return pending?.resolve(effect.reply);
      }
      case "emit":
        return this.#options.event(effect.event);
      case "left":
        return this.#left.resolve();
    }
  }

  /**
   * Schedules the core's next wake-up. The new time is usually later than the old one, in which case the timer is left
   * alone and re-arms itself when it fires.
   */
  #wakeAt(atMs: number): void {
    this.#wakeAtMs = atMs;
    if (atMs < this.#timerAtMs && !this.#stopped) this.#armTimer(atMs - this.#options.clock.localMs());
  }

  #armTimer(waitMs: number): void {
    clearTimeout(this.#timer);
    this.#timerAtMs = this.#wakeAtMs;
    this.#timer = setTimeout(this.#onTimer, Math.min(Math.max(0, Math.ceil(waitMs)), MAX_TIMER_MS));
  }

  readonly #onTimer = (): void => {
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const waitMs = this.#wakeAtMs - this.#options.clock.localMs();
    if (waitMs > 0) {
      if (waitMs < Number.POSITIVE_INFINITY) this.#armTimer(waitMs);
      return;
    }
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    this.input({ kind: "wake" });
    const aheadOfLocalMs = this.#options.clock.takeWallStep();
    if (aheadOfLocalMs !== null) this.input({ kind: "wallClock", aheadOfLocalMs });
  };
}

function closing(): LoadswarmError {
  return new LoadswarmError("UNREACHABLE", "the agent is shutting down", "try another agent");
}
