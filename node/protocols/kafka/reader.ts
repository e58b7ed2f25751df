// Reads all partitions of a Kafka topic for one subscriber, without a consumer group.

import type { Connection, FetchResponse } from "./library.ts";
import { apiOf } from "./versions.ts";

/** A broker holds a fetch for this long if it has no record. It answers at once when one arrives. */
const MAX_WAIT_MS = 500;
/** These are the Java client's limits for a response and for each partition in it. */
const MAX_FETCH_BYTES = 50 * 2 ** 20;
const MAX_PARTITION_BYTES = 2 ** 20;
/** Special values of the Kafka protocol. */
const LATEST = -1n;
const EARLIEST = -2n;
const NONE = -1;
const READ_UNCOMMITTED = 0;
const CONTROL_BATCH = 0x20;

const NO_BYTES = Buffer.alloc(0);

export class Reader {
  readonly #topic: string;
  readonly #receive: (payload: Uint8Array) => void;
  /** The next offset of each partition. Kept across reconnects, so that a subscriber resumes where it stopped. */
  readonly #offsets = new Map<number, bigint>();
  /** The number of partitions when the subscription began. Partitions added later are read from their start. */
  readonly #firstPartitions: number;
  /** Partitions whose saved offset may be out of range on the broker. */
  readonly #doubtful = new Set<number>();

  constructor(topic: string, partitions: number, receive: (payload: Uint8Array) => void) {
    this.#topic = topic;
    this.#firstPartitions = partitions;
    this.#receive = receive;
  }

  /** Looks up the offset to read from, for each of `partitions` that has no valid offset. */
  async seek(leader: Connection, partitions: readonly number[]): Promise<void> {
    const unknown = partitions.filter((partition) => !this.#offsets.has(partition) || this.#doubtful.has(partition));
    const ends = await this.#offsetsAt(leader, unknown, LATEST);
    const fromStart = unknown.filter((one) => one >= this.#firstPartitions || this.#doubtful.has(one));
    const starts = await this.#offsetsAt(leader, fromStart, EARLIEST);
    for (const [partition, end] of ends) {
      const [start, last] = [starts.get(partition) ?? end, this.#offsets.get(partition) ?? 0n];
      this.#offsets.set(partition, last < start ? start : last > end ? end : last);
      this.#doubtful.delete(partition);
    }
  }

  /** Call this after OFFSET_OUT_OF_RANGE. The next `seek` moves these partitions to the nearest valid offset. */
  doubt(partitions: readonly number[]): void {
    for (const partition of partitions) this.#doubtful.add(partition);
  }

  async #offsetsAt(leader: Connection, partitions: readonly number[], timestamp: bigint): Promise<Map<number, bigint>> {
    if (partitions.length === 0) return new Map();
    const wanted = partitions.map((partitionIndex) => ({ partitionIndex, currentLeaderEpoch: NONE, timestamp }));
    const request = [{ name: this.#topic, partitions: wanted }];
    const { topics } = await apiOf(leader, "ListOffsets").async(leader, NONE, READ_UNCOMMITTED, request);
    return new Map(topics[0]!.partitions.map(({ partitionIndex, offset }) => [partitionIndex, offset]));
  }

  fetch(leader: Connection, partitions: readonly number[]): Promise<FetchResponse> {
    const wanted = partitions.map((partition) => ({
      partition,
      currentLeaderEpoch: NONE,
      fetchOffset: this.#offsets.get(partition)!,
      lastFetchedEpoch: NONE,
      partitionMaxBytes: MAX_PARTITION_BYTES,
    }));
    const topics = [{ topicId: this.#topic, partitions: wanted }];
    const api = apiOf(leader, "Fetch");
    return api.async(leader, MAX_WAIT_MS, 1, MAX_FETCH_BYTES, READ_UNCOMMITTED, 0, NONE, topics, [], "");
  }

  deliver({ responses }: FetchResponse): void {
    for (const { partitionIndex, records: batches } of responses[0]?.partitions ?? []) {
      for (const { firstOffset, lastOffsetDelta, attributes, records } of batches ?? []) {
        // A broker sends whole batches, so the first one may begin before the offset that was asked for.
        const skipped = Number(this.#offsets.get(partitionIndex)! - firstOffset);
        if (skipped > lastOffsetDelta) continue;
        this.#offsets.set(partitionIndex, firstOffset + BigInt(lastOffsetDelta + 1));
        if ((attributes & CONTROL_BATCH) !== 0) continue;
        for (const { offsetDelta, value } of records) if (offsetDelta >= skipped) this.#receive(value ?? NO_BYTES);
      }
    }
  }
}
