// Reads all partitions of a Kafka topic for one subscriber, without a consumer group.

import { type Connection, type FetchResponse, fetchV11, listOffsetsV4 } from "./library.ts";

/** A broker holds a fetch for this long if it has no record. It answers at once when one arrives. */
const MAX_WAIT_MS = 500;
/** These are the Java client's limits for a response and for each partition in it. */
const MAX_FETCH_BYTES = 50 * 2 ** 20;
const MAX_PARTITION_BYTES = 2 ** 20;
/** Special values of the Kafka protocol. */
const LATEST = -1n;
const NONE = -1;
const READ_UNCOMMITTED = 0;
const CONTROL_BATCH = 0x20;

const NO_BYTES = Buffer.alloc(0);

export class Reader {
  readonly #topic: string;
  readonly #receive: (payload: Uint8Array) => void;
  /** The next offset of each partition. They outlast a connection, so that a subscriber goes on where it was. */
  readonly #offsets = new Map<number, bigint>();

  constructor(topic: string, receive: (payload: Uint8Array) => void) {
    this.#topic = topic;
    this.#receive = receive;
  }

  /** Moves to the end of those partitions that have not been read before. */
  async seek(leader: Connection, partitions: readonly number[]): Promise<void> {
    const unknown = partitions.filter((partition) => !this.#offsets.has(partition));
    if (unknown.length === 0) return;
    const wanted = unknown.map((partitionIndex) => ({ partitionIndex, currentLeaderEpoch: NONE, timestamp: LATEST }));
    const request = [{ name: this.#topic, partitions: wanted }];
    const { topics } = await listOffsetsV4.api.async(leader, NONE, READ_UNCOMMITTED, request);
    for (const { partitionIndex, offset } of topics[0]!.partitions) this.#offsets.set(partitionIndex, offset);
  }

  /** Forgets the offsets, because the broker no longer has them. */
  reset(): void {
    this.#offsets.clear();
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
    return fetchV11.api.async(leader, MAX_WAIT_MS, 1, MAX_FETCH_BYTES, READ_UNCOMMITTED, 0, NONE, topics, [], "");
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
