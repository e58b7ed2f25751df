// Starts the thread of a job inside its sandbox, and passes messages between that thread and the parent process.

import { Worker } from "node:worker_threads";
import type { FromJob, Tenant, TenantHost, ToEngine, ToJob } from "./messages.ts";

export class JobTenant implements Tenant {
  readonly #host: TenantHost;
  readonly #thread: Worker;
  /** Counts the answers to `open`. The job's thread blocks until this counter changes. */
  readonly #answers = new Int32Array(new SharedArrayBuffer(4));

  constructor(moduleUrl: string, host: TenantHost) {
    this.#host = host;
    const workerData = { moduleUrl, answers: this.#answers };
    this.#thread = new Worker(new URL("./job-thread.ts", import.meta.url), { workerData, name: "job" });
    this.#thread.on("message", (message: FromJob) => host.send(message));
    this.#thread.on("error", (error) => this.endThreads(error instanceof Error ? error.message : String(error)));
    this.#thread.on("exit", () => this.endThreads("it waits for a promise that can never settle"));
  }

  receive(message: ToEngine | ToJob): void {
    const thread = this.#thread;
    const { files } = this.#host;
    if (message.kind === "input") thread.postMessage({ input: message.input, guard: message.guard, files }, []);
    if (message.kind !== "opened") return;
    thread.postMessage(message.error ?? files[message.path], []);
    Atomics.add(this.#answers, 0, 1);
    Atomics.notify(this.#answers, 0);
  }

  endThreads(error: string): void {
    this.#host.send({ kind: "failed", error });
    void this.#thread.terminate();
  }
}
