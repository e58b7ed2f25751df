// Splits reports and partial results with too many series for one frame into slices, and reassembles received slices.
//
// Slices are rate limited, because heartbeats share the link's queue. A backlog would make the sender seem dead.

import type { Series } from "../../metrics/series/series.ts";
import type { Frame } from "../frame.ts";
import {
  MAX_TRANSFER_BYTES,
  SLICE_BYTES,
  SLICE_EVERY_MS,
  TRANSFER_BURST_BYTES,
  TRANSFER_BYTES_PER_SECOND,
} from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { listBytes, seriesBytes } from "./size.ts";

interface Slice {
  readonly frame: Frame;
  readonly sizeBytes: number;
  /** The query id or run id. Frames with the same subject stay in order. A small frame with another subject skips the queue. */
  readonly subject: number | string | undefined;
}

interface Outgoing {
  readonly queue: Slice[];
  /** The token bucket's balance in bytes as of `sentAtMs`, the time at which the last slice was sent. */
  creditBytes: number;
  sentAtMs: number;
}

interface Incoming {
  readonly series: Series[];
  sizeBytes: number;
}

export class Transfers {
  readonly #out: Outbox;
  readonly #outgoing = new Map<MemberId, Outgoing>();
  readonly #incoming = new Map<MemberId, Incoming>();

  constructor(out: Outbox) {
    this.#out = out;
  }

  /** Sends a frame with at most one report or partial result. A small frame is sent now; a large one is queued in slices. */
  send(to: MemberId, frame: Frame): void {
    const slices = sliced(frame);
    const link = this.#outgoing.get(to) ?? { queue: [], creditBytes: 0, sentAtMs: Number.NEGATIVE_INFINITY };
    const { queue } = link;
    if (slices.length === 1 && !queue.some(({ subject }) => subject === slices[0]!.subject))
      return this.#out.send(to, frame);
    if (bytesOf(queue) + bytesOf(slices) > MAX_TRANSFER_BYTES) {
      this.#out.dropped.reports++;
      // Tell the requester that no results will come, so that it can count these members as missing.
      const { queryResponse } = frame;
      if (queryResponse !== undefined && queryResponse.more !== true)
        this.#out.send(to, { queryResponse: { id: queryResponse.id } });
      return;
    }
    queue.push(...slices);
    this.#outgoing.set(to, link);
  }

  /** Discards the queues and sends `frames` without a rate limit. Call this only when the agent is about to exit. */
  flush(peers: readonly MemberId[], frames: readonly Frame[]): void {
    this.#outgoing.clear();
    const slices = frames.flatMap(sliced);
    for (const peer of peers) for (const { frame } of slices) this.#out.send(peer, frame);
  }

  turn(nowMs: number): void {
    for (const [peer, link] of this.#outgoing) {
      // Swarm time can jump back when this agent joins another swarm.
      link.sentAtMs = Math.min(link.sentAtMs, nowMs);
      if (nowMs < dueMs(link)) continue;
      const { frame, sizeBytes } = link.queue.shift()!;
      const earnedBytes = ((nowMs - link.sentAtMs) * TRANSFER_BYTES_PER_SECOND) / 1000;
      link.creditBytes = Math.min(TRANSFER_BURST_BYTES, link.creditBytes + earnedBytes) - sizeBytes;
      link.sentAtMs = nowMs;
      this.#out.send(peer, frame);
    }
  }

  nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const link of this.#outgoing.values()) next = Math.min(next, dueMs(link));
    return next;
  }

  /**
   * Reassembles a sliced frame. Returns null until the last slice arrives, and also if a slice is missing, because
   * results that lack some series must not be used.
   */
  join(from: MemberId, frame: Frame): Frame | null {
    if (frame.seriesSlice === undefined) return frame;
    const { offset, series } = frame.seriesSlice;
    if (offset === 0) this.#incoming.set(from, { series: [], sizeBytes: 0 });
    const held = this.#incoming.get(from);
    const isLast = frame.reports !== undefined || frame.queryResponse !== undefined;
    if (held?.series.length !== offset || (held.sizeBytes += listBytes(series)) > MAX_TRANSFER_BYTES) {
      if (isLast) this.#out.dropped.reports++;
      return null;
    }
    for (const one of series) held.series.push(one);
    if (!isLast) return null;
    this.#incoming.delete(from);
    return withSeries(frame, held.series);
  }

  linkDown(peer: MemberId): void {
    this.#outgoing.delete(peer);
    this.#incoming.delete(peer);
  }
}

/** Returns the time to send this many bytes at the rate limit, without a burst. A single slice is sent at once. */
export function transferMs(sizeBytes: number): number {
  return sizeBytes <= SLICE_BYTES ? 0 : (1000 * sizeBytes) / TRANSFER_BYTES_PER_SECOND;
}

function dueMs({ queue, creditBytes, sentAtMs }: Outgoing): number {
  if (queue.length === 0) return Number.POSITIVE_INFINITY;
  return sentAtMs + Math.max(SLICE_EVERY_MS, (-1000 * creditBytes) / TRANSFER_BYTES_PER_SECOND);
}

function bytesOf(slices: readonly Slice[]): number {
  return slices.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Splits a frame into frames with about `SLICE_BYTES` of series each. The last one also carries the other fields. */
function sliced(frame: Frame): Slice[] {
  const snapshot = frame.reports?.[0]?.snapshot;
  const subject = frame.queryResponse?.id ?? snapshot?.run;
  const all = (snapshot ?? frame.queryResponse?.part)?.totals.series ?? [];
  const slices: Slice[] = [];
  const table = new Set<string>();
  let offset = 0;
  let sizeBytes = 0;
  all.forEach((series, i) => {
    if (sizeBytes >= SLICE_BYTES) {
      slices.push({ frame: { seriesSlice: { offset, series: all.slice(offset, i) } }, sizeBytes, subject });
      table.clear();
      offset = i;
      sizeBytes = 0;
    }
    sizeBytes += seriesBytes(series, table);
  });
  if (offset === 0) return [{ frame, sizeBytes, subject }];
  const last = { ...withSeries(frame, []), seriesSlice: { offset, series: all.slice(offset) } };
  return [...slices, { frame: last, sizeBytes, subject }];
}

function withSeries(frame: Frame, series: readonly Series[]): Frame {
  const { reports: [report] = [], queryResponse } = frame;
  if (report !== undefined) {
    const snapshot = { ...report.snapshot, totals: { ...report.snapshot.totals, series } };
    return { ...frame, reports: [{ ...report, snapshot }] };
  }
  if (queryResponse?.part === undefined) return frame;
  const { part } = queryResponse;
  return { ...frame, queryResponse: { ...queryResponse, part: { ...part, totals: { ...part.totals, series } } } };
}
