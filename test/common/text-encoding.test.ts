// Tests that text is decoded as it was written, or refused with the line and the cause.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeText, EncodingError } from "../../node/common/text-encoding.ts";
import { ENCODINGS } from "../support/encodings.ts";
import { forSeeds } from "../support/random.ts";

const bytes = (text: string) => Buffer.from(text, "latin1");

test("every encoding gives the text that was written", () => {
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    const western = ["", "token", "\r\nJosé,5 €\r\näöüß\n", "name\nx\n"];
    const texts = name === "windows1252" ? western : [...western, "Имя\nЯна\n", "一上\n一一一\n", "a 🙂 \ufffd"];
    for (const text of texts) assert.equal(decodeText(encode(text)), text, name);
  }
});

test("a zero byte in a value does not turn UTF-8 into UTF-16", () => {
  for (const text of ["a\nb\0\n\n", "é\r\n\0\0\0"]) assert.equal(decodeText(Buffer.from(text)), text);
});

const REFUSED: [name: string, input: Buffer, message: RegExp][] = [
  ["a mixture of encodings", bytes("a\nK\xc3\xb6ln\nJos\xe9\n"), /^line 3 is not valid UTF-8, although line 2 is/],
  ["Windows-1252 behind the mark of UTF-8", bytes("\xef\xbb\xbfa\rJos\xe9\r"), /^line 2 is not valid UTF-8/],
  ["Cyrillic in Windows-1251", bytes("a\n\xcc\xee\xf1\xea\xe2\xe0\n"), /^line 2 is neither UTF-8 nor/],
  ["a byte that Windows-1252 lacks", bytes("M\x81ller"), /^line 1 is neither UTF-8 nor/],
  ["half a surrogate pair", ENCODINGS.utf16leWithBom("a\n\ud83d\n"), /^line 2 has an incomplete character/],
  ["truncated UTF-16", ENCODINGS.utf16be("a\nbc").subarray(0, -1), /^line 2 has an incomplete character/],
  ["UTF-32", bytes("\xff\xfe\0\0a\0\0\0"), /UTF-32/],
  ["a workbook", bytes("PK\x03\x04\x14\0"), /workbook/],
];

for (const [name, input, message] of REFUSED) {
  test(`${name} is refused`, () => assert.throws(() => decodeText(input), { message }));
}

test("no bytes are turned into U+FFFD", () => {
  forSeeds(2000, (random) => {
    const some = [0, 0x0a, 0x41, 0x81, 0xa9, 0xc3, 0xd8, 0xdc, 0xe9, 0xfe, 0xff];
    const input = Buffer.from(Array.from({ length: random.integer(1, 8) }, () => random.pick(some)));
    let text = "";
    try {
      text = decodeText(input);
    } catch (error) {
      if (!(error instanceof EncodingError)) throw error;
    }
    assert.ok(!text.includes("\ufffd") && text.isWellFormed());
  });
});
