// Polls every agent for its k6 samples during a run, and passes them to the outputs.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { BatchDecoder } from "../../metrics/samples/batch.ts";
import type { SampleSource } from "../../metrics/samples/page.ts";
import type { SampleSink } from "../../metrics/samples/sample.ts";
import type { VuGauges } from "../../metrics/samples/vu-gauges.ts";
import type { SampleOutput } from "./output.ts";

/** The interval for polling each agent. It grows with the swarm. An agent that has more data is polled again at once. */
const POLL_MS = 250;
const POLL_MS_PER_AGENT = 10;
const TICK_MS = 1000;
/** Once the run has ended or an agent has left, polling that agent stops after this many failures in a row. */
const MAX_FAILURES = 3;

export class SampleReader {
  readonly #source: SampleSource;
  readonly #outputs: readonly SampleOutput[];
  readonly #gauges: VuGauges;
  readonly #warn: (text: string) => void;
  readonly #sink: SampleSink;
  readonly #decoder = new BatchDecoder();
  readonly #reading = new Map<string, Promise<void>>();
  readonly #ending = new AbortController();
  readonly #timer = setInterval(() => this.#tick(), TICK_MS).unref();
  #members = new Set<string>();
  #listing: Promise<void> | null;
  #isAbandoned = false;
  #hasBegun = false;
  #dropped = 0;

  constructor(source: SampleSource, outputs: readonly SampleOutput[], gauges: VuGauges, warn: (text: string) => void) {
    this.#source = source;
    this.#outputs = outputs;
    this.#gauges = gauges;
    this.#warn = warn;
    const toAll: SampleSink = {
      add(series, atMs, value, metadata) {
        for (const output of outputs) output.add(series, atMs, value, metadata);
      },
    };
    this.#sink = outputs.length === 1 ? outputs[0]! : toAll;
    this.#listing = this.#list();
  }

  /** Reads the remaining samples if the run has ended, and warns about any missing samples. */
  async end(hasRunEnded: boolean): Promise<void> {
    clearInterval(this.#timer);
    this.#isAbandoned = !hasRunEnded;
    this.#ending.abort();
    if (hasRunEnded) {
      await this.#listing;
      await this.#list();
      await Promise.all(this.#reading.values());
      if (this.#reading.size === 0)
        this.#warn("the outputs have no samples, because no agent listed the swarm's members");
    } else this.#warn("the outputs lack the last samples, because the run was not followed to its end");
    if (this.#dropped > 0)
      this.#warn(
        `${this.#dropped} samples are missing from the outputs, which did not keep up; the summary is complete`,
      );
  }

  #tick(): void {
    this.#listing ??= this.#list();
    if (this.#hasBegun) this.#gauges.sample(this.#sink, Date.now());
  }

  async #list(): Promise<void> {
    const members = await this.#source.members().catch(() => null);
    this.#listing = null;
    if (members === null) return;
    this.#members = new Set(members.map(({ id }) => id));
    for (const { id, name } of members) if (!this.#reading.has(id)) this.#reading.set(id, this.#follow(id, name || id));
  }

  async #follow(id: string, name: string): Promise<void> {
    const { signal } = this.#ending;
    let [after, received, total, failures] = [0, 0, 0, 0];
    while (!this.#isAbandoned) {
      // An empty page proves that all samples were read, but only if the request started after the run ended.
      const isFinal = signal.aborted;
      try {
        const page = await this.#source.read(id, after, isFinal);
        const taken = await this.#take(page.batches);
        after = page.next;
        total = Math.max(total, page.total);
        failures = 0;
        received += taken ? page.count : 0;
        if (page.isLast || (isFinal && page.batches.length === 0)) break;
        if (page.hasMore || isFinal) continue;
      } catch (error) {
        if ((isFinal || !this.#members.has(id)) && ++failures >= MAX_FAILURES) {
          this.#warn(`the outputs may lack the last samples of the agent ${name}: ${(error as Error).message}`);
          break;
        }
        await sleep(POLL_MS);
      }
      await sleep(Math.max(POLL_MS, POLL_MS_PER_AGENT * this.#members.size), null, { signal }).catch(() => {});
    }
    this.#dropped += total - received;
  }

  /** Resolves to false if a batch is malformed. There is no retry, which would duplicate the page's other batches. */
  async #take(batches: readonly string[]): Promise<boolean> {
    let isWhole = true;
    for (const batch of batches) {
      if (this.#isAbandoned) break;
      try {
        this.#gauges.heard(this.#decoder.decode(Buffer.from(batch, "base64"), this.#sink), Date.now());
        this.#hasBegun = true;
      } catch {
        isWhole = false;
      }
      // Yield to the event loop, so that an agent in this process can send its heartbeats.
      await Promise.all([nextTurn(), ...this.#outputs.map((output) => output.flush())]);
    }
    return isWhole;
  }
}
