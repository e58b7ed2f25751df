// Passes the failures and the slowest requests of one child process to the evidence of its recorder.

import { Actor, type RowSource } from "../../common/actor.ts";
import type { DataRow } from "../../metrics/series/example.ts";
import type { Recorder } from "../recording/recorder.ts";
import { Evidence } from "../session/evidence.ts";
import type { Occurrence } from "../session/example.ts";
import type { Instance } from "../session/instances.ts";
import { Served } from "../session/served.ts";
import type { ChildBatch } from "./contract.ts";
import { occurrenceOf, type Sighting } from "./sightings.ts";

/** At most this many actors and files are remembered, because a test can make up any number of each. */
const MAX_REMEMBERED = 5000;
/** A test's own client may report any duration, and a start that is further back than this is no valid time. */
const MAX_AGE_MS = 86_400_000;
/** No test has this many scenarios. */
const SCENARIO_KEYS = 4096;

/** The step of some failures. `name` is the one that `served` has got. */
export interface FailedStep {
  readonly scenario: number;
  readonly name: string;
  readonly status: number;
}

/** A process knows the lines of its files, so a row is identified by its line. */
class SightedFile implements RowSource {
  readonly file: string;
  rows = 1;

  constructor(file: string) {
    this.file = file;
  }

  placeOf(line: number): DataRow {
    return { file: this.file, line };
  }

  shareOf(): number {
    return 1 / Math.max(1, this.rows);
  }
}

export class ChildEvidence {
  readonly #series: Recorder;
  readonly #evidence: Evidence;
  /** The instances of the current batch, by the value of their header. */
  readonly #instances = new Map<string, Instance>();
  /** The latest iteration with a failure of each VU. */
  readonly #actors = new Map<number, Actor>();
  readonly #files = new Map<string, SightedFile>();
  readonly #slotsWithExample = new Set<number>();
  /** The end of the current batch, on the clock of the process and on that of the swarm. */
  #end = { childMs: 0, swarmMs: 0 };

  /** The evidence of `series` must take swarm times. */
  constructor(series: Recorder) {
    this.#series = series;
    this.#evidence = Evidence.of(series);
  }

  /** Call this first for each batch. `atMs` is the swarm time of its end. */
  begin(batch: ChildBatch, atMs: number): void {
    this.#end = { childMs: batch.atMs, swarmMs: atMs };
    this.#instances.clear();
    for (const known of [this.#actors, this.#files]) if (known.size > MAX_REMEMBERED) known.clear();
  }

  /** Counts requests of a step whose header had this `value`. Call it for the whole batch before `failed`. */
  served({ scenario, name }: Omit<FailedStep, "status">, value: string, instance: Instance, count: number): void {
    this.#instances.set(value, instance);
    Served.of(this.#series, scenario, name).add(instance, count);
  }

  /** Takes the failures that have been counted in `slot`. */
  failed(slot: number, { scenario, name, status }: FailedStep, sightings: readonly Sighting[]): void {
    const served = Served.of(this.#series, scenario, name);
    for (const sighting of sightings) {
      const [, durationMs, , , , details] = sighting;
      const [actor, instance] = [this.#actorOf(scenario, sighting), this.#instanceOf(sighting)];
      const share = served.shareOf(instance);
      this.#series.warmUp?.requestTook(durationMs ?? 0);
      if (!this.#evidence.failed(slot, this.#startOf(sighting), actor, instance?.name, share)) continue;
      const placed = this.#series.placed(slot);
      // If the process has left out the details, the remaining places are kept for failures that have them.
      if (details === null && durationMs !== null && this.#slotsWithExample.has(placed)) continue;
      this.#slotsWithExample.add(placed);
      this.#evidence.addExample(this.#occurrenceOf(sighting, status, actor));
    }
    this.#series.warmUp?.requestTook(0);
  }

  /** Takes the slowest requests of the batch. */
  slow({ slowest = [] }: ChildBatch): void {
    for (const [name, sighting] of slowest) {
      const durationMs = sighting[1]!;
      this.#series.warmUp?.requestTook(durationMs);
      if (!this.#evidence.isAmongSlowest(durationMs)) continue;
      const actor = this.#withRows(new Actor(sighting[2] ?? undefined, sighting[3] ?? undefined), sighting);
      this.#evidence.addSlow(name, durationMs, this.#occurrenceOf(sighting, 0, actor));
    }
    this.#series.warmUp?.requestTook(0);
  }

  #occurrenceOf(sighting: Sighting, status: number, actor: Actor | undefined): Occurrence {
    const instance = this.#instanceOf(sighting)?.name;
    return { ...occurrenceOf(sighting, this.#startOf(sighting), status, actor), instance };
  }

  #startOf([atMs]: Sighting): number {
    return this.#end.swarmMs - Math.max(0, Math.min(MAX_AGE_MS, this.#end.childMs - atMs));
  }

  #instanceOf([, , , , value]: Sighting): Instance | undefined {
    return value === null ? undefined : this.#instances.get(value);
  }

  /** Returns the same object for the failures of one iteration, because they count as one trial. */
  #actorOf(scenario: number, sighting: Sighting): Actor | undefined {
    const [, , vu, iteration] = sighting;
    if (vu === null || iteration === null) return undefined;
    // A text as the key would make each failure take much longer.
    const key = vu * SCENARIO_KEYS + scenario;
    let actor = this.#actors.get(key);
    if (actor?.iteration !== iteration) this.#actors.set(key, (actor = new Actor(vu, iteration)));
    return this.#withRows(actor, sighting);
  }

  #withRows(actor: Actor, [, , , , , , rows = []]: Sighting): Actor {
    for (const [file, line, count] of rows) {
      const source = this.#files.getOrInsertComputed(file, () => new SightedFile(file));
      source.rows = count;
      actor.use(source, line);
    }
    return actor;
  }
}
