// Replicates this agent's reports to linked neighbours, which respond for it if it crashes. A replica that has missed a
// report requests it again.

import type { Snapshot } from "../../metrics/results.ts";
import type { Report } from "../frame.ts";
import { MAX_ACTIVE_RUNS, MAX_HANDOVER_NUMBERS, MAX_REPLICATED_PER_SECOND, REPLICAS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId } from "../records.ts";
import { firstInHashOrder } from "../view/rings.ts";
import type { Deps } from "./coordinator.ts";
import type { Reports } from "./reports.ts";

type Replicated = Pick<Snapshot, "sequence" | "atMs">;

/** The id of a query that only requests reports. No pending query waits for the end of its response. */
const NO_QUERY = 0;

export class Replication {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #out: Outbox;
  readonly #reports: Reports;
  readonly #isKnown: (run: RunId) => boolean;
  /** The last report of this agent that was sent to each linked peer, by peer and then by run. */
  readonly #replicated = new Map<MemberId, Map<RunId, Replicated>>();
  /**
   * True if a report was sent while this agent had no share. Peers may have rejected it as coming from a non-member.
   */
  #sentWithoutShare = false;
  /** The peers that sent reports on a run before this agent knew that run, by run. */
  readonly #missed = new Map<RunId, Set<MemberId>>();

  constructor(self: MemberId, membership: Deps, out: Outbox, reports: Reports, isKnown: (run: RunId) => boolean) {
    this.#self = self;
    this.#membership = membership;
    this.#out = out;
    this.#reports = reports;
    this.#isKnown = isKnown;
  }

  /** Sends this agent's newest report on a run to its replicas, unless the previous one was sent too recently. */
  replicate(run: RunId): void {
    for (const peer of this.#replicas()) {
      const replicated = this.#replicated.get(peer) ?? new Map<RunId, Replicated>();
      const last = replicated.get(run);
      const delta = this.#reports.after(run, this.#self, last?.sequence ?? 0);
      if (delta === null || (last !== undefined && isTooSoon(delta.snapshot, last))) continue;
      replicated.set(run, { sequence: delta.snapshot.sequence, atMs: delta.snapshot.atMs });
      this.#replicated.set(peer, replicated);
      this.#sentWithoutShare ||= !this.#hasShare();
      this.#out.send(peer, { reports: [delta] });
    }
  }

