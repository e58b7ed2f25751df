// The agent's handle on a sandbox process that runs a load engine. It turns requests and their answers into promises.

import { setTimeout as sleep } from "node:timers/promises";
import { LEASE_RENEWAL_MS } from "../../plan/schedule/lease.ts";
import type { SharedClock } from "../../timing/clock.ts";
import type { PhaseResult, RunInputs } from "../resources.ts";
import { failedPhase, type PhaseJob } from "../threads/phase.ts";
import type { EngineSettings, FromEngine, FromSandbox, ScriptOfRun, ToEngine } from "./messages.ts";
import { Sandbox } from "./sandbox.ts";

/** A sandbox has this long to send its final report when it is closed. */
const CLOSE_TIMEOUT_MS = 3000;

type Answer = Extract<FromEngine, { kind: "done" }>;

export class EngineSandbox {
  readonly process: Sandbox;
  /** Receives every message that is not an answer. */
  onMessage: (message: FromSandbox) => void = () => {};
  readonly #clock: SharedClock;
  readonly #pending = new Map<number, (answer: Answer) => void>();
  #nextId = 0;
  /** The latest end of the leases that were sent since the last `catchUp`, in swarm time. */
  #leasedUntilMs = Number.NEGATIVE_INFINITY;
  /** Why the process has ended, or null while it runs. */
  #why: string | null = null;

  constructor(settings: EngineSettings, clock: SharedClock, memoryBytes: number) {
    this.#clock = clock;
    const onMessage = (message: FromSandbox): void =>
      message.kind === "done" ? this.#pending.get(message.id)?.(message) : this.onMessage(message);
    this.process = new Sandbox({ kind: "engine", settings }, { hasNetwork: true, memoryBytes, onMessage });
    void this.process.ended.then((why) => {
      this.#why = why;
      for (const [id, answer] of this.#pending) answer({ kind: "done", id, error: why });
    });
    this.sendClock();
  }

  get hasEnded(): boolean {
    return this.#why !== null;
  }

  /**
   * The swarm time until which the sandbox may send load if it reads no further message. That is usually a second away.
   * A long lease lasts for seconds, and the lease of a swarm's only member never ends.
   */
  get leasedUntilMs(): number {
    return Math.max(this.#leasedUntilMs, this.#clock.nowMs() + LEASE_RENEWAL_MS);
  }

  sendClock(): void {
    this.#leasedUntilMs = Math.max(this.#leasedUntilMs, this.#clock.lease().untilMs);
    this.process.send({ kind: "clock", words: BigInt64Array.from(new BigInt64Array(this.#clock.memory)) });
  }

  /** Resolves when the sandbox has handled all earlier messages or has ended, and at the latest at `untilMs`. */
  catchUp(untilMs: number): Promise<void> {
    const waitMs = untilMs - this.#clock.nowMs();
    this.#leasedUntilMs = this.#clock.lease().untilMs;
    // The sandbox handles messages in order, so any answer will do.
    const answered = this.prepare().catch(() => {});
    return Number.isFinite(waitMs) ? Promise.race([answered, sleep(waitMs, undefined, { ref: false })]) : answered;
  }

  /** Resolves when the load threads are ready, and have loaded the script if there is one. */
  async prepare(test?: ScriptOfRun, files: RunInputs["files"] = {}): Promise<void> {
    const { error } = await this.#ask({ kind: "prepare", id: this.#nextId++, ...(test && { test }) }, files);
    if (error !== undefined) throw new Error(`the sandbox for the script could not be prepared: ${error}`);
  }

  async runPhase({ inputs: { files, ...inputs }, ...job }: PhaseJob, signal: AbortSignal): Promise<PhaseResult> {
    const id = this.#nextId++;
    const cancel = (): void => this.process.send({ kind: "cancel", id });
    signal.addEventListener("abort", cancel);
    const { result, error } = await this.#ask({ kind: "phase", id, ...job, inputs }, files);
    signal.removeEventListener("abort", cancel);
    return result ?? failedPhase(`the process that ran ${job.phase} has ended: ${error}`);
  }

  /** Lets a run that has not finished send its final report, and then ends the process. */
  async close(): Promise<void> {
    const timer = setTimeout(() => void this.process.kill("it did not close in time"), CLOSE_TIMEOUT_MS);
    await this.#ask({ kind: "close", id: this.#nextId++ }, {});
    clearTimeout(timer);
    await this.process.kill("the agent has closed it");
  }

  #ask(message: ToEngine & { readonly id: number }, files: RunInputs["files"]): Promise<Answer> {
    const { id } = message;
    if (this.#why !== null) return Promise.resolve({ kind: "done", id, error: this.#why });
    this.process.send(message, files);
    return new Promise<Answer>((answer) => this.#pending.set(id, answer)).finally(() => this.#pending.delete(id));
  }
}
