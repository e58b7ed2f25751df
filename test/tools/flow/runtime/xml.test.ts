// Tests that XPath sees CDATA sections as part of the text around them.

import assert from "node:assert/strict";
import { it } from "node:test";
import { compileXPath } from "../../../../node/bodies/xml.ts";
import { forSeeds } from "../../../support/random.ts";

const all = (path, text) => compileXPath(path, true)({ text, xml: null, problem: null });

it("finds one text node, however CDATA sections divide it", () => {
  const pieces = [
    ["a ", "a "],
    ["&amp;", "&"],
    ["<![CDATA[]]>", ""],
    ["<![CDATA[<b>&amp;$&]]>", "<b>&amp;$&"],
    ["<![CDATA[]]]]><![CDATA[>]]>", "]]>"],
    ["<![CDATA[<!-- <?p <!ENTITY]]>", "<!-- <?p <!ENTITY"],
  ];
  forSeeds(100, (random) => {
    const chosen = Array.from({ length: random.integer(1, 6) }, () => random.pick(pieces));
    const [written, meant] = [0, 1].map((i) => chosen.map((piece) => piece[i]).join(""));
    assert.deepEqual(all("/a/text()", `<a>${written}</a>`), meant === "" ? [] : [meant]);
  });
});

it("starts no CDATA section in a comment or an instruction, and refuses one that does not end", () => {
  assert.deepEqual(all("/a/text()", "<a>1<!-- <![CDATA[ -->2<?p <![CDATA[ ?>3<![CDATA[4]]></a>"), ["1", "2", "34"]);
  assert.equal(all("/a", `<a>${"<![CDATA[".repeat(100_000)}</a>`), undefined);
});

it("joins more sections than a document may have elements", () => {
  assert.ok(all("/a/text()", `<a>${"a<![CDATA[<]]>".repeat(200_000)}</a>`)[0] === "a<".repeat(200_000));
});
