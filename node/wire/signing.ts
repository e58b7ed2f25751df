// Signs and verifies member records, so that no peer can forge what a member states about itself.
//
// A member's id is its libp2p peer id, which contains its Ed25519 public key, so any agent can verify a record. The
// signature does not cover what is derived from agreed views: when the member's share starts and ends, and that it was
// lost. A restarted member also carries a signature from each of its previous identities, so that no peer can claim
// another member's vote.

import { hash } from "node:crypto";
import type { Ed25519PrivateKey } from "@libp2p/interface";
import { peerIdFromPublicKey, peerIdFromString } from "@libp2p/peer-id";
import type { MemberId, MemberRecord, Predecessor } from "../core/records.ts";

export const SIGNATURE_BYTES = 64;

/** This is twice the number of members that the core keeps, because each can sign an "alive" and a "left" record. */
const MAX_CACHED_SIGNATURES = 20_000;

/** The cache value for a verified predecessor signature. The signature itself is in the record, so it is not cached. */
const NO_SIGNATURE = new Uint8Array(0);

/** Provides and verifies the signatures of member records. */
export interface Authority {
  /**
   * Returns the signature to send with a record, or null if it is unknown, in which case the record must not be sent.
   */
  signatureOf(record: MemberRecord): Uint8Array | null;
  /** Returns true if `signature` is a valid signature of the record by the member that it describes. */
  verify(record: MemberRecord, signature: Uint8Array): boolean;
}

/** Signs this agent's own member record. The record's id must be the peer id of `key`. */
export function signMember(record: MemberRecord, key: Ed25519PrivateKey): Uint8Array {
  // The type allows a promise for remote keys, but an in-process Ed25519 key signs synchronously.
  return key.sign(Buffer.from(payloadOf(record, record.state === "left"))) as Uint8Array;
}

/** Uses a dead agent's key to sign the statement that the agent `successor` replaces it. */
export function signSuccessor(successor: MemberId, key: Ed25519PrivateKey): string {
  return Buffer.from(key.sign(Buffer.from(successorPayloadOf(successor))) as Uint8Array).toString("base64");
}

/**
 * Signs this agent's record, verifies each other record once, and caches the signatures so that they can be forwarded.
 */
export class SignedMembers implements Authority {
  readonly #self: MemberId;
  readonly #key: Ed25519PrivateKey;
  readonly #capacity: number;
  /** The cached signatures, keyed by the digest of the signed payload, with the least recently used first. */
  readonly #signatures = new Map<string, Uint8Array>();
  /** The number of records that were dropped because their member had not signed them. */
  refused = 0;

  constructor(self: MemberId, key: Ed25519PrivateKey, capacity = MAX_CACHED_SIGNATURES) {
    this.#self = self;
    this.#key = key;
    this.#capacity = capacity;
  }

  signatureOf(record: MemberRecord): Uint8Array | null {
    for (const payload of possiblePayloads(record)) {
      const known = this.#recall(payload);
      if (known !== null) return known;
    }
    if (record.id === this.#self && record.state !== "lost") {
      const signature = signMember(record, this.#key);
      this.#remember(digestOf(payloadOf(record, record.state === "left")), signature);
      return signature;
    }
    return null;
  }

  verify(record: MemberRecord, signature: Uint8Array): boolean {
    if (!this.#isSigned(record, signature)) return false;
    if (record.predecessors?.every((one) => this.#hasSigned(one, record.id)) ?? true) return true;
    this.refused++;
    return false;
  }

  #hasSigned({ id, signature }: Predecessor, successor: MemberId): boolean {
    const cacheKey = JSON.stringify([id, successor, signature]);
    if (this.#recall(cacheKey) !== null) return true;
    const bytes = Buffer.from(signature, "base64");
    if (id === successor || signedPayload(id, [successorPayloadOf(successor)], bytes) === null) return false;
    this.#remember(digestOf(cacheKey), NO_SIGNATURE);
    return true;
  }

  #isSigned(record: MemberRecord, signature: Uint8Array): boolean {
    for (const payload of possiblePayloads(record)) {
      const known = this.#recall(payload);
      if (known !== null && Buffer.compare(known, signature) === 0) return true;
    }
    const payload = signedPayload(record.id, possiblePayloads(record), signature);
    if (payload === null) {
      this.refused++;
      return false;
    }
    // The signature is copied because it is a slice of the frame's buffer and would keep all of it alive.
    this.#remember(digestOf(payload), Uint8Array.from(signature));
    return true;
  }

  #recall(payload: string): Uint8Array | null {
    const digest = digestOf(payload);
    const signature = this.#signatures.get(digest);
    if (signature === undefined) return null;
    this.#remember(digest, signature);
    return signature;
  }

  #remember(digest: string, signature: Uint8Array): void {
    this.#signatures.delete(digest);
    this.#signatures.set(digest, signature);
    if (this.#signatures.size > this.#capacity) this.#signatures.delete(this.#signatures.keys().next().value!);
  }
}

function digestOf(payload: string): string {
  return hash("sha256", payload, "base64");
}

/** Returns the canonical payload that a member signs about itself. */
function payloadOf(record: MemberRecord, left: boolean): string {
  const { id, incarnation, name, zone, addresses, api, weight, view } = record;
  return JSON.stringify(["loadswarm member 1", id, incarnation, left, name, zone, addresses, api, weight, view]);
}

/** Returns the payloads that the member may have signed. A "lost" record was signed as either alive or leaving. */
function possiblePayloads(record: MemberRecord): string[] {
  const { state } = record;
  return state === "lost" ? [payloadOf(record, false), payloadOf(record, true)] : [payloadOf(record, state === "left")];
}

function successorPayloadOf(successor: MemberId): string {
  return JSON.stringify(["loadswarm successor 1", successor]);
}

function signedPayload(id: MemberId, payloads: readonly string[], signature: Uint8Array): string | null {
  if (signature.length !== SIGNATURE_BYTES) return null;
  try {
    const { type, publicKey } = peerIdFromString(id);
    // Only the canonical spelling of a peer id is accepted, so that one key cannot appear as two members.
    if (type !== "Ed25519" || peerIdFromPublicKey(publicKey).toString() !== id) return null;
    return payloads.find((payload) => publicKey.verify(Buffer.from(payload), signature) === true) ?? null;
  } catch {
    // The id is not a valid peer id.
    return null;
  }
}
