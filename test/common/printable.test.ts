// Tests that escaped text has no control characters, and that JSON keeps its value.

import assert from "node:assert/strict";
import { test } from "node:test";
import { printable, printableLines } from "../../node/common/printable.ts";
import { RAW_CONTROL } from "../support/controls.ts";
import { forSeeds } from "../support/random.ts";

test("controls become visible escapes, and letters of any script stay", () => {
  assert.equal(printable("a\x1b[2J\r\n\t\x9b\u202e"), String.raw`a\u001b[2J\u000d\u000a\u0009\u009b\u202e`);
  assert.equal(printableLines("a\r\nb"), "a\\u000d\nb");
  assert.equal(printable("żółć שלום 日本 👩‍💻"), "żółć שלום 日本 👩‍💻");
});

test("escaped JSON has no control characters and keeps its value", () => {
  forSeeds(200, (random) => {
    const code = () => random.pick([0x5c, 0x22, 0x61c, random.integer(0, 0xa0), random.integer(0x2000, 0x206f)]);
    const text = String.fromCharCode(...Array.from({ length: 20 }, code));
    const json = printableLines(JSON.stringify({ [text]: text }, null, 2));
    assert.doesNotMatch(json, RAW_CONTROL);
    assert.deepEqual(JSON.parse(json), { [text]: text });
  });
});
