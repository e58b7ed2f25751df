// Records what leads from a count to a request: the first examples of each failure, what all failures of a cause have
// in common, and the slowest requests.
//
// Describing a request takes up to a millisecond, most of it for masking. So only the first few failures of a cause are
// described, and a slow request only if it is still among the slowest a moment later.

import type { Actor } from "../../common/actor.ts";
import { type Example, MAX_EXAMPLES, MAX_ALL_EXCHANGES_LENGTH, slowest } from "../../metrics/series/example.ts";
import { SLOWEST } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Recorder } from "../recording/recorder.ts";
import { exampleOf, type Occurrence } from "./example.ts";
import type { Served } from "./served.ts";
import { Votes } from "./votes.ts";

/** What has changed is written this often. A thread that crashes loses that much of it. */
const VOTES_EVERY_MS = 250;
const SLOWEST_EVERY_MS = 1000;
/** In an outage all steps fail at once. Further examples wait for the next `flush`, so that the thread keeps its pace. */
const EXAMPLES_AT_ONCE = 5;

interface Cause {
  readonly slot: number;
  readonly votes: Votes;
  examples: number;
  isChanged: boolean;
}

const byRecorder = new WeakMap<Recorder, Evidence>();

export class Evidence {
  /** It is false in a run with `samples: false`, which records no headers and nothing of a body. */
  keepsSamples = true;
  /** Converts the times that this object is given, which are monotonic unless `ofLoad` says otherwise. */
  swarmOf = (atMs: number): number => atMs + Date.now() - monotonicMs();
  /** A request may be among the slowest if it took longer than this. It is infinite outside the load, as in setup. */
  #slowFromMs = Number.POSITIVE_INFINITY;
  readonly #series: Recorder;
  readonly #causes = new Map<number, Cause>();
  #changed: Cause[] = [];
  #latest: Cause | null = null;
  readonly #waiting: [cause: Cause, rank: number, occurrence: Occurrence][] = [];
  #allowance = EXAMPLES_AT_ONCE;
  #serial = 0;
  #exchangesLength = 0;
  #slowest: Example[] | null = null;
  #candidates: (Occurrence & { readonly name: string; readonly durationMs: number })[] = [];
  #votesDueMs = 0;
  #slowestDueMs = 0;

  static of(series: Recorder): Evidence {
    return byRecorder.getOrInsertComputed(series, () => new Evidence(series));
  }

  private constructor(series: Recorder) {
    this.#series = series;
  }

  /** Says that the recorder is that of a run's load, and on which clock this object is given its times. */
  ofLoad({ samples }: Pick<Plan, "samples">, swarmOf: (atMs: number) => number): this {
    this.keepsSamples = samples !== false;
    this.swarmOf = swarmOf;
    this.#slowFromMs = -1;
    return this;
  }

  /**
   * Notes a failure that has been counted in `slot`. If it returns true, the caller passes the failure to `addExample`.
   * `instanceShare` is the part of the step's requests that the instance has served, or 0 if that is not known.
   */
  failed(slot: number, atMs: number, actor?: Actor, instance?: string, instanceShare = 0, served?: Served): boolean {
    const placed = this.#series.placed(slot);
    const cause = this.#latest?.slot === placed ? this.#latest : (this.#latest = this.#causeOf(placed));
    cause.votes.add(atMs, actor, instance, instanceShare, served);
    if (!cause.isChanged) this.#changed.push(cause);
    cause.isChanged = true;
    return cause.examples < MAX_EXAMPLES;
  }

  /** Takes the failure that was last passed to `failed`. Nothing in `occurrence` but its actor may change later. */
  addExample(occurrence: Occurrence): void {
    const cause = this.#latest!;
    this.#waiting.push([cause, cause.examples++, withOwnActor(occurrence)]);
    this.#describeWaiting();
  }

  #describeWaiting(): void {
    for (; this.#allowance > 0 && this.#waiting.length > 0; this.#allowance--)
      this.#describe(...this.#waiting.shift()!);
  }

