// Tests that text is decoded as it was written, or refused with the cause.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { allFakers } from "@faker-js/faker";
import * as iconv from "iconv-lite";
import { decodeText, EncodingError } from "../../node/common/text-encoding.ts";
import { ENCODINGS } from "../support/encodings.ts";
import { forSeeds } from "../support/random.ts";

const bytes = (text: string) => Buffer.from(text, "latin1");

/** Returns tables of 1, 5 and 50 people with the names of a language. */
function tablesIn(language) {
  const faker = allFakers[language];
  faker.seed(1);
  const row = () => `${faker.person.lastName()},${faker.location.city()}\n`;
  return [1, 5, 50].map((length) => `name,city\n${Array.from({ length }, row).join("")}`);
}

test("every encoding gives the text that was written", () => {
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    const tables = ["de", "es", "pt_BR", "sv"].flatMap(tablesIn);
    const western = ["", "token", "\r\nJosé,5 €\r\näöüß\n", `${"a\n".repeat(150_000)}Köln\n`, ...tables];
    const others = [...tablesIn("ru"), ...tablesIn("ja"), "Имя\nЯна\n", "a 🙂 \ufffd"];
    for (const text of name === "windows1252" ? western : [...western, ...others])
      assert.ok(decodeText(encode(text)) === text, `${name}: ${text.slice(0, 50)}`);
  }
});

test("a zero byte in a value does not turn UTF-8 into UTF-16", () => {
  for (const text of ["a\nb\0\n", "name\nadmin\0\nroot\nxy\n", "é\r\n\0\0\0"])
    assert.equal(decodeText(Buffer.from(text)), text);
});

test("UTF-16 without a mark is read in the right byte order, whatever its first characters are", () => {
  for (const text of ["一级分类,一级编号,开始时间\n一,二,三\n", "Электроннаяпочта\nИван\n", "token"])
    for (const encode of [ENCODINGS.utf16le, ENCODINGS.utf16be]) assert.equal(decodeText(encode(text)), text);
});

const REFUSED: [name: string, input: Buffer, message: RegExp][] = [
  ["a mixture of encodings", bytes("a\nK\xc3\xb6ln\nJos\xe9\n"), /^line 3 is not valid UTF-8/],
  ["Windows-1252 behind the mark of UTF-8", bytes("\xef\xbb\xbfa\rJos\xe9\r"), /^line 2 is not valid UTF-8/],
  ["Cyrillic in Windows-1251", bytes("a\n\xcc\xee\xf1\xea\xe2\xe0\n"), /^line 2 .* not be in Windows-1252/],
  ["Japanese in Shift JIS", iconv.encode(tablesIn("ja")[1], "shiftjis"), /^line 2 .* not be in Windows-1252/],
  ["Chinese in GBK", iconv.encode(tablesIn("zh_CN")[1], "gbk"), /^line 2 .* not be in Windows-1252/],
  ["a byte that Windows-1252 lacks", bytes("M\x81ller"), /^line 1 .* not be in Windows-1252/],
  ["half a surrogate pair", ENCODINGS.utf16leWithBom("a\n\ud83d\n"), /not text in/],
  ["truncated UTF-16", ENCODINGS.utf16be("a\nbc").subarray(0, -1), /not text in/],
  ["UTF-32", bytes("\xff\xfe\0\0a\0\0\0"), /not text in/],
  ["UTF-32 without a mark", bytes("a\0\0\0b\0\0\0"), /not text in/],
  ["a workbook", bytes("PK\x03\x04\x14\0\x06\0\x08\0\0\0!\0b\xee\x9dh"), /not text in/],
  ["a compressed file", gzipSync(tablesIn("de")[2]), /not text in/],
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
