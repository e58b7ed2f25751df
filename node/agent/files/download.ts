// Fetches one file from peers. A transfer that breaks off continues at another peer, and a peer whose bytes do not
// match the file's hash is not asked again. Agents pass on only whole, verified files, so wrong bytes never spread.

import { LoadswarmError } from "../../common/errors.ts";
import type { BlobNetwork, Reachable } from "../../mesh/network.ts";
import type { BlobRef } from "../../plan/types.ts";
import type { BlobStore, Draft } from "./blob-store.ts";

/** "later" means that a peer seems to have the file, but the peer was busy or the transfer broke off. */
export type Attempt = "held" | "later" | "missing";

export class Download {
  /** The number of callers that wait for the file. */
  users = 0;
  readonly #file: BlobRef;
  readonly #store: BlobStore;
  readonly #network: BlobNetwork;
  #draft: Draft | null = null;
  /** The peers that sent parts of the partial copy in `#draft`. */
  readonly #senders = new Set<string>();
  readonly #corrupt = new Set<string>();
  /** Whether one copy may combine bytes from several peers. Turned off after a corrupt copy, to identify the bad peer. */
  #mayMix = true;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(file: BlobRef, store: BlobStore, network: BlobNetwork) {
    this.#file = file;
    this.#store = store;
    this.#network = network;
  }

  /** Asks each peer once, after earlier attempts have ended. Throws the store's error if it cannot take the file. */
  attempt(peers: readonly Reachable[], signal: AbortSignal): Promise<Attempt> {
    const turn = this.#queue.then(() => this.#askAll(peers, signal));
    this.#queue = turn.catch(() => undefined);
    return turn;
  }

  /** Frees the memory of an unfinished copy. */
  discard(): void {
    this.#draft?.discard();
    this.#draft = null;
    this.#senders.clear();
  }

  async #askAll(peers: readonly Reachable[], signal: AbortSignal): Promise<Attempt> {
    let outcome: Attempt = "missing";
    for (const peer of peers) {
      if (this.#store.has(this.#file) || signal.aborted) break;
      if (!this.#corrupt.has(peer.id) && (await this.#ask(peer, signal)) === "later") outcome = "later";
    }
    return this.#store.has(this.#file) ? "held" : outcome;
  }

  async #ask(peer: Reachable, signal: AbortSignal): Promise<Attempt> {
    if (!this.#mayMix && !this.#senders.has(peer.id)) this.discard();
    let hasSent = false;
    const take = (bytes: Uint8Array) => {
      signal.throwIfAborted();
      hasSent = true;
      this.#senders.add(peer.id);
      (this.#draft ??= this.#store.draft(this.#file)).append(bytes);
    };
    try {
      const outcome = await this.#network.read(peer, this.#file, this.#draft?.receivedBytes ?? 0, take);
      if (outcome !== "complete") return outcome === "busy" ? "later" : "missing";
    } catch (error) {
      if (error instanceof LoadswarmError) throw error;
      return hasSent ? "later" : "missing";
    }
    this.#senders.add(peer.id);
    return this.#verify(peer.id);
  }

  #verify(lastSender: string): Attempt {
    const isRight = (this.#draft ?? this.#store.draft(this.#file)).finish();
    const isMixed = this.#senders.size > 1;
    this.discard();
    if (isRight) return "held";
    if (isMixed) {
      this.#mayMix = false;
      return "later";
    }
    this.#corrupt.add(lastSender);
    this.#network.reportCorrupt(lastSender);
    return "missing";
  }
}
