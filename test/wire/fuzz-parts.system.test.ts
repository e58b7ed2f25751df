// Fuzzes the decoder of each frame part separately, since errors in other parts would keep most inputs from reaching
// it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { generateKeyPair } from "@libp2p/crypto/keys";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { LoadswarmError } from "../../node/common/errors.ts";
import type { Frame } from "../../node/core/frame.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { planHash } from "../../node/wire/plan-hash.ts";
import { SIGNATURE_BYTES, SignedMembers } from "../../node/wire/signing.ts";
import { forSeeds, Random } from "../support/random.ts";
import { ALIVE, FRAMES, RUN } from "./frames.ts";
import { mutated } from "./mutations.ts";
import { randomFrame } from "./random-frame.ts";

const CASES = 1500;

/** Encoded frames with one part each. They keep the peer status, because window numbers are relative to it. */
const BY_PART = new Map<keyof Frame, Uint8Array[]>();
const collect = (frame: Frame) => {
  for (const part of Object.keys(frame) as (keyof Frame)[]) {
    const { peerStatus } = frame;
    const only: Frame = { ...(peerStatus === undefined ? {} : { peerStatus }), [part]: frame[part] };
    BY_PART.set(part, [...(BY_PART.get(part) ?? []), encodeFrame(only)]);
  }
};
Object.values(FRAMES).forEach(collect);
forSeeds(60, (random) => collect(randomFrame(random)));

/** Returns true if decoding succeeds and false if it throws WIRE_INVALID. Any other error is rethrown. */
function isAccepted(decode: () => unknown): boolean {
  try {
    decode();
    return true;
  } catch (error) {
    if (error instanceof LoadswarmError && error.code === "WIRE_INVALID") return false;
    throw error;
  }
}

describe("the decoder of each part survives mutated bytes", () => {
  it("every part of a frame is covered", () => {
    const all: Record<keyof Frame, true> = {
      peerStatus: true,
      members: true,
      runs: true,
      reports: true,
      hello: true,
      pull: true,
      goodbye: true,
      chain: true,
      clocks: true,
      commits: true,
      heartbeats: true,
      adoptions: true,
      ballots: true,
      suspicions: true,
      echo: true,
      receipts: true,
      query: true,
      queryResponse: true,
      forgotten: true,
      seriesSlice: true,
    };
    assert.deepEqual([...BY_PART.keys()].sort(), Object.keys(all).sort());
  });

  for (const [part, valid] of BY_PART) {
    it(part, () => {
      const random = new Random(part.length);
      let taken = 0;
      for (let i = 0; i < CASES; i++) {
        const bytes = mutated(random, valid);
        const wasAccepted = isAccepted(() => {
          const frame = decodeFrame(bytes);
          assert.deepEqual(decodeFrame(encodeFrame(frame)), frame, "an accepted frame round-trips");
        });
        if (wasAccepted) taken++;
      }
      assert.ok(taken > 20 && taken < CASES - 20, `${taken} of ${CASES} accepted: the cases must cover both outcomes`);
    });
  }
});

describe("signed member records with mutated bytes", () => {
  it("are dropped and counted, unless no signed field has changed", async () => {
    const key = await generateKeyPair("Ed25519");
    const id = peerIdFromPrivateKey(key).toString();
    const own = new SignedMembers(id, key);
    const record = { ...ALIVE, id };
    const valid = [encodeFrame({ members: [record] }, own)];
    const random = new Random(1);
    const signedFields = ["incarnation", "name", "zone", "addresses", "api", "weight", "view"] as const;
    const reader = new SignedMembers("another agent", key);
    let taken = 0;
    for (let i = 0; i < CASES; i++) {
      const bytes = mutated(random, valid);
      isAccepted(() => {
        for (const member of decodeFrame(bytes, reader).members ?? []) {
          taken++;
          assert.deepEqual(
            signedFields.map((field) => member[field]),
            signedFields.map((field) => record[field]),
          );
        }
      });
    }
    assert.ok(
      taken > 20 && reader.refused > 20,
      `${taken} accepted, ${reader.refused} refused: the cases must cover both outcomes`,
    );
    const forged = { signatureOf: () => new Uint8Array(SIGNATURE_BYTES), verify: () => true };
    assert.deepEqual(decodeFrame(encodeFrame({ members: [record] }, forged), reader).members, []);
  });
});

describe("plan documents with mutated characters and a matching hash", () => {
  it("are either parsed or rejected with WIRE_INVALID", () => {
    const random = new Random(3);
    const pieces = [
      ...`{}[]":,0123456789.-e `,
      "null",
      "1e999",
      `"__proto__":1,`,
      "\u0000",
      "\\ud800",
      `"`,
      "60s",
      "100%",
    ];
    let taken = 0;
    for (let i = 0; i < CASES; i++) {
      let document = RUN.spec.document;
      for (let edits = random.integer(1, 3); edits > 0; edits--) {
        const at = random.integer(0, document.length);
        const cut = random.integer(0, 2) === 0 ? random.integer(0, 20) : random.integer(0, 1);
        document = document.slice(0, at) + random.pick(["", ...pieces]) + document.slice(at + cut);
      }
      const spec = { ...RUN.spec, document, planHash: planHash(document) };
      if (isAccepted(() => decodeFrame(encodeFrame({ runs: [{ ...RUN, spec }] })))) taken++;
    }
    assert.ok(taken > 20 && taken < CASES - 20, `${taken} of ${CASES} accepted: the cases must cover both outcomes`);
  });
});
