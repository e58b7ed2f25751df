// Compares the built-in HTTP/1.1 client with undici's parser on random input and on request smuggling patterns.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { IS_NIGHTLY } from "../../../support/nightly.ts";
import { Random } from "../../../support/random.ts";
import { compare } from "./fuzz/compare.ts";
import { CORPUS } from "./fuzz/corpus.ts";
import { conversation, cut } from "./fuzz/generate.ts";
import { Oracle } from "./fuzz/oracle.ts";
import { ours } from "./fuzz/ours.ts";

/** A thousand cases take about a second on a slow machine. */
const CASES = IS_NIGHTLY ? 200_000 : 5_000;
const CUTS = 8;

it(`${CASES} random responses in random pieces are parsed as undici parses them, or differ for a known reason`, () => {
  const oracle = new Oracle();
  const reasons = new Set<string>();
  let agreed = 0;
  for (let seed = 1; seed <= CASES; seed++) {
    const reason = compare(oracle, conversation(new Random(seed)));
    if (reason === null) agreed++;
    else reasons.add(reason);
  }
  // These bounds guard against a generator whose responses are all alike or all garbage.
  assert.ok(agreed > CASES / 2, `${agreed} agreed`);
  assert.ok(reasons.size > 8, `${reasons.size} reasons`);
});

describe("a response that is crafted to be misread", () => {
  for (const { name, bytes, body, error = null, kept = false } of CORPUS) {
    it(`${error === null ? "is parsed unambiguously" : `causes an error of kind ${error}`}: ${name}`, () => {
      const whole = Buffer.from(bytes, "latin1");
      const random = new Random(1);
      const oracle = new Oracle();
      for (let i = 0; i < CUTS; i++) {
        const pieces = i === 0 ? [whole] : i === 1 ? Array.from(whole, (byte) => Buffer.of(byte)) : cut(random, whole);
        const outcome = ours({ method: "GET", pieces });
        assert.deepEqual([outcome.error, outcome.body, outcome.kept], [error, body ?? "", kept], `cut ${i}`);
        compare(oracle, { method: "GET", pieces });
      }
    });
  }
});
