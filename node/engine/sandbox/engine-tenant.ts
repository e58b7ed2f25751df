// Runs one script's load, setup and teardown inside its sandbox process, as the agent's messages direct.

import { BroadcastChannel } from "node:worker_threads";
import type { OpenCounts } from "../../budget/open-count.ts";
import { CONNECTION_KIB } from "../../budget/sizes.ts";
import type { Interval, Snapshot } from "../../metrics/results.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Plan } from "../../plan/types.ts";
import { SharedClock } from "../../timing/clock.ts";
import { FROM_BROWSER, TO_BROWSER, type ToBrowser } from "../browser/messages.ts";
import { timeZoneIn } from "../programs/time-zone.ts";
import type { Measured } from "../recording/report.ts";
import { allowPretenuring, shrinkHeapRegularly } from "../threads/garbage.ts";
import { runPhaseInThread } from "../threads/phase.ts";
import { ThreadEngine } from "../threads/thread-engine.ts";
import { memoryWarning, tlsKiBOf } from "../threads/vu-limit.ts";
import { changesFrom, ListSender } from "./list-changes.ts";
import type { EngineSettings, ScriptOfRun, Tenant, TenantHost, ToEngine, ToJob } from "./messages.ts";
import { SeriesSender } from "./series-changes.ts";

export class EngineTenant implements Tenant {
  readonly #settings: EngineSettings;
  readonly #host: TenantHost;
  readonly #clock: SharedClock;
  readonly #engine: ThreadEngine;
  readonly #phases = new Map<number, AbortController>();
  readonly #recent = new ListSender<Interval>();
  readonly #all = new SeriesSender();
  /** The final snapshot. It is held here until `onFinished` provides the final measurements to send with it. */
  #last: Snapshot | null = null;
  /** What one VU of the script needs, and what is left for all of them. Null once a warning has been given. */
  #vuMemory: { readonly bytes: number; readonly freeBytes: number } | null = null;
  #hasTimeZone = false;
  readonly #fromBrowser = new BroadcastChannel(FROM_BROWSER);

  constructor(settings: EngineSettings, host: TenantHost) {
    this.#settings = settings;
    this.#host = host;
    shrinkHeapRegularly();
    const toBrowser = new BroadcastChannel(TO_BROWSER);
    toBrowser.addEventListener("message", ({ data }) => host.send({ kind: "browser", message: data as ToBrowser }));
    for (const channel of [toBrowser, this.#fromBrowser]) channel.unref();
    this.#clock = new SharedClock(settings.clockBaseMs);
    this.#engine = new ThreadEngine({
      ...settings,
      clock: this.#clock,
      budget: host.budget,
      runsScripts: true,
      onSnapshot: (snapshot) => {
        if (snapshot.done) this.#last = snapshot;
        else this.#report(snapshot, this.#engine.measure()[0]!);
      },
      onFinished: (measured) => {
        allowPretenuring(true);
        this.#report(this.#last!, measured);
      },
      onAbort: (run, reason, why) => host.send({ kind: "abort", run, reason, why }),
      onLog: (run, lines) => host.send({ kind: "log", run, lines }),
      onSamples: (_, batch) => host.send({ kind: "samples", batch }),
      onHolds: (_, holds) => host.send({ kind: "holds", holds }),
      onVuEvent: (event) => host.send({ kind: "vus", event }),
      onError: ({ message }) => host.send({ kind: "error", message }),
    });
    // A sandbox may start before its script is known, and each thread takes a tenth of the CPU time of a short run.
    this.#engine.useThreads(1);
  }

