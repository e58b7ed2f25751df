// Plans in force: a replicated map of immutable run specs, each with a control register that only moves forward.

import { type Dropped, nothingDropped } from "../dropped.ts";
import type { ForgottenRun, PeerStatus } from "../frame.ts";
import {
  ACTIVE_RUNS,
  ENDED_RUNS,
  FORGET_AFTER_MS,
  FORGOTTEN_KEPT,
  PLAN_CHARACTERS,
  ROOM_FOR_OTHERS,
  RUNS_KEPT,
} from "../limits.ts";
import type { LineageId, RunId, RunRecord } from "../records.ts";
import { hash32 } from "../view/rings.ts";
import {
  endAtMs,
  isActive,
  isEnding,
  isFarAhead,
  mergeControl,
  mergeRivals,
  mergeSpec,
  sameControl,
  withdrawn,
} from "./run-record.ts";
import { withScaling } from "./scale-factors.ts";

const suffixOf = (keyHash: string): string => `-${keyHash.slice(0, 10)}`;

/** The id of a run that was published under a key. */
export function keyedId(name: string, keyHash: string): RunId {
  return `${name}${suffixOf(keyHash)}`;
}

export class Runs {
  readonly #runs = new Map<RunId, RunRecord>();
  readonly #onForget: (run: RunId) => void;
  readonly #dropped: Dropped;
  /** Runs that were dropped, and when they had ended: their ids are not given out again, and late news does not bring them back. */
  readonly #forgotten = new Map<RunId, number>();
  #lineage: LineageId = "";
  /** Runs that were on here, and go on in another lineage, which had begun them before. */
  readonly #ceded = new Set<RunId>();
  /** Records that were not taken: there is no room for another run, or its times are impossible. */
  refused = 0;
  /** This caches `digest` and `lineageDigest`. */
  #digests: readonly [number, number] | null = [0, 0];

  /** `onForget` hears of runs dropped because newer ones need the room. */
  constructor(onForget: (run: RunId) => void = () => {}, dropped = nothingDropped()) {
    this.#onForget = onForget;
    this.#dropped = dropped;
  }

  /** The lineage this agent follows: runs that were started in another one are known, and not its business. */
  get lineage(): LineageId {
    return this.#lineage;
  }