  #describe(cause: Cause, rank: number, occurrence: Occurrence): void {
    // A report would drop the others, and the first example of a later cause is worth more than the second of this one.
    const hasRoom = this.#exchangesLength < (rank === 0 ? 2 : 1) * MAX_ALL_EXCHANGES_LENGTH;
    const example = this.#exampleOf(occurrence, hasRoom);
    this.#exchangesLength += example.exchange?.length ?? 0;
    this.#series.addExample(cause.slot, JSON.stringify(example));
    this.#series.rewrite(cause.slot, JSON.stringify(cause.votes.spread(this.swarmOf)));
  }

  /** Callers ask this before they copy a request for `addSlow`, since that takes microseconds. */
  isAmongSlowest(durationMs: number): boolean {
    return durationMs > this.#slowFromMs && this.#series.warmUp?.coversNow() !== true;
  }

  /** Takes a request that `isAmongSlowest`. Nothing in `occurrence` but its actor may change later. */
  addSlow(name: string, durationMs: number, occurrence: Occurrence): void {
    this.#candidates.push({ ...withOwnActor(occurrence), name, durationMs });
    const all = [...this.#candidates, ...(this.#slowest ?? [])].map((one) => one.durationMs!).sort((a, b) => b - a);
    this.#slowFromMs = all[MAX_EXAMPLES - 1] ?? this.#slowFromMs;
    this.#candidates = this.#candidates.filter((one) => one.durationMs >= this.#slowFromMs);
  }

  /** Writes what is due at the monotonic time `nowMs`, and by default everything. */
  flush(nowMs = Number.POSITIVE_INFINITY): void {
    const next = (everyMs: number): number => (Number.isFinite(nowMs) ? nowMs + everyMs : 0);
    this.#allowance = Number.isFinite(nowMs) ? EXAMPLES_AT_ONCE : nowMs;
    this.#describeWaiting();
    this.#allowance = Math.min(this.#allowance, EXAMPLES_AT_ONCE);
    if (nowMs >= this.#votesDueMs) {
      this.#votesDueMs = next(VOTES_EVERY_MS);
      for (const cause of this.#changed.splice(0)) {
        cause.isChanged = false;
        this.#series.rewrite(cause.slot, JSON.stringify(cause.votes.spread(this.swarmOf)));
      }
    }
    if (nowMs < this.#slowestDueMs || this.#candidates.length === 0) return;
    this.#slowestDueMs = next(SLOWEST_EVERY_MS);
    const slot = this.#series.intern({ metric: SLOWEST, tags: [] }, "slowest");
    // A thread that replaces a crashed one goes on with its list.
    const before: Example[] = this.#slowest ?? JSON.parse(this.#series.rewritten(slot) || "[]");
    const { credentials } = this.#series;
    const added = this.#candidates.splice(0).map((one) => ({
      ...this.#exampleOf(one, true),
      name: credentials.maskTag(one.name),
    }));
    this.#slowest = slowest([...before, ...added]);
    this.#series.rewrite(slot, JSON.stringify(this.#slowest));
  }

  #causeOf(slot: number): Cause {
    return this.#causes.getOrInsertComputed(slot, () => ({ slot, votes: new Votes(), examples: 0, isChanged: false }));
  }

  #exampleOf(occurrence: Occurrence, withExchange: boolean): Example {
    const atMs = Math.round(this.swarmOf(occurrence.atMs));
    const id = [atMs, occurrence.actor?.vu ?? 0, this.#serial++].map((part) => part.toString(36)).join("-");
    return { id, atMs, member: "", ...exampleOf(occurrence, this.#series.mask, withExchange && this.keepsSamples) };
  }
}

/** The iteration may read other rows before its request is described. */
function withOwnActor(occurrence: Occurrence): Occurrence {
  return { ...occurrence, actor: occurrence.actor && { ...occurrence.actor } };
}