  /**
   * Once this agent has a share again, replicates the reports that no replica holds, such as those from a partition.
   */
  replicateMissing(): void {
    if (!this.#hasShare()) return;
    if (this.#sentWithoutShare) this.#replicated.clear();
    this.#sentWithoutShare = false;
    const replicated = [...this.#replicated.values()];
    for (const run of this.#reports.runs()) if (!replicated.some((runs) => runs.has(run))) this.replicate(run);
  }

  /**
   * Before this agent leaves, sends its own reports and those it holds of departed members to its replicas, because
   * otherwise no member might have them. The reports are complete, since a replica could not request a missed one
   * later. The newest runs go first, and no more is sent than a link can queue.
   */
  replicateAll(): void {
    const { members } = this.#membership;
    const gone = this.#reports.all().filter(({ snapshot }) => members.get(snapshot.member)?.state !== "alive");
    const lastMs = new Map<RunId, number>();
    for (const {
      snapshot: { run, atMs },
    } of gone)
      lastMs.set(run, Math.max(atMs, lastMs.get(run) ?? 0));
    gone.sort((a, b) => lastMs.get(b.snapshot.run)! - lastMs.get(a.snapshot.run)!);
    let budget = MAX_HANDOVER_NUMBERS;
    const reports = gone.filter(({ snapshot }) => (budget -= numbersIn(snapshot)) >= 0);
    this.#out.dropped.reports += gone.length - reports.length;
    for (const peer of this.#replicas()) for (const report of reports) this.#out.send(peer, { reports: [report] });
  }

  /**
   * Stores reports that a peer replicates to this agent. Reports on unknown runs are not kept, because they could not
   * be queried. Both the sender and the report's author must have been members. As an exception, a peer may keep
   * updating its own report: this agent may have left that lineage after its last run ended, and the peer may be about
   * to exit.
   */
  take(reports: readonly Report[], from: MemberId): void {
    const { agreement, members } = this.#membership;
    const isRemembered = agreement.chain.remembers(from);
    for (const report of reports) {
      const { run, member } = report.snapshot;
      const hadShare = isRemembered && (members.get(member)?.fromMs ?? Infinity) < Infinity;
      const isTrusted = hadShare || (member === from && this.#reports.sequence(run, member) > 0);
      if (!isTrusted) this.#out.dropped.reports++;
      if (member === this.#self || !isTrusted) continue;
      if (!this.#isKnown(run)) this.#miss(run, from);
      else if (this.#reports.sequence(run, member) < report.since) this.#askForAll(run, from);
      else this.#reports.add(report);
    }
  }

  /** When a run becomes known, requests its reports from the peers that sent some too early. */
  onRunKnown(run: RunId): void {
    if (!this.#isKnown(run)) return;
    for (const peer of this.#missed.get(run) ?? []) this.#askForAll(run, peer);
    this.#missed.delete(run);
  }

  /** When the link to a replica closes, replicates this agent's reports to another peer instead. */
  linkDown(peer: MemberId): void {
    const held = this.#replicated.get(peer);
    this.#replicated.delete(peer);
    for (const [run, peers] of this.#missed) if (peers.delete(peer) && peers.size === 0) this.#missed.delete(run);
    for (const run of held?.keys() ?? []) this.replicate(run);
  }

  forget(run: RunId): void {
    for (const replicated of this.#replicated.values()) replicated.delete(run);
  }

  #hasShare(): boolean {
    return (this.#membership.members.get(this.#self)?.fromMs ?? Infinity) < Infinity;
  }

  #miss(run: RunId, from: MemberId): void {
    const peers = this.#missed.get(run) ?? new Set();
    // A miss that is not recorded here is repaired later, when the peer's next report reveals the gap.
    if (!this.#out.links.has(from) || (peers.size === 0 && this.#missed.size >= MAX_ACTIVE_RUNS)) {
      this.#out.dropped.reports++;
      return;
    }
    this.#missed.set(run, peers.add(from));
  }

  /**
   * Sends a query without a scope, which requests everything that the peer has reported since the sequence held here.
   */
  #askForAll(run: RunId, peer: MemberId): void {
    if (!this.#out.links.has(peer)) return;
    const have = this.#reports
      .members(run)
      .map((member) => ({ member, sequence: this.#reports.sequence(run, member) }));
    this.#out.send(peer, { query: { id: NO_QUERY, run, have } });
  }

  /**
   * Chooses the peers that hold this agent's reports. Neighbours are preferred because links to them are long-lived.
   */
  #replicas(): MemberId[] {
    const { members, neighbours } = this.#membership;
    const linked = [...this.#out.links].filter((peer) => members.get(peer)?.state === "alive");
    const lasting = linked.filter((peer) => neighbours.includes(peer));
    return firstInHashOrder(this.#self, lasting.length > 0 ? lasting : linked, REPLICAS);
  }
}

/**
 * Limits the replication rate by size: the larger a report, the less often it is sent. A final report is never delayed.
 */
function isTooSoon(snapshot: Snapshot, last: Replicated): boolean {
  return (
    !snapshot.done && Math.abs(snapshot.atMs - last.atMs) < (1000 * numbersIn(snapshot)) / MAX_REPLICATED_PER_SECOND
  );
}

/** Estimates how many numbers a report contains. Nearly all of them are in sketches, which have two per bucket. */
function numbersIn({ totals, points }: Snapshot): number {
  let buckets = 0;
  for (const { duration, latency, waiting } of totals.steps)
    buckets += duration.index.length + latency.index.length + waiting.index.length;
  for (const { duration } of points) buckets += duration.index.length;
  return 2 * buckets;
}
