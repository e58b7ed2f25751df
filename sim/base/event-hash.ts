// Computes a fingerprint of all events in order. Two simulations with the same seed must have the same fingerprint.

import type { In } from "../../node/core/events.ts";

const PRIME = 16777619;
const scratch = new DataView(new ArrayBuffer(8));

/** An FNV-1a hash over 32-bit words that covers the kind, the agent and the time of each input. */
export class EventHash {
  #hash = 2166136261;

  add(kind: In["kind"], agent: number, atMs: number): void {
    scratch.setFloat64(0, atMs);
    this.#word(kind.length + (kind.charCodeAt(0) << 8) + (kind.charCodeAt(kind.length - 1) << 16));
    this.#word(agent);
    this.#word(scratch.getInt32(0));
    this.#word(scratch.getInt32(4));
  }

  get text(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, "0");
  }

  #word(word: number): void {
    this.#hash = Math.imul(this.#hash ^ word, PRIME);
    this.#hash ^= this.#hash >>> 15;
  }
}
