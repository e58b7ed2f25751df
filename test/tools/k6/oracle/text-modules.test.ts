// Checks properties of the modules that convert text, on more inputs than the scripts of the oracle hold.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parse } from "csv-parse/sync";
import { Actor } from "../../../../node/common/actor.ts";
import { md4 } from "../../../../node/tools/k6/runtime/crypto/md4.ts";
import { ENCODING_MODULE } from "../../../../node/tools/k6/runtime/encoding.ts";
import { CsvReader } from "../../../../node/tools/k6/runtime/experimental/csv-reader.ts";
import { createCsvModule } from "../../../../node/tools/k6/runtime/experimental/csv.ts";
import { File } from "../../../../node/tools/k6/runtime/experimental/fs.ts";
import { parseHTML } from "../../../../node/tools/k6/runtime/html/selection.ts";
import { sharedArray } from "../../../../node/tools/k6/runtime/modules/data.ts";
import { forSeeds } from "../../../support/random.ts";

const textFrom = (random, parts) => Array.from({ length: random.integer(0, 20) }, () => random.pick(parts)).join("");

it("MD4 gives the digests of RFC 1320", () => {
  assert.equal(md4(Buffer.from("")).toString("hex"), "31d6cfe0d16ae931b73c59d7e0c089c0");
  assert.equal(md4(Buffer.from("1234567890".repeat(8))).toString("hex"), "e33b4ddc9c38f2199c3e7b164fcc0536");
});

it("each variant of Base64 decodes what it encoded, into a buffer that holds nothing else", () => {
  const { b64decode, b64encode } = ENCODING_MODULE;
  forSeeds(200, (random) => {
    const bytes = Uint8Array.from({ length: random.integer(0, 12) }, () => random.integer(0, 255));
    for (const variant of ["std", "rawstd", "url", "rawurl"])
      assert.deepEqual(b64decode(b64encode(bytes.buffer, variant), variant), bytes.buffer);
  });
});

it("html() writes text and attributes so that they are parsed as they were", () => {
  forSeeds(200, (random) => {
    const text = textFrom(random, ["&lt;", "&gt;", "&amp;", "&quot;", "'", "&#13;", "amp;", "b", " ", "é", "😀"]);
    const first = parseHTML(`<p title="${text}">${text}</p>`);
    const [before, after] = [first, parseHTML(first.html())].map((document) => document.find("p"));
    assert.deepEqual([after.attr("title"), after.text()], [before.attr("title"), before.text()]);
  });
});

it("html() keeps the prefixes of attributes in SVG, and a value without quotes must be an identifier, as in k6", () => {
  const svg = '<svg xmlns:xlink="x"><use xlink:href="#a" xml:lang="en"></use></svg>';
  const page = parseHTML(`<p><i name="a.b" n="1" k="a-b"></i></p><b>${svg}</b>`);
  assert.equal(page.find("b").html(), svg);
  const sizesOf = (...selectors) => selectors.map((selector) => page.find(selector).size());
  assert.deepEqual(sizesOf("[name=a.b]", "[n=1]", "i:not([name=x.y])"), [0, 0, 0]);
  assert.deepEqual(sizesOf("[name='a.b']", "[name=a\\.b]", "[k=A-B i]", "[name='[x=a.b]'],i"), [1, 1, 1, 1]);
});

it("a link has the parts that URL finds in it", () => {
  forSeeds(200, (random) => {
    const choices = [
      ["", "//u:p@b.test", "https://c.test:81"],
      ["/", "/a/b"],
      ["", "?q=/?"],
      ["", "#x?y"],
    ];
    const href = choices.map((parts) => random.pick(parts)).join("");
    const link = parseHTML(`<a href="${href}">`, "http://a.test/page").find("a").get(0);
    const url = new URL(href, "http://a.test/page");
    for (const part of ["hash", "host", "hostname", "origin", "password", "pathname", "port", "search", "username"])
      assert.equal(link[part](), url[part], `${part} of ${href}`);
  });
});

it("the CSV reader agrees with csv-parse on random text", () =>
  forSeeds(2000, (random) => {
    const text = textFrom(random, ["a", "é", ",", ",", '"', '"a,"', '""', "\n", "\r\n", " "]);
    const attempt = (read) => {
      try {
        return read();
      } catch {
        return "malformed";
      }
    };
    const ours = attempt(() => {
      const reader = new CsvReader(Buffer.from(text), ",");
      const records = [];
      for (let record = reader.read(); record !== null; record = reader.read()) records.push(record);
      return records;
    });
    // Go turns CRLF into LF inside quotes too.
    const theirs = attempt(() => parse(text.replaceAll("\r\n", "\n"), { skip_empty_lines: true }));
    assert.deepEqual(ours, theirs, JSON.stringify(text));
  }));

it("a CSV parser gives the records around a malformed one", async () => {
  const parser = new (createCsvModule(null).Parser)(new File("a.csv", Buffer.from("a,b\nc\nd,e")));
  assert.deepEqual(await parser.next(), { done: false, value: ["a", "b"] });
  await assert.rejects(parser.next(), /record on line 2: wrong number of fields/);
  assert.deepEqual([(await parser.next()).value, (await parser.next()).done], [["d", "e"], true]);
});

it("a CSV parser takes its bounds as strings, and counts no malformed record", async () => {
  const file = new File("a.csv", Buffer.from("0 1 2 3 4 5 6 7 8 x,y 9 10 11".replaceAll(" ", "\n")));
  const parser = new (createCsvModule(null).Parser)(file, { fromLine: "9", toLine: "10" });
  await assert.rejects(parser.next(), /wrong number of fields/);
  for (const expected of [["9"], ["10"], []]) assert.deepEqual((await parser.next()).value, expected);
});

it("VUs share the records of a CSV file, and none can change them", async () => {
  const bytes = new TextEncoder().encode('\uFEFFname;city\r\nada;"Oslo; NO"\r\n\r\n');
  const script = { sharedArrays: new Map(), source: { resources: { files: {} }, isInspected: true } };
  const csv = createCsvModule((name, build) => sharedArray({ script, initActor: new Actor() }, name, build));
  const read = () => csv.parse(new File("users.csv", bytes), { delimiter: ";", asObjects: true });
  const records = await read();
  assert.deepEqual(records, [{ name: "ada", city: "Oslo; NO" }]);
  assert.equal((await read())[0], records[0]);
  assert.throws(() => (records[0].name = "eve"), TypeError);
});
