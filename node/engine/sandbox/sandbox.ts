// Starts a sandbox process, and sends it messages and files.

import { writeFileSync } from "node:fs";
import { keepText } from "../child/output.ts";
import { SupervisedProcess } from "../child/supervision.ts";
import { collectYoungGarbage } from "../threads/garbage.ts";
import { lowerHelperThreads } from "../threads/helper-threads.ts";
import type { Usage } from "../threads/process-engine.ts";
import { forkSandbox } from "./fork.ts";
import type { FromSandbox, Purpose, ToSandbox } from "./messages.ts";

/** Files are sent in chunks of this size, so that they do not block the main thread for long. */
const CHUNK_BYTES = 1024 * 1024;
/** A sandbox is killed after this long without a message. A lower value would kill sandboxes on an overloaded machine. */
const MAX_SILENT_SECONDS = 20;
/** This much of a sandbox's stderr is kept to explain its death. */
const MAX_STDERR_LENGTH = 4096;

/** Keeps a runaway script from filling a large machine's memory. Even 10,000 VUs in a thread need far less. */
export const MAX_MEMORY_PER_THREAD_BYTES = 4 * 2 ** 30;

export const NO_USAGE: Usage = { cpuSeconds: 0, residentBytes: 0, open: 0, made: 0, requests: 0 };

export interface SandboxOptions {
  readonly hasNetwork: boolean;
  readonly memoryBytes: number;
  onMessage(message: FromSandbox): void;
}

export class Sandbox extends SupervisedProcess {
  usage = NO_USAGE;
  readonly #stderr: { readonly text: string };
  readonly #sentFiles = new Set<string>();
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  /** The reason that the sandbox itself has given for its end. */
  #ownReason: string | null = null;

  constructor(purpose: Purpose, { hasNetwork, memoryBytes, onMessage }: SandboxOptions) {
    const child = forkSandbox(hasNetwork);
    super(child);
    // After a large message, Node lets this process exit without reading the channel's end, which `ended` waits for.
    child.channel?.ref();
    this.#stderr = child.stderr ? keepText(child.stderr, "first", MAX_STDERR_LENGTH) : { text: "" };
    child.on("message", (message: FromSandbox & { readonly usage?: Usage }) => {
      this.silentSeconds = 0;
      if (message.usage !== undefined && this.usage === NO_USAGE) yieldToAgent(child.pid!);
      this.usage = message.usage ?? this.usage;
      if (message.kind === "ending") this.#ownReason = message.why;
      else if (message.kind !== "usage") onMessage(message);
    });
    this.killIfSilent(() => MAX_SILENT_SECONDS);
    void this.#sendNow({ ...purpose, memoryBytes });
  }

  /**
   * Sends those of the files that the sandbox does not have yet, and then the message. Messages keep their order, so a
   * renewal of the lease never overtakes an assignment that reduces the load.
   */
  send(message: ToSandbox, files: Readonly<Record<string, Uint8Array | SharedArrayBuffer>> = {}): void {
    const missing = Object.entries(files).filter(([name]) => !this.#sentFiles.has(name));
    for (const [name] of missing) this.#sentFiles.add(name);
    if (missing.length + this.#queued === 0) return void this.#sendNow(message);
    this.#queued++;
    this.#queue = this.#queue.then(async () => {
      for (const [name, file] of missing)
        await this.#sendFile(name, file instanceof Uint8Array ? file : new Uint8Array(file));
      this.#queued--;
      await this.#sendNow(message);
    });
  }

  protected sendKill(): void {
    this.child.kill("SIGKILL");
  }

  protected explainEnd(): string {
    const stderr = this.#stderr.text;
    if (this.#ownReason !== null) return this.#ownReason;
    if (stderr.includes("out of memory")) return "the script ran out of memory";
    if (this.cause === "SIGKILL") return "it was killed, perhaps because the machine ran out of memory";
    const error = /^\w*Error\b.*/m.exec(stderr)?.[0] ?? stderr.trim().split("\n", 1)[0]!;
    return `it ended with ${this.cause}${error === "" ? "" : `: ${error}`}`;
  }

  /** A dead sandbox gets nothing. */
  #sendNow(message: ToSandbox): Promise<void> {
    return new Promise((sent) => (this.child.connected ? this.child.send(message, () => sent()) : sent()));
  }

  async #sendFile(name: string, file: Uint8Array): Promise<void> {
    const sizeBytes = file.byteLength;
    for (let offset = 0; offset === 0 || offset < sizeBytes; offset += CHUNK_BYTES) {
      const bytes = file.subarray(offset, offset + CHUNK_BYTES);
      await this.#sendNow({ kind: "chunk", name, sizeBytes, offset, bytes });
      if (offset > 0) collectYoungGarbage();
    }
  }
}

/**
 * Lowers the priority of a sandbox's V8 helper threads, and makes the OOM killer prefer the sandbox to the agent. That does
 * not help in a pod under cgroup v2, where the kernel kills all processes, and only the budget protects the agent.
 */
function yieldToAgent(pid: number): void {
  if (process.platform !== "linux") return;
  lowerHelperThreads(pid);
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, "1000");
  } catch {}
}
