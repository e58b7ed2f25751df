// Reports handed to linked neighbours, who answer for an agent should it crash; whoever missed something asks for it.

import type { Snapshot } from "../../metrics/results.ts";
import type { Report } from "../frame.ts";
import { ACTIVE_RUNS, HANDED_AT_ONCE, HANDED_PER_SECOND, REPLICAS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId } from "../records.ts";
import { firstInHashOrder } from "../view/rings.ts";
import type { Deps } from "./coordinator.ts";
import type { Reports } from "./reports.ts";

type Handed = Pick<Snapshot, "sequence" | "atMs">;

/** A question with this is answered with reports, and no errand waits for the end of them. */
const NO_QUERY = 0;

export class Replication {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #out: Outbox;
  readonly #reports: Reports;
  readonly #isKnown: (run: RunId) => boolean;
  /** What each linked peer was given last of my reports: peer -> run -> report. */
  readonly #handed = new Map<MemberId, Map<RunId, Handed>>();
  /** Something was handed while I had no share here: as a stranger's it may have been refused. */
  #isInVain = false;
  /** Runs that were not known here when peers handed over reports on them. */
  readonly #missed = new Map<RunId, Set<MemberId>>();

  constructor(self: MemberId, membership: Deps, out: Outbox, reports: Reports, isKnown: (run: RunId) => boolean) {
    this.#self = self;
    this.#membership = membership;
    this.#out = out;
    this.#reports = reports;
    this.#isKnown = isKnown;
  }

  /** Gives my newest report to those who hold it for me, if it is time to. */
  hand(run: RunId): void {
    for (const peer of this.#holders()) {
      const handed = this.#handed.get(peer) ?? new Map<RunId, Handed>();
      const last = handed.get(run);
      const delta = this.#reports.after(run, this.#self, last?.sequence ?? 0);
      if (delta === null || (last !== undefined && isTooSoon(delta.snapshot, last))) continue;
      handed.set(run, { sequence: delta.snapshot.sequence, atMs: delta.snapshot.atMs });
      this.#handed.set(peer, handed);
      this.#isInVain ||= !this.#hasShare();
      this.#out.send(peer, { reports: [delta] });
    }
  }

  /** What I did while I was cut off, and what nobody holds any more, is handed over once the others know me again. */
  handUnheld(): void {
    if (!this.#hasShare()) return;
    if (this.#isInVain) this.#handed.clear();
    this.#isInVain = false;
    const handed = [...this.#handed.values()];
    for (const run of this.#reports.runs()) if (!handed.some((runs) => runs.has(run))) this.hand(run);
  }

  /**
   * Before going: what I hold of myself and of others that are gone, or nobody might be left to answer for them. Complete
   * reports: nobody could ask any more for what it has missed. Of the last runs first, and no more than a link takes at once.
   */
  handAll(): void {
    const { members } = this.#membership;
    const gone = this.#reports.all().filter(({ snapshot }) => members.get(snapshot.member)?.state !== "alive");
    const lastMs = new Map<RunId, number>();
    for (const {
      snapshot: { run, atMs },
    } of gone)
      lastMs.set(run, Math.max(atMs, lastMs.get(run) ?? 0));
    gone.sort((a, b) => lastMs.get(b.snapshot.run)! - lastMs.get(a.snapshot.run)!);
    let room = HANDED_AT_ONCE;
    const reports = gone.filter(({ snapshot }) => (room -= numbersIn(snapshot)) >= 0);
    this.#out.dropped.reports += gone.length - reports.length;
    for (const peer of this.#holders()) for (const report of reports) this.#out.send(peer, { reports: [report] });
  }

  /**
   * Reports that a peer hands over. Of runs that are known: what nobody could ask for is not kept. By and of agents that
   * were members: strangers have results of nobody. But whoever has told of itself may go on: its lineage may be left by now, for its
   * last run is over, and it may be about to go.
   */
  take(reports: readonly Report[], from: MemberId): void {
    const { agreement, members } = this.#membership;
    const isRemembered = agreement.chain.remembers(from);
    for (const report of reports) {
      const { run, member } = report.snapshot;
      const hadShare = isRemembered && (members.get(member)?.fromMs ?? Infinity) < Infinity;
      const isBelieved = hadShare || (member === from && this.#reports.sequence(run, member) > 0);
      if (!isBelieved) this.#out.dropped.reports++;
      if (member === this.#self || !isBelieved) continue;
      if (!this.#isKnown(run)) this.#miss(run, from);
      else if (this.#reports.sequence(run, member) < report.since) this.#askForAll(run, from);
      else this.#reports.add(report);
    }
  }

  /** A run has become known: whoever handed over reports on it before is asked for them. */
  learnt(run: RunId): void {
    if (!this.#isKnown(run)) return;
    for (const peer of this.#missed.get(run) ?? []) this.#askForAll(run, peer);
    this.#missed.delete(run);
  }

  /** Somebody else holds my reports in its place. */
  linkDown(peer: MemberId): void {
    const held = this.#handed.get(peer);
    this.#handed.delete(peer);
    for (const [run, peers] of this.#missed) if (peers.delete(peer) && peers.size === 0) this.#missed.delete(run);
    for (const run of held?.keys() ?? []) this.hand(run);
  }

  forget(run: RunId): void {
    for (const handed of this.#handed.values()) handed.delete(run);
  }

  #hasShare(): boolean {
    return (this.#membership.members.get(this.#self)?.fromMs ?? Infinity) < Infinity;
  }

  #miss(run: RunId, from: MemberId): void {
    const peers = this.#missed.get(run) ?? new Set();
    // What is not noted here is asked for when the next report leaves a gap.
    if (!this.#out.links.has(from) || (peers.size === 0 && this.#missed.size >= ACTIVE_RUNS)) {
      this.#out.dropped.reports++;
      return;
    }
    this.#missed.set(run, peers.add(from));
  }

  /** Everything it has of itself since what is held here, as an asker of one agent alone gets it. */
  #askForAll(run: RunId, peer: MemberId): void {
    if (!this.#out.links.has(peer)) return;
    const have = this.#reports
      .members(run)
      .map((member) => ({ member, sequence: this.#reports.sequence(run, member) }));
    this.#out.send(peer, { query: { id: NO_QUERY, run, have } });
  }

  /** Links to neighbours last. */
  #holders(): MemberId[] {
    const { members, neighbours } = this.#membership;
    const linked = [...this.#out.links].filter((peer) => members.get(peer)?.state === "alive");
    const lasting = linked.filter((peer) => neighbours.includes(peer));
    return firstInHashOrder(this.#self, lasting.length > 0 ? lasting : linked, REPLICAS);
  }
}

/** Large reports go less often. */
function isTooSoon(snapshot: Snapshot, last: Handed): boolean {
  return !snapshot.done && Math.abs(snapshot.atMs - last.atMs) < (1000 * numbersIn(snapshot)) / HANDED_PER_SECOND;
}

/** Nearly all there are: two for each bucket of a sketch. */
function numbersIn({ totals, points }: Snapshot): number {
  let buckets = 0;
  for (const { duration, latency, waiting } of totals.steps)
    buckets += duration.index.length + latency.index.length + waiting.index.length;
  for (const { duration } of points) buckets += duration.index.length;
  return 2 * buckets;
}
