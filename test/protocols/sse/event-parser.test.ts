// Checks the parser of event streams on generated streams and on the examples of the standard.

import assert from "node:assert/strict";
import { it } from "node:test";
import { EventParser } from "../../../node/protocols/sse/event-parser.ts";
import { forSeeds } from "../../support/random.ts";

const WORDS = ["a", " ", ":", "data", "é", "世", "😀", "\uFEFF", "\u2028"];
const textOf = (random) => Array.from({ length: random.integer(0, 5) }, () => random.pick(WORDS)).join("");

it("events are read as they were written, with any line end and however the bytes are split", () => {
  forSeeds(500, (random) => {
    const [lines, expected] = [[], []];
    const field = (name, value) =>
      lines.push(value === "" ? name : `${name}:${value[0] === " " ? " " : random.pick(["", " "])}${value}`);
    let id = "";
    for (let events = random.integer(0, 6); events > 0; events--) {
      const type = random.pick(["", textOf(random)]);
      const data = Array.from({ length: random.integer(0, 3) }, () => textOf(random));
      if (type !== "") field("event", type);
      if (random.next() < 0.3) field("id", (id = textOf(random)));
      if (random.next() < 0.3) lines.push(random.pick([`:${textOf(random)}`, "retry: 5", "Data: no", "id: \0"]));
      for (const line of data) field("data", line);
      lines.push("");
      if (data.length > 0) expected.push({ type: type || "message", data: data.join("\n"), id });
    }
    const end = random.pick(["\n", "\r", "\r\n"]);
    const bytes = Buffer.from(`${random.pick(["", "\uFEFF"])}${[...lines, "data: unfinished", ""].join(end)}`);
    const parser = new EventParser();
    const events = [];
    for (let at = 0; at < bytes.length;)
      events.push(...parser.read(bytes.subarray(at, (at += random.pick([0, 1, 3, 50])))));
    assert.deepEqual(events, expected);
  });
});

it("an event that never ends is noticed at the limit", () => {
  for (const end of ["", "\n"]) {
    const parser = new EventParser();
    let mebibytes = 0;
    for (; !parser.isTooLarge; mebibytes++) parser.read(Buffer.from(`data:${"x".repeat(2 ** 20)}${end}`));
    assert.equal(mebibytes, 16);
  }
});
