// Checks that the readers of a child's output lose nothing that they should keep, however it is cut into chunks.

import assert from "node:assert/strict";
import { once } from "node:events";
import { Readable } from "node:stream";
import { it } from "node:test";
import { keepText, readLines } from "../../../node/engine/child/output.ts";

it("gives the same text for any chunks, and never holds more than the bound and a chunk", async () => {
  let seed = 1;
  const below = (n) => (seed = (seed * 48271) % 2147483647) % n;
  for (let round = 0; round < 300; round++) {
    const parts = ["a", "é", "€", "\n", "\r\n", "\r", "b".repeat(40)];
    const text = `${Array.from({ length: below(30) }, () => parts[below(parts.length)]).join("")}.\n`;
    const [bytes, chunks] = [Buffer.from(text), []];
    for (let at = 0; at < bytes.length;) chunks.push(bytes.subarray(at, (at += 1 + below(5))));
    const input = Readable.from(chunks, { objectMode: false });
    const pieces = [];
    readLines(input, 10, (line, end) => pieces.push(line + end));
    const [first, last] = [keepText(input, "first", 7), keepText(input, "last", 7)];
    await once(input, "close");
    assert.equal(pieces.join(""), text.replace(/\r\n?/g, "\n"));
    assert.ok(pieces.every((piece) => piece.length <= 15));
    assert.deepEqual([first.text, last.text], [text.slice(0, 7), text.slice(-7)]);
  }
});
