// Checks that the shortcuts for headers give what reading every header gives.

import assert from "node:assert/strict";
import { it } from "node:test";
import { headersOf, valuesOf } from "../../../node/protocols/http/h1/head-text.ts";
import { decodeHuffman } from "../../../node/protocols/http/h2/huffman.ts";
import { literalOf } from "../../../node/protocols/http/h2/literals.ts";
import { forSeeds } from "../../support/random.ts";

it("searching an HTTP/1.1 head for a name finds the values of exactly that header", () => {
  forSeeds(2000, (random) => {
    const line = () =>
      random.pick(["a", "A", "a ", "ab", "b-a"]) +
      random.pick([":", ": "]) +
      random.pick(["", "a", "a: É ", "x\ta", "1", "2", "x\r\n a: y"]) +
      random.pick(["\r\n", "\n"]);
    const text = `HTTP/1.1 200 a: b\r\n${Array.from({ length: random.integer(0, 5) }, line).join("")}\r\n`;
    const expected = headersOf(text).filter((_, i, all) => i % 2 === 1 && all[i - 1].toLowerCase() === "a");
    assert.deepEqual(valuesOf(text, "a"), expected);
  });
});

it("an HPACK literal is not mistaken for a similar one that came before", () => {
  forSeeds(5000, (random) => {
    const bytes = Buffer.alloc(random.pick([1, 2, 6, 11, 65, 66, 257]), 0x1c);
    bytes[random.integer(0, bytes.length - 1)] = random.pick([0x1c, 0x1f, 0x63]);
    const isHuffman = random.pick([true, false]);
    const expected = isHuffman ? decodeHuffman(bytes, 1, bytes.length) : bytes.toString("latin1", 1);
    assert.equal(literalOf(bytes, 1, bytes.length, isHuffman), expected);
  });
});