  receive(message: ToEngine | ToJob): void {
    const { files, send } = this.#host;
    if (!this.#hasTimeZone) this.#takeTimeZone();
    switch (message.kind) {
      case "clock":
        return this.#setClock(message.words);
      case "prepare":
        return void this.#prepare(message.test).then(
          () => send({ kind: "done", id: message.id }),
          (error: Error) => send({ kind: "done", id: message.id, error: error.message }),
        );
      case "assign": {
        const { assignment, inputs, isResumed } = message;
        if (this.#last === null && !this.#engine.hasRuns) {
          this.#engine.useThreads(usefulThreads(assignment.plan));
          allowPretenuring(false);
        }
        if (this.#last === null) this.#engine.assign(assignment, { inputs: { ...inputs, files }, isResumed });
        return this.#checkMemory(assignment);
      }
      case "pass":
        return this.#engine.takePass(message.pass);
      case "browser":
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A channel is no window.
        return this.#fromBrowser.postMessage(message.message);
      case "phase":
        return void this.#runPhase(message);
      case "cancel":
        return this.#phases.get(message.id)?.abort();
      case "close":
        return void this.#engine.close().then(() => send({ kind: "done", id: message.id }));
    }
  }

  endThreads(why: string): void {
    for (const phase of this.#phases.values()) phase.abort(why);
    this.#engine.replaceThreads(why);
  }

  freeMemory(): void {
    this.#engine.freeMemory();
  }

  openCounts(): OpenCounts {
    return this.#engine.openCounts();
  }

  /**
   * A sandbox may be older than its run, so it cannot get the zone when it starts. A thread looks the zone up when it first
   * needs local time, and none does so before it has the user's code.
   */
  #takeTimeZone(): void {
    const zone = timeZoneIn(this.#host.files);
    if (zone === null) return;
    this.#hasTimeZone = true;
    process.env["TZ"] = zone.name;
  }

  /**
   * Copies the agent's `SharedClock` memory. It holds absolute times, so a delayed message cannot extend the lease (the
   * right to send load). The last word selects the current lease, and is therefore stored after the lease itself.
   */
  #setClock(words: BigInt64Array): void {
    const own = new BigInt64Array(this.#clock.memory);
    const offsetBefore = this.#clock.swarmOf(0);
    words.forEach((word, i) => Atomics.store(own, i, word));
    if (this.#clock.swarmOf(0) !== offsetBefore) this.#engine.wake();
  }

  async #prepare(test: ScriptOfRun | undefined): Promise<void> {
    if (test === undefined) return this.#engine.prepare();
    this.#engine.useThreads(usefulThreads(test.plan));
    const bytes = await this.#engine.preload(test.run, test.plan, { ...test.inputs, files: this.#host.files });
    this.#vuMemory = {
      bytes: bytes + 1024 * (CONNECTION_KIB + tlsKiBOf(test.plan)),
      freeBytes: this.#host.budget.spareBytes,
    };
  }

  #checkMemory(assignment: Assignment): void {
    const memory = this.#vuMemory;
    const warning = memory && memoryWarning(assignment, memory.bytes, memory.freeBytes);
    if (warning === null) return;
    this.#vuMemory = null;
    const text = `${warning} (up --memory, --script-memory), or keep data that all VUs read in a SharedArray`;
    this.#host.send({ kind: "log", run: assignment.run, lines: [{ level: "warn", text }] });
  }

  async #runPhase({ id, phase, run, plan, inputs }: Extract<ToEngine, { kind: "phase" }>): Promise<void> {
    const { files, send } = this.#host;
    const cancel = new AbortController();
    this.#phases.set(id, cancel);
    const result = await runPhaseInThread(
      { phase, run, plan, inputs: { ...inputs, files } },
      {
        guard: this.#settings.guard,
        signal: cancel.signal,
        onLog: (lines) => send({ kind: "log", run, lines }),
        onSamples: (batch) => send({ kind: "samples", batch }),
      },
    );
    this.#phases.delete(id);
    send({ kind: "done", id, result });
  }

  #report(snapshot: Snapshot, measured: Measured): void {
    const { series = [], recent = [], ...totals } = snapshot.totals;
    this.#host.send({
      kind: "report",
      snapshot: { ...snapshot, totals },
      reported: changesFrom(measured.series, series),
      recent: this.#recent.changesOf(recent),
      measured: { totals: measured.totals, threads: measured.threads },
      all: this.#all.changesOf(measured.series),
    });
  }
}

/** A thread without a VU has nothing to do. Only fixed iterations keep their number of VUs when a run is scaled. */
function usefulThreads({ scenarios }: Plan): number {
  const vus = scenarios.map(({ executor }) => (hasFixedIterations(executor) ? executor.vus : Infinity));
  return vus.reduce((sum, count) => sum + count, 0) || 1;
}