  set lineage(id: LineageId) {
    if (id !== this.#lineage) this.#digests = null;
    this.#lineage = id;
  }

  get(id: RunId): RunRecord | undefined {
    return this.#runs.get(id);
  }

  /** In the order in which this agent heard of them. */
  all(): RunRecord[] {
    return [...this.#runs.values()];
  }

  /** Of this lineage, or not started yet. */
  active(nowMs: number): RunRecord[] {
    const active: RunRecord[] = [];
    for (const run of this.#runs.values()) if (this.isOurs(run) && isActive(run, nowMs)) active.push(run);
    return active;
  }

  /**
   * As in Standing. Asked with every frame. While a run that was ceded goes on elsewhere, this agent keeps away: it has done
   * with that run, so that a share of it would not be offered.
   */
  rank(nowMs: number): PeerStatus["rank"] {
    for (const run of this.#runs.values())
      if (this.#isConcern(run) && isActive(run, nowMs) && run.control.startAtMs !== null) return 2;
    return 0;
  }

  /** Whether there may be load, now or later, or iterations that are still ending. */
  isOn(nowMs: number): boolean {
    for (const run of this.#runs.values()) if (this.#isConcern(run) && isEnding(run, nowMs)) return true;
    return false;
  }

  /**
   * Whether a run that was ceded to the lineage of a peer goes on there, by its own time: whoever has done with a run must not
   * get a share of it.
   */
  hasCeded({ lineage, sentAtMs }: PeerStatus): boolean {
    for (const id of this.#ceded) {
      const run = this.#runs.get(id);
      if (run?.control.lineage === lineage && isActive(run, sentAtMs)) return true;
    }
    return false;
  }

  /** Of what is known here of runs, also those of lineages that this one has met: equal knowledge, equal digest. */
  digest(): number {
    return this.#digestsNow()[0];
  }

  /** This covers the runs of this lineage. Peers compare it as part of `Standing.digest`, so its formula is part of the protocol. */
  lineageDigest(): number {
    return this.#digestsNow()[1];
  }

  #digestsNow(): readonly [number, number] {
    if (this.#digests !== null) return this.#digests;
    let [digest, ours] = [0, 0];
    for (const run of this.#runs.values()) {
      const { sequence, author, stopAtMs, stopReason } = run.control;
      digest ^= hash32(`${run.spec.id} ${author} ${stopAtMs} ${stopReason}`, sequence);
      if (this.isOurs(run)) ours ^= hash32(run.spec.id, sequence * 2 + (stopAtMs === null ? 0 : 1));
    }
    return (this.#digests = [digest >>> 0, ours]);
  }

  #isConcern(run: RunRecord): boolean {
    return this.isOurs(run) || this.#ceded.has(run.spec.id);
  }

  /** Whether it is the business of this lineage: started in it, or not started yet. */
  isOurs({ control }: RunRecord): boolean {
    return control.lineage === null || control.lineage === this.#lineage;
  }

  /** Whether one more run of this plan may be active beside the others, where there is room for `times` as many. */
  hasRoomFor(document: string, nowMs: number, times = 1): boolean {
    // Also those of other lineages: they are remembered like our own.
    const active = this.all().filter((run) => isActive(run, nowMs));
    return active.length < times * ACTIVE_RUNS && characters(active) + document.length <= times * PLAN_CHARACTERS;
  }

  /** Whether there was a run of this id that nobody can be told of any more. */
  isForgotten(id: RunId): boolean {
    return this.#forgotten.has(id);
  }

  /** For those who come later: who was there may all be gone some day. */
  forgotten(): ForgottenRun[] {
    return Array.from(this.#forgotten, ([id, endedMs]) => ({ id, endedMs }));
  }

  /** What others have forgotten, if it was never known here; as long as there is room, so that nobody can crowd out what was. */
  takeForgotten(told: readonly ForgottenRun[], nowMs: number): void {
    for (const { id, endedMs } of told) {
      if (this.#forgotten.size >= FORGOTTEN_KEPT) return;
      if (!this.#runs.has(id) && !this.#forgotten.has(id)) this.#forgotten.set(id, Math.min(endedMs, nowMs));
    }
  }

  /**
   * Takes what is new in a record. Returns the merged record if anything was, else null: refused ones are counted. A key that named a
   * forgotten run does not name another: agents that have met nobody yet cannot know, so what they publish under it is withdrawn.
   */
  merge(news: RunRecord, nowMs: number): RunRecord | null {
    const known = this.#runs.get(news.spec.id);
    if (known === undefined) {
      const endedMs = this.#forgotten.get(news.spec.id);
      if (endedMs === undefined) return this.#take(news, nowMs);
      if (news.spec.publishedAtMs < endedMs + FORGET_AFTER_MS) return null;
      // What has begun, here or in a swarm that this one had not met, is nobody's mistake any more.
      const hasBegun = !this.isOurs(news) || (news.control.startAtMs !== null && nowMs >= news.control.startAtMs);
      return this.#take(hasBegun ? news : withdrawn(news), nowMs);
    }
    if (isFarAhead(news, nowMs)) return this.#refuse();
    const merged = this.#merged(known, news, nowMs);
    if (merged.spec === known.spec && sameControl(merged.control, known.control)) return null;
    this.#digests = null;
    this.#runs.set(news.spec.id, merged);
    return merged;
  }

  #take(news: RunRecord, nowMs: number): RunRecord | null {
    // More than can be published, or not what anybody would publish: somebody floods the swarm.
    const hasRoom = isActive(news, nowMs)
      ? this.hasRoomFor(news.spec.document, nowMs, ROOM_FOR_OTHERS)
      : this.#isWorthKeeping(news, nowMs);
    if (!hasRoom || isFarAhead(news, nowMs)) return this.#refuse();
    this.#digests = null;
    this.#runs.set(news.spec.id, news);
    this.forgetOldest(nowMs);
    // What is forgotten at once is no news: it would be again whenever it came back, and go round for ever.
    return this.#runs.has(news.spec.id) ? news : null;
  }

  #merged(known: RunRecord, news: RunRecord, nowMs: number): RunRecord {
    const { startAtMs, lineage } = known.control;
    const isStarted = startAtMs !== null && this.isOurs(known);
    if (news.spec.planHash !== known.spec.planHash) {
      const merged = mergeRivals(known, news);
      // Another plan under the same key comes too late for one that is on.
      if (!isStarted || nowMs < startAtMs) return merged;
      return {
        spec: known.spec,
        control: withScaling({ ...merged.control, startAtMs, lineage }, known.control.scaling),
      };
    }
    const control = mergeControl(known.control, news.control);
    // Two swarms that had not met have both begun it: it goes on in one of them.
    if (isStarted && control.lineage !== lineage) {
      this.#ceded.add(known.spec.id);
      return { spec: news.spec, control };
    }
    return { spec: mergeSpec(known.spec, news.spec), control };
  }

  /**
   * The id of the run that publishing this plan means. A key names one run for ever, whatever the plan. Without a key
   * it is the run of this plan that is on, or a new one, named by the plan's hash and the time: two agents given the
   * same plan at the same moment make one run of it, and nobody has to remember the runs of long ago.
   */
  idFor(name: string, planHash: string, keyHash: string | null, nowMs: number): RunId {
    if (keyHash !== null) {
      const suffix = suffixOf(keyHash);
      const used = [...this.#runs.keys(), ...this.#forgotten.keys()].find((id) => id.endsWith(suffix));
      return used ?? keyedId(name, keyHash);
    }
    const stem = stemOf(name, planHash);
    const on = this.active(nowMs).find((run) => run.spec.id.startsWith(stem));
    if (on !== undefined) return on.spec.id;
    for (let n = Math.floor(nowMs / ID_WINDOW_MS); ; n++) {
      const id = `${stem}${n.toString(36)}`;
      if (!this.#runs.has(id) && !this.#forgotten.has(id)) return id;
    }
  }

  /**
   * Of two runs of one plan, published within a moment of each other by agents that did not know of each other's, the
   * one that has to go: it waits for a start that the other one has, or has the later id. Null if the run has no such
   * twin. Happens only across a boundary of ID_WINDOW_MS. A run that is over has none: publishing its plan again at once
   * is a wish, not a coincidence.
   */
  surplusTwin(run: RunRecord, nowMs: number): RunRecord | null {
    const { id, plan, planHash, publishedAtMs } = run.spec;
    const stem = stemOf(plan.name, planHash);
    if (!id.startsWith(stem) || !isActive(run, nowMs)) return null;
    const twin = this.active(nowMs).find(
      ({ spec }) =>
        spec.id !== id && spec.id.startsWith(stem) && Math.abs(spec.publishedAtMs - publishedAtMs) < ID_WINDOW_MS,
    );
    if (twin === undefined) return null;
    const waits = ({ control }: RunRecord) => control.startAtMs === null;
    if (waits(run) !== waits(twin)) return waits(run) ? run : twin;
    return twin.spec.id < id ? run : twin;
  }

  #refuse(): null {
    this.refused++;
    return null;
  }

  /** History: that of the last minute and of the runs before. */
  #isWorthKeeping(news: RunRecord, nowMs: number): boolean {
    const ended = this.#ended(nowMs);
    return (
      ended.length < ENDED_RUNS && characters(ended) + news.spec.document.length <= ROOM_FOR_OTHERS * PLAN_CHARACTERS
    );
  }

  #ended(nowMs: number): RunRecord[] {
    return this.all().filter((run) => !isActive(run, nowMs));
  }

  /**
   * Forgets the runs that ended first, while too many have; what has just ended is still being asked about. To be done before
   * others are told of them, too: newcomers have no room for more, and would ask for the rest for ever.
   */
  forgetOldest(nowMs: number): void {
    const ended = this.#ended(nowMs).sort((a, b) => endAtMs(a) - endAtMs(b) || (a.spec.id < b.spec.id ? -1 : 1));
    let [count, plans] = [ended.length, characters(ended)];
    for (const run of ended) {
      const isRoom = count <= RUNS_KEPT && plans <= PLAN_CHARACTERS;
      if (isRoom || endAtMs(run) + FORGET_AFTER_MS > nowMs) return;
      count--;
      plans -= run.spec.document.length;
      this.#forget(run);
    }
  }

  #forget(run: RunRecord): void {
    const { id } = run.spec;
    this.#runs.delete(id);
    this.#ceded.delete(id);
    this.#digests = null;
    // One that says it ended before it was published must not pass for a later run of the same id.
    this.#forgotten.set(id, Math.max(endAtMs(run), run.spec.publishedAtMs));
    if (this.#forgotten.size > FORGOTTEN_KEPT) this.#forgotten.delete(this.#forgotten.keys().next().value!);
    this.#dropped.runs++;
    this.#onForget(id);
  }
}

function characters(runs: readonly RunRecord[]): number {
  return runs.reduce((sum, { spec }) => sum + spec.document.length, 0);
}

/** Runs of one plan published within this time by agents that have not heard of each other are one run. */
const ID_WINDOW_MS = 2000;

function stemOf(name: string, planHash: string): string {
  return `${name}-${planHash.slice(0, 8)}-`;
}
