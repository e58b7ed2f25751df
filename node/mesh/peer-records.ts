// An in-memory store for libp2p's peer records that deletes those of disconnected peers. libp2p would keep them
// forever.

import type { PeerId } from "@libp2p/interface";
import { MemoryDatastore } from "datastore-core/memory";

/** The prefix of the keys that @libp2p/peer-store uses for peer records. */
const PREFIX = "/peers/";
type Key = Parameters<MemoryDatastore["put"]>[0];

export class PeerRecords extends MemoryDatastore {
  #unconnected = new Set<string>();

  /**
   * Stores a copy of the record. The original is a slice of a 64 KiB block of Node's buffer pool and would retain all
   * of it.
   */
  override put(key: Key, record: Uint8Array): Key | Promise<Key> {
    return super.put(key, new Uint8Array(record));
  }

  /**
   * Deletes the records of peers that are disconnected now and were at the previous call too. The delay is needed
   * because libp2p reads a record after a connection closes and writes one while a connection opens. `connected` must
   * include this agent itself.
   */
  async prune(connected: readonly PeerId[]): Promise<void> {
    const kept = new Set(connected.map((peer) => `${PREFIX}${peer.toCID()}`));
    const unconnected = new Set<string>();
    const gone: Key[] = [];
    for await (const key of this.queryKeys({ prefix: PREFIX })) {
      if (kept.has(key.toString())) continue;
      if (this.#unconnected.has(key.toString())) gone.push(key);
      else unconnected.add(key.toString());
    }
    this.#unconnected = unconnected;
    for (const key of gone) await this.delete(key);
  }
}
