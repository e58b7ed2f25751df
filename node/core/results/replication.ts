// Replicates this agent's reports to linked neighbours, which respond for it if it crashes. A replica that has missed a
// report requests it again.

import { exchangesLengthOf } from "../../metrics/series/examples.ts";
import type { Frame, Report } from "../frame.ts";
import { MAX_ACTIVE_RUNS, MAX_HANDOVER_BYTES, MAX_REPLICATED_BYTES_PER_SECOND, REPLICAS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId } from "../records.ts";
import { firstInHashOrder } from "../view/rings.ts";
import type { Deps } from "./coordinator.ts";
import type { Reports } from "./reports.ts";
import { reportBytes } from "./size.ts";
import type { Transfers } from "./transfers.ts";

/** The bytes that may still be replicated, as of `atMs`. Sending a large report makes `bytes` negative. */
interface Budget {
  bytes: number;
  readonly atMs: number;
}

/**
 * Each report goes to only this many of the replicas, in rotation, because decoding reports is expensive. A value of 1
 * could lose one more second of results when an agent crashes together with a neighbour.
 */
const REPLICAS_PER_REPORT = 2;

/** The id of a query that only requests reports. No pending query waits for the end of its response. */
const NO_QUERY = 0;

export class Replication {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #out: Outbox;
  readonly #transfers: Transfers;
  readonly #reports: Reports;
  readonly #isKnown: (run: RunId) => boolean;
  /** The sequence number of the last own report that this agent sent, keyed by linked peer and then by run. */
  readonly #replicated = new Map<MemberId, Map<RunId, number>>();
  readonly #budgets = new Map<RunId, Budget>();
  /** True if this agent sent a report before a view had admitted it. Peers may have rejected that report. */
  #sentWithoutShare = false;
  /** The peers that sent reports on a run before this agent knew that run, by run. */
  readonly #missed = new Map<RunId, Set<MemberId>>();

  constructor(
    self: MemberId,
    membership: Deps,
    out: Outbox,
    transfers: Transfers,
    reports: Reports,
    isKnown: (run: RunId) => boolean,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#out = out;
    this.#transfers = transfers;
    this.#reports = reports;
    this.#isKnown = isKnown;
  }

  /**
   * Sends this agent's newest report on a run to a few replicas, within the byte budget, starting with the replica that
   * is furthest behind. After a crash the newest copy is used, so rotating loses less data than updating all replicas
   * less often. A final report is never delayed.
   */
  replicate(run: RunId): void {
    const own = this.#reports.latest(run, this.#self);
    if (own === undefined) return;
    const { sequence, atMs, done } = own;
    const budget = this.#budgetAt(run, atMs);
    const sinceOf = (peer: MemberId): number => this.#replicated.get(peer)?.get(run) ?? 0;
    const replicas = this.#replicas();
    const deltas = new Map<MemberId, Frame>();
    // Replicas that are equally far behind get the same frame, which is then encoded only once.
    let shared: { readonly since: number; readonly frame: Frame; readonly sizeBytes: number } | undefined;
    for (const peer of replicas.toSorted((a, b) => sinceOf(a) - sinceOf(b))) {
      if (budget.bytes <= 0 && !done) break;
      const since = sinceOf(peer);
      if (deltas.size >= REPLICAS_PER_REPORT && since > 0 && !done) break;
      if (shared?.since !== since) {
        const delta = this.#reports.changesAfter(run, this.#self, since);
        if (delta === null) continue;
        // Exchanges are sent once, and have their own limit. They must not hold back the counts just as failures begin.
        const sizeBytes = reportBytes(delta.snapshot) - exchangesLengthOf(delta.snapshot.totals.series ?? []);
        shared = { since, frame: { reports: [delta] }, sizeBytes };
      }
      budget.bytes -= shared.sizeBytes;
      deltas.set(peer, shared.frame);
    }
    // Send in the original order of `replicas`, so that the sorting above matters only when some replicas are skipped.
    for (const peer of replicas) {
      const delta = deltas.get(peer);
      if (delta === undefined) continue;
      this.#replicated.getOrInsert(peer, new Map()).set(run, sequence);
      this.#sentWithoutShare ||= !this.#hasShare();
      this.#transfers.send(peer, delta);
    }
  }

  /** Replicates the reports that no replica holds, as after a partition. Does nothing until a view admits this agent. */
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
    // The agent's own newest report is sent whatever its size, since its last results may exist nowhere else.
    const own = gone.find(({ snapshot }) => snapshot.member === this.#self);
    let budget = MAX_HANDOVER_BYTES - (own === undefined ? 0 : reportBytes(own.snapshot));
    const fitting = gone.filter((report) => report === own || (budget -= reportBytes(report.snapshot)) >= 0);
    const frames = fitting.map((report) => ({ reports: [report] }));
    this.#out.dropped.reports += gone.length - frames.length;
    this.#transfers.flush(this.#replicas(), frames);
  }

  /**
   * Stores reports that a peer replicates to this agent. Reports on unknown runs are not kept, because they could not
   * be queried. Both the sender and the report's author must have been members. However, a peer may always update its
   * own stored report, because this agent may have left the peer's swarm since the run ended, and the peer may soon
   * exit.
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
    this.#budgets.delete(run);
  }

  /** Refills and returns a run's replication budget, which is capped at one second's worth of bytes. */
  #budgetAt(run: RunId, atMs: number): Budget {
    const last = this.#budgets.get(run) ?? { bytes: MAX_REPLICATED_BYTES_PER_SECOND, atMs };
    const earnedBytes = (Math.abs(atMs - last.atMs) * MAX_REPLICATED_BYTES_PER_SECOND) / 1000;
    const budget = { bytes: Math.min(MAX_REPLICATED_BYTES_PER_SECOND, last.bytes + earnedBytes), atMs };
    this.#budgets.set(run, budget);
    return budget;
  }

  #hasShare(): boolean {
    return (this.#membership.members.get(this.#self)?.fromMs ?? Infinity) < Infinity;
  }

  #miss(run: RunId, from: MemberId): void {
    const peers = this.#missed.get(run) ?? new Set();
    // Not remembering the peer is safe: its next report reveals the gap, and the missed reports are requested then.
    if (!this.#out.links.has(from) || (peers.size === 0 && this.#missed.size >= MAX_ACTIVE_RUNS)) {
      this.#out.dropped.reports++;
      return;
    }
    this.#missed.set(run, peers.add(from));
  }

  /** Asks a peer for all its reports that are newer than the stored ones. The query has no scope, so it is not forwarded. */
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
