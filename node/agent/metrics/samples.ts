// Buffers the samples of this agent's runs for the CLI commands that requested them, and fetches other agents' samples
// for those commands. Agents never learn where the samples go, so a plan cannot make an agent send them anywhere.

import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import type { RunRecord } from "../../core/records.ts";
import type { CallNetwork } from "../../mesh/network.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import { readSamplePage, type SamplePage } from "../../metrics/samples/page.ts";
import { keepsSamples } from "../../plan/script-settings.ts";
import type { Plan } from "../../plan/types.ts";
import { type KnownSwarm, reach } from "../known-swarm.ts";
import { SampleBuffer } from "./sample-buffer.ts";

/** Samples are freed when none has been added or read for this long. */
const KEEP_MS = 60_000;
/** A leaving agent waits this long for a CLI command to read the agent's last samples. */
const DRAIN_MS = 5000;
/** A leaving agent does not wait for a command that has not requested samples for this long. */
const READER_GONE_MS = 10_000;

const REQUEST = v.object({
  run: v.string(),
  after: v.pipe(v.number(), v.integer(), v.minValue(0)),
  isOver: v.boolean(),
});

interface Kept {
  readonly buffer: SampleBuffer;
  readonly expiry: NodeJS.Timeout;
  askedAtMs: number;
  /** True once a command has received the last page of samples. */
  isClosed: boolean;
}

export class AgentSamples {
  /** Receives the samples of every run. The exporter that pushes k6's series sets this listener. */
  listener: ((record: RunRecord, batch: SampleBatch) => void) | null = null;
  readonly #network: CallNetwork;
  readonly #swarm: KnownSwarm;
  readonly #runs = new Map<string, Kept>();
  #isClosing = false;

  constructor(network: CallNetwork, swarm: KnownSwarm) {
    this.#network = network;
    this.#swarm = swarm;
  }

  /** Starts serving other agents' requests for samples. */
  serve(): Promise<void> {
    return this.#network.serve(async (request) => {
      const { run, after, isOver } = v.parse(REQUEST, JSON.parse(request.toString()));
      return Buffer.from(JSON.stringify(this.#page(run, after, isOver)));
    });
  }

  recordOf(run: string): RunRecord | undefined {
    return this.#swarm.runs.get(run);
  }

  areWantedFor(plan: Plan): boolean {
    return this.listener !== null || keepsSamples(plan);
  }

  take(run: string, batch: SampleBatch): void {
    const record = this.recordOf(run);
    if (record !== undefined) this.listener?.(record, batch);
    this.#keptOf(run)?.buffer.add(batch);
  }

  /** Returns the next samples of one member. `isOver` is true if the caller knows that the run has ended. Throws UNREACHABLE. */
  async read(run: string, member: string, after: number, isOver: boolean): Promise<SamplePage> {
    if (member === this.#swarm.self) return this.#page(run, after, isOver);
    return reach(this.#swarm, member, "the samples of that agent cannot be fetched", async (to) => {
      const response = await this.#network.call(to, Buffer.from(JSON.stringify({ run, after, isOver })));
      return readSamplePage(JSON.parse(response.toString()));
    });
  }

  /** Waits until the commands have read the last samples. Call this only after the agent has stopped recording. */
  async drain(): Promise<void> {
    this.#isClosing = true;
    const untilMs = performance.now() + DRAIN_MS;
    const isAwaited = ({ askedAtMs, isClosed }: Kept): boolean =>
      !isClosed && performance.now() - askedAtMs < READER_GONE_MS;
    while (performance.now() < untilMs && this.#runs.values().some(isAwaited)) await sleep(50);
  }

  #page(run: string, after: number, isOver: boolean): SamplePage {
    const kept = this.#keptOf(run);
    if (kept === undefined) return { batches: [], next: after, count: 0, total: 0, hasMore: false, isLast: false };
    const page = kept.buffer.read(after);
    kept.askedAtMs = performance.now();
    const isLast = (isOver || this.#isClosing) && page.batches.length === 0;
    kept.isClosed ||= isLast;
    return { ...page, hasMore: page.hasMore || (this.#isClosing && !isLast), isLast };
  }

  #keptOf(run: string): Kept | undefined {
    const plan = this.recordOf(run)?.spec.plan;
    if (!this.#runs.has(run) && plan !== undefined && keepsSamples(plan)) {
      for (const id of this.#runs.keys()) if (this.recordOf(id) === undefined) this.#runs.delete(id);
      const buffer = new SampleBuffer();
      const expiry = setTimeout(() => buffer.clear(), KEEP_MS).unref();
      this.#runs.set(run, { buffer, expiry, askedAtMs: performance.now(), isClosed: false });
    }
    const kept = this.#runs.get(run);
    kept?.expiry.refresh();
    return kept;
  }
}
