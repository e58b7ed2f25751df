// Runs one function in a sandbox. This is used for a script's init code before publishing, for handleSummary and for
// `debug`.

import { Machine } from "../../budget/machine.ts";
import { residentBytes } from "../../common/own-memory.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import type { FromSandbox } from "./messages.ts";
import { MAX_MEMORY_PER_THREAD_BYTES, Sandbox } from "./sandbox.ts";

/** What the function of a job can do besides returning. It is the second argument of the module's export `job`. */
export interface JobHost<Event> {
  readonly files: Readonly<Record<string, SharedArrayBuffer>>;
  /** Sends plain data to the caller's `onEvent` at once. */
  emit(event: Event): void;
  /** Asks the parent process for a file, and blocks until the bytes arrive. Throws if the parent's `open` has thrown. */
  open(path: string): Uint8Array;
}

export interface JobOptions<Event> {
  readonly files?: Readonly<Record<string, Uint8Array | SharedArrayBuffer>>;
  readonly timeoutMs: number;
  onEvent(event: Event): void;
  open?(path: string): Uint8Array;
}

interface JobRights {
  /** The job may connect to these targets. Without a policy it has no network. */
  readonly guard?: GuardPolicy;
  readonly memoryBytes?: number;
}

/** An idle sandbox has about 100 MiB resident, so a lower limit would end every job. */
const MIN_MEMORY_BYTES = 192 * 2 ** 20;

/** A job may use this part of the memory that is free at its start. */
const MEMORY_FRACTION = 0.8;

function defaultMemoryBytes(): number {
  const freeBytes = MEMORY_FRACTION * new Machine().freeBytes(residentBytes());
  return Math.max(MIN_MEMORY_BYTES, Math.min(freeBytes, MAX_MEMORY_PER_THREAD_BYTES));
}

export class Job<Input, Output, Event> {
  readonly #sandbox: Sandbox;
  readonly #guard: GuardPolicy | null;
  readonly #outcome = Promise.withResolvers<Output>();
  #options: JobOptions<Event> | null = null;
  #timer: NodeJS.Timeout | undefined;

  /** The sandbox starts and loads the module at once, so that the caller can work out the input meanwhile. */
  constructor(module: URL, { guard, memoryBytes = defaultMemoryBytes() }: JobRights = {}) {
    const hasNetwork = guard !== undefined;
    this.#guard = guard ?? null;
    const onMessage = (message: FromSandbox): void => this.#receive(message);
    this.#sandbox = new Sandbox({ kind: "job", moduleUrl: module.href }, { hasNetwork, memoryBytes, onMessage });
    this.#outcome.promise.catch(() => {});
    void this.#sandbox.ended.then((why) => this.#outcome.reject(new Error(why)));
  }

  /** Rejects with the function's error, or with the reason why it was ended. The sandbox ends in either case. */
  async run(input: Input, options: JobOptions<Event>): Promise<Output> {
    this.#options = options;
    this.#sandbox.send({ kind: "input", input, guard: this.#guard }, options.files);
    try {
      return await this.#outcome.promise;
    } finally {
      this.cancel();
    }
  }

  cancel(): void {
    clearTimeout(this.#timer);
    void this.#sandbox.kill("it was interrupted");
  }

  /** Gives the function this much time from now on, in place of the rest of its timeout. */
  setTimeout(timeoutMs: number): void {
    clearTimeout(this.#timer);
    const error = new Error(`it did not finish within ${timeoutMs / 1000} s; look for an endless loop`);
    this.#timer = setTimeout(() => this.#outcome.reject(error), timeoutMs);
  }

  #receive(message: FromSandbox): void {
    if (message.kind === "began") this.setTimeout(this.#options!.timeoutMs);
    else if (message.kind === "event") this.#options!.onEvent(message.event as Event);
    else if (message.kind === "open") this.#open(message.path);
    else if (message.kind === "returned") this.#outcome.resolve(message.value as Output);
    else if (message.kind === "failed") this.#outcome.reject(new Error(message.error));
  }

  #open(path: string): void {
    try {
      const bytes = this.#options!.open!(path);
      this.#sandbox.send({ kind: "opened", path, error: null }, { [path]: bytes });
    } catch (error) {
      this.#sandbox.send({ kind: "opened", path, error: (error as Error).message });
    }
  }
}
