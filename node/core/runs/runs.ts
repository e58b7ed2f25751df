// Stores the known runs in a replicated map. Each has an immutable `spec`, and a `control` that only moves forward.

import { type Dropped, nothingDropped } from "../dropped.ts";
import type { ForgottenRun, PeerStatus } from "../frame.ts";
import {
  MAX_ACTIVE_RUNS,
  MAX_ENDED_RUNS,
  FORGET_AFTER_MS,
  FORGOTTEN_KEPT,
  MAX_PLAN_CHARACTERS,
  PEER_RUNS_FACTOR,
  RUNS_KEPT,
} from "../limits.ts";
import type { LineageId, RunId, RunRecord } from "../records.ts";
import { hash32 } from "../view/rings.ts";
import { phasesText, recordLength } from "./phase-record.ts";
import { byTurn, turnText } from "./queue-record.ts";
import {
  endAtMs,
  isActive,
  isEnding,
  isFarAhead,
  isUnfinished,
  mergeControl,
  mergeRivals,
  mergeSpecsOf,
  sameControl,
  withdrawn,
} from "./run-record.ts";
import { withScaling } from "./scale-factors.ts";

const suffixOf = (keyHash: string): string => `-${keyHash.slice(0, 10)}`;

/** Returns the id of a run that is published under an idempotency key. */
export function keyedId(name: string, keyHash: string): RunId {
  return `${withoutSpaces(name)}${suffixOf(keyHash)}`;
}

export class Runs {
  readonly #runs = new Map<RunId, RunRecord>();
  readonly #onForget: (run: RunId) => void;
  readonly #dropped: Dropped;
  /** The end times of discarded runs, so that their ids are not reused and late gossip does not bring them back. */
  readonly #forgotten = new Map<RunId, number>();
  #lineage: LineageId = "";
  /** Runs that were active in this swarm, but continue in another swarm that started them earlier. */
  readonly #ceded = new Set<RunId>();
  /** Counts the run records that were refused for lack of space or because of impossible times. */
  refused = 0;
  /** Caches `digest` and `lineageDigest`. */
  #digests: readonly [number, number] | null = [0, 0];

  /** `onForget` is called for each run that is discarded to make space for newer ones. */
  constructor(onForget: (run: RunId) => void = () => {}, dropped = nothingDropped()) {
    this.#onForget = onForget;
    this.#dropped = dropped;
  }

  /** The swarm that this agent belongs to. Runs started in another swarm are stored but not executed. */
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

  /** Returns all runs in the order in which this agent learned of them. */
  all(): RunRecord[] {
    return [...this.#runs.values()];
  }

  /** Returns the active runs that belong to this swarm or have not started yet. */
  active(nowMs: number): RunRecord[] {
    const active: RunRecord[] = [];
    for (const run of this.#runs.values()) if (this.isOurs(run) && isActive(run, nowMs)) active.push(run);
    return active;
  }

  /** Returns this swarm's runs that are waiting, active or in their teardown. */
  unfinished(nowMs: number): RunRecord[] {
    return this.all().filter((run) => this.isOurs(run) && isUnfinished(run, nowMs));
  }

  /** Returns the unfinished runs whose turn comes before that of a queued run, in their order. */
  aheadOf(run: RunRecord, nowMs: number): RunRecord[] {
    return this.unfinished(nowMs)
      .filter((other) => byTurn(other, run) < 0)
      .sort(byTurn);
  }

  /**
   * Returns 2 if this agent has a run and otherwise 0, as in `PeerStatus.rank`. It is called for every frame. A run
   * counts from preparation to teardown, so that a minority that is cut off during setup cannot start it too. A run
   * given up to another swarm (`#ceded`) counts too. That keeps this agent out of that swarm, where it would send no
   * load.
   */
  activity(nowMs: number): PeerStatus["rank"] {
    for (const run of this.#runs.values())
      if (
        this.#isOursOrCeded(run) &&
        isUnfinished(run, nowMs) &&
        (run.control.startAtMs ?? run.control.lineage) !== null
      )
        return 2;
    return 0;
  }

  /** Returns whether any run has a start time and has not finished. */
  hasStarted(nowMs: number): boolean {
    return this.all().some(
      (run) => this.#isOursOrCeded(run) && run.control.startAtMs !== null && isUnfinished(run, nowMs),
    );
  }

  /** Returns whether any run may have load now or later, iterations that are still finishing, or a teardown. */
  hasWork(nowMs: number): boolean {
    for (const run of this.#runs.values())
      if (this.#isOursOrCeded(run) && (isEnding(run, nowMs) || isUnfinished(run, nowMs))) return true;
    return false;
  }

  /**
   * Returns true if a run that we gave up to the peer's swarm is still active there, by that swarm's time. This agent
   * must not join that swarm then, because its engine has finished the run and could not send a share.
   */
  hasCeded({ lineage, sentAtMs }: PeerStatus): boolean {
    for (const id of this.#ceded) {
      const run = this.#runs.get(id);
      if (run?.control.lineage === lineage && isActive(run, sentAtMs)) return true;
    }
    return false;
  }

  /**
   * Returns a digest of all known runs, including those of other swarms. Agents that know the same runs have the same
   * digest.
   */
  digest(): number {
    return this.#digestsNow()[0];
  }

  /**
   * Returns a digest of this swarm's runs. Peers compare it as part of `PeerStatus.digest`, so its formula is part of
   * the protocol.
   */
  lineageDigest(): number {
    return this.#digestsNow()[1];
  }

  #digestsNow(): readonly [number, number] {
    if (this.#digests !== null) return this.#digests;
    let [digest, ours] = [0, 0];
    for (const run of this.#runs.values()) {
      const { sequence, author, stopAtMs, stopReason } = run.control;
      const rest = phasesText(run.control) + turnText(run.control);
      digest ^= hash32(`${run.spec.id} ${author} ${stopAtMs} ${stopReason}${rest}`, sequence);
      if (this.isOurs(run)) ours ^= hash32(run.spec.id, sequence * 2 + (stopAtMs === null ? 0 : 1));
    }
    return (this.#digests = [digest >>> 0, ours]);
  }

  #isOursOrCeded(run: RunRecord): boolean {
    return this.isOurs(run) || this.#ceded.has(run.spec.id);
  }

  /** Returns whether a run was started in this swarm or has not started yet. */
  isOurs({ control }: RunRecord): boolean {
    return control.lineage === null || control.lineage === this.#lineage;
  }

  /**
   * Returns whether one more active run with this plan fits within the limits multiplied by `times`. Runs with and without
   * an accepted permit are counted apart, so that those that nobody has signed cannot crowd out the others.
   */
  hasRoomFor(document: string, nowMs: number, times = 1, isPermitted = true): boolean {
    // Runs of other swarms count too, because they take the same memory.
    const active = this.all().filter((run) => isActive(run, nowMs) && hasPermit(run) === isPermitted);
    // Count setup results only for a run published here (`times` is 1). A run that a peer has accepted must be stored.
    const used = times === 1 ? lengthOf(active) : characters(active);
    return active.length < times * MAX_ACTIVE_RUNS && used + document.length <= times * MAX_PLAN_CHARACTERS;
  }

  /** Returns whether a run with this id existed but its record has been discarded. */
  isForgotten(id: RunId): boolean {
    return this.#forgotten.has(id);
  }

  /** Returns the forgotten runs. They are sent to newcomers, because a newcomer may outlive every agent that knew them. */
  forgotten(): ForgottenRun[] {
    return Array.from(this.#forgotten, ([id, endedMs]) => ({ id, endedMs }));
  }

  /**
   * Adopts the ids of runs that a peer has forgotten and this agent never knew. It stops at the limit, so that a peer
   * cannot evict existing entries.
   */
  takeForgotten(received: readonly ForgottenRun[], nowMs: number): void {
    for (const { id, endedMs } of received) {
      if (this.#forgotten.size >= FORGOTTEN_KEPT) return;
      if (!this.#runs.has(id) && !this.#forgotten.has(id)) this.#forgotten.set(id, Math.min(endedMs, nowMs));
    }
  }

  /**
   * Merges a run record. Returns the merged record if anything changed, and null otherwise. Refused records are
   * counted.
   *
   * The idempotency key of a forgotten run must not be reused. An agent that has not met the swarm yet cannot know
   * that, so a run that it publishes under such a key is withdrawn.
   */
  merge(received: RunRecord, nowMs: number): RunRecord | null {
    const known = this.#runs.get(received.spec.id);
    if (known === undefined) {
      const endedMs = this.#forgotten.get(received.spec.id);
      if (endedMs === undefined) return this.#take(received, nowMs);
      if (received.spec.publishedAtMs < endedMs + FORGET_AFTER_MS) return null;
      // A run that has already started, here or in another swarm, is not withdrawn.
      const hasBegun =
        !this.isOurs(received) || (received.control.startAtMs !== null && nowMs >= received.control.startAtMs);
      return this.#take(hasBegun ? received : withdrawn(received), nowMs);
    }
    if (isFarAhead(received, nowMs)) return this.#refuse();
    // Anyone can make up a record with a run's id. So nothing of one without an accepted permit gets into one that has it.
    if (hasPermit(known) !== hasPermit(received)) return hasPermit(known) ? null : this.#replace(received, nowMs);
    const merged = this.#merged(known, received, nowMs);
    if (merged.spec === known.spec && sameControl(merged.control, known.control)) return null;
    this.#digests = null;
    this.#runs.set(received.spec.id, merged);
    return merged;
  }

  #replace(received: RunRecord, nowMs: number): RunRecord | null {
    this.#runs.delete(received.spec.id);
    this.#digests = null;
    this.#onForget(received.spec.id);
    return this.#take(received, nowMs);
  }

  #take(received: RunRecord, nowMs: number): RunRecord | null {
    // Refuse too many runs, or impossible times. No correct agent publishes those, so a peer is flooding the swarm.
    const hasRoom = isActive(received, nowMs)
      ? this.hasRoomFor(received.spec.document, nowMs, PEER_RUNS_FACTOR, hasPermit(received))
      : this.#isWorthKeeping(received, nowMs);
    if (!hasRoom || isFarAhead(received, nowMs)) return this.#refuse();
    this.#digests = null;
    this.#runs.set(received.spec.id, received);
    this.forgetOldest(nowMs);
    // A run that is forgotten at once must not be forwarded, or it would look new each time it came back and circulate
    // forever.
    return this.#runs.has(received.spec.id) ? received : null;
  }

  #merged(known: RunRecord, received: RunRecord, nowMs: number): RunRecord {
    const { startAtMs, lineage } = known.control;
    const isStarted = startAtMs !== null && this.isOurs(known);
    if (received.spec.planHash !== known.spec.planHash) {
      const merged = mergeRivals(known, received);
      // A different plan under the same key cannot replace a run that has already started.
      if (!isStarted || nowMs < startAtMs) return merged;
      return {
        spec: known.spec,
        control: withScaling({ ...merged.control, startAtMs, lineage }, known.control.scaling),
      };
    }
    const control = mergeControl(known.control, received.control);
    // Two swarms that had not met both started this run. It continues in only one of them.
    if (isStarted && control.lineage !== lineage) {
      this.#ceded.add(known.spec.id);
      return { spec: received.spec, control };
    }
    return { spec: mergeSpecsOf(known, received), control };
  }

  /**
   * Returns the run id for a plan that is being published. An idempotency key always names the same run, whatever the
   * plan. Without a key, the plan's active run is reused, or else an id is made from the plan's hash and the time. So
   * two agents that get the same plan at once create one run, and old runs need not be remembered. If `joins` is true,
   * a new key also reuses the plan's active run, or creates a run that later requests without a key can join.
   */
  idFor(name: string, planHash: string, keyHash: string | null, nowMs: number, joins = false): RunId {
    if (keyHash !== null && !joins) {
      const suffix = suffixOf(keyHash);
      const used = [...this.#runs.keys(), ...this.#forgotten.keys()].find((id) => id.endsWith(suffix));
      return used ?? keyedId(name, keyHash);
    }
    const stem = stemOf(name, planHash);
    const keyed = keyHash === null ? null : keyedId(stem.slice(0, -1), keyHash);
    if (keyed !== null && (this.#runs.has(keyed) || this.#forgotten.has(keyed))) return keyed;
    const active = this.active(nowMs).find((run) => run.spec.id.startsWith(stem));
    if (active !== undefined) return active.spec.id;
    if (keyed !== null) return keyed;
    for (let n = Math.floor(nowMs / ID_WINDOW_MS); ; n++) {
      const id = `${stem}${n.toString(36)}`;
      if (!this.#runs.has(id) && !this.#forgotten.has(id)) return id;
    }
  }

  /**
   * Finds two active runs of one plan that different agents published at almost the same time, with different ids
   * because of an `ID_WINDOW_MS` boundary or two `joins` keys. Returns the run to end, or null. That is the waiting run
   * if only one has a start time, and otherwise the one with the later id. Ended runs are ignored, since a rerun is
   * intended.
   */
  duplicateToEnd(run: RunRecord, nowMs: number): RunRecord | null {
    if (!isActive(run, nowMs)) return null;
    const duplicate = this.active(nowMs).find((other) => areDuplicates(run, other));
    if (duplicate === undefined) return null;
    const waits = ({ control }: RunRecord) => control.startAtMs === null;
    if (waits(run) !== waits(duplicate)) return waits(run) ? run : duplicate;
    return duplicate.spec.id < run.spec.id ? run : duplicate;
  }

  /** If the run `id` has been or will be withdrawn as a duplicate, returns the run that remains. Otherwise returns null. */
  preferredTo(id: RunId, nowMs: number): RunRecord | null {
    const run = this.#runs.get(id);
    if (run === undefined) return null;
    const isWithdrawn = ({ spec, control }: RunRecord): boolean => control.stopAtMs === spec.publishedAtMs;
    if (!isWithdrawn(run) && this.duplicateToEnd(run, nowMs) !== run) return null;
    const others = this.all().filter((other) => areDuplicates(run, other) && !isWithdrawn(other));
    return others.find((other) => this.duplicateToEnd(other, nowMs) !== other) ?? null;
  }

  #refuse(): null {
    this.refused++;
    return null;
  }

  /** Returns whether an ended run fits within the limits on the number and size of ended runs. */
  #isWorthKeeping(received: RunRecord, nowMs: number): boolean {
    const ended = this.#ended(nowMs).filter((run) => hasPermit(run) === hasPermit(received));
    return (
      ended.length < MAX_ENDED_RUNS &&
      characters(ended) + received.spec.document.length <= PEER_RUNS_FACTOR * MAX_PLAN_CHARACTERS
    );
  }

  #ended(nowMs: number): RunRecord[] {
    return this.all().filter((run) => !isActive(run, nowMs));
  }

  /**
   * Forgets the runs that ended first while too many are stored. Runs that have just ended are kept, because clients
   * still ask for them. Call this before sending the runs to a peer too, or a newcomer without space for all of them
   * would request the rest forever.
   */
  forgetOldest(nowMs: number): void {
    const ended = this.#ended(nowMs).sort((a, b) => endAtMs(a) - endAtMs(b) || (a.spec.id < b.spec.id ? -1 : 1));
    let [count, plans] = [ended.length, lengthOf(ended)];
    for (const run of ended) {
      const isRoom = count <= RUNS_KEPT && plans <= MAX_PLAN_CHARACTERS;
      if (isRoom || endAtMs(run) + FORGET_AFTER_MS > nowMs) return;
      if (isUnfinished(run, nowMs)) continue;
      count--;
      plans -= recordLength(run);
      this.#forget(run);
    }
  }

  #forget(run: RunRecord): void {
    const { id } = run.spec;
    this.#runs.delete(id);
    this.#ceded.delete(id);
    this.#digests = null;
    // Store no time before `publishedAtMs`, or late gossip about this run could be mistaken for a new run with its id.
    this.#forgotten.set(id, Math.max(endAtMs(run), run.spec.publishedAtMs));
    if (this.#forgotten.size > FORGOTTEN_KEPT) this.#forgotten.delete(this.#forgotten.keys().next().value!);
    this.#dropped.runs++;
    this.#onForget(id);
  }
}

/** Returns true also if this agent asks for no permits. */
function hasPermit({ spec }: RunRecord): boolean {
  return spec.refusal === undefined;
}

function characters(runs: readonly RunRecord[]): number {
  return runs.reduce((sum, { spec }) => sum + spec.document.length, 0);
}

function lengthOf(runs: readonly RunRecord[]): number {
  return runs.reduce((sum, run) => sum + recordLength(run), 0);
}

/** Runs of one plan that different agents publish independently within this time are treated as one run. */
const ID_WINDOW_MS = 2000;

function stemOf(name: string, planHash: string): string {
  return `${withoutSpaces(name)}-${planHash.slice(0, 8)}-`;
}

/** Users type a run's id in commands and URLs. */
function withoutSpaces(name: string): string {
  return name.replaceAll(" ", "-");
}

function areDuplicates({ spec: a }: RunRecord, { spec: b }: RunRecord): boolean {
  const stem = stemOf(a.plan.name, a.planHash);
  const isSamePlan = a.id !== b.id && a.id.startsWith(stem) && b.id.startsWith(stem);
  return isSamePlan && Math.abs(a.publishedAtMs - b.publishedAtMs) < ID_WINDOW_MS;
}
