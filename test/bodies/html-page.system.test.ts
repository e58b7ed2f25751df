// Checks that parsing only the start of a page gives what parse5 gives for the whole page.

import assert from "node:assert/strict";
import { it } from "node:test";
import { selectAll, selectOne } from "css-select";
import { textContent } from "domutils";
import { parse, Parser, serialize } from "parse5";
import { adapter } from "parse5-htmlparser2-tree-adapter";
import { HtmlPage, looksOnlyBack, MAX_DEPTH } from "../../node/bodies/html-page.ts";
import { compileSelector } from "../../node/bodies/html.ts";
import { parseHTML } from "../../node/tools/k6/runtime/html/selection.ts";
import { forSeeds } from "../support/random.ts";

const COMMON = "div p span form input li".split(" ");
const RARE = `a b i table tr td caption template select option svg title textarea script head meta button nobr
  h1 ul math pre style colgroup`.split(/\s+/);
const ROOTS = ["html", "body", "frameset"];
const TEXTS = ["x", "two words\n", " ", "\n", "\r\n", "&amp;", "&not", "a > b", "😀", "<!-- > -->", "<", "\0"];
const SELECTORS =
  `input; p; div; form; head; body; meta; b; a; td; select; title; *; .k; [name=n]; div p; b > p; div > p;
  form input[name='n']; p + p; div ~ .k; body.k p; td, li; a div; p:last-child; div:has(input); p:empty`.split(/;\s+/);

function pageFrom(random) {
  const names = [...COMMON, ...Array.from({ length: 3 }, () => random.pick([...RARE, ...RARE, ...ROOTS]))];
  const part = (_, i) => {
    const name = random.pick(names);
    const value = Array.from({ length: 3 }, () => random.pick(TEXTS)).join("");
    const attributes = random.pick(["", "", " class=k", ' name="n"', " title='>'", ` alt="${value}" __proto__="a"`]);
    const filler = random.integer(0, 9) === 0 ? random.pick([" ", "y"]).repeat(random.integer(0, 600)) : "";
    return random.pick([`<${name} id=e${i}${attributes}>`, `</${name}>`, random.pick(TEXTS)]) + filler;
  };
  return Array.from({ length: random.integer(0, 120) }, part).join("");
}

it("a plan's selector finds in the start of a page what it finds in the whole page", () => {
  forSeeds(100, (random) => {
    const text = pageFrom(random);
    const whole = parse(text, { treeAdapter: adapter });
    const shared = { text, document: null };
    for (const selector of SELECTORS) {
      const element = selectOne(selector, whole);
      const page = random.pick([shared, { text, document: null }]);
      assert.equal(compileSelector({ selector, attribute: "id" }, false)(page), element?.attribs.id, selector);
      assert.equal(compileSelector({ selector }, false)(page), element ? textContent(element) : undefined, selector);
    }
  });
});

it("a script reads the same from a selection before and after the whole page is parsed", () => {
  const read = (found) => [found.attr("id"), found.attr("class"), found.val(), found.html(), found.first().text()];
  forSeeds(100, (random) => {
    const text = pageFrom(random);
    const whole = parseHTML(text);
    whole.size();
    for (const selector of SELECTORS) {
      const page = parseHTML(text);
      const found = page.find(selector);
      assert.deepEqual(read(found), read(whole.find(selector)), selector);
      if (random.integer(0, 9) > 0) continue;
      assert.deepEqual([found.size(), page.html()], [whole.find(selector).size(), whole.html()]);
    }
  });
});

it("tags of any form give parse5's tree", () => {
  const parts = [
    "<p",
    "<p",
    "</p",
    "<svg",
    " a",
    " b",
    " a=",
    "=",
    '"x y"',
    "'1'",
    "x",
    "A",
    "/",
    ">",
    ">",
    '"',
    "\t",
    "\u00a0",
  ];
  forSeeds(3000, (random) => {
    const part = () => random.pick(random.integer(0, 5) === 0 ? TEXTS : parts);
    const text = Array.from({ length: 20 }, part).join("");
    const trees = [new HtmlPage(text).document, parse(text, { treeAdapter: adapter })];
    const [ours, theirs] = trees.map((tree) => serialize(tree, { treeAdapter: adapter }));
    assert.equal(ours, theirs, JSON.stringify(text));
  });
});

it("the tree of a whole page is parse5's, also beyond the 64 kB after which it drops the text that it has read", () => {
  forSeeds(400, (random, seed) => {
    const text = Array.from({ length: seed % 40 === 0 ? 100 : 1 }, () => pageFrom(random)).join("");
    const page = new HtmlPage(text);
    if (seed % 3 === 0) page.first(() => false);
    const [ours, theirs] = [page.document, parse(text, { treeAdapter: adapter })];
    assert.ok(serialize(ours, { treeAdapter: adapter }) === serialize(theirs, { treeAdapter: adapter }));
  });
});

it("pages that are mostly well nested give parse5's tree, and few of their tags reach parse5", (t) => {
  const plain = "div div p p ul ul li li ol h1 h2 a a b b i em span span label section br img input".split(" ");
  const contentOf = (random, depth, odd) =>
    Array.from({ length: random.integer(0, 4) }, () => {
      const isOdd = () => random.next() < odd;
      const name = random.pick(isOdd() ? [...RARE, "form", "dd", "object", "foreignObject", "mi", "hr"] : plain);
      if (depth === 0 || random.integer(0, 3) === 0) return random.pick(isOdd() ? TEXTS : ["x", " ", "\ny z"]);
      const start = `<${name}${random.pick(["", "", " class=k", ' a="1" b', " c='é' ", "/", " /", " d=e/"])}>`;
      const end = isOdd() ? random.pick(["", `</${random.pick(plain)}>`, `</${name} x>`]) : `</${name}>`;
      return start + contentOf(random, depth - 1, odd) + (/^(br|img|input)$/.test(name) && !isOdd() ? "" : end);
    }).join("");
  // Unlike the markup, this shows where one text node ends and the next begins.
  const shapeOf = ({ type, name, namespace, attribs, data, children = [] }) =>
    JSON.stringify([type, name, namespace, attribs, data]) + `[${children.map(shapeOf)}]`;
  forSeeds(4000, (random) => {
    const start = random.pick([
      "x",
      "x",
      "",
      "<!doctype html>x",
      "<table><tr><td>x",
      "x<pre>",
      "x<svg><desc>",
      "x<p><button>",
    ]);
    const text = start + contentOf(random, 5, random.pick([0, 0.05, 0.3]));
    const page = new HtmlPage(text);
    if (random.integer(0, 2) === 0) page.first(() => false);
    assert.ok(shapeOf(page.document) === shapeOf(parse(text, { treeAdapter: adapter })), JSON.stringify(text));
  });
  const startTags = t.mock.method(Parser.prototype, "onStartTag");
  const cards = '<div class="card"><h2><a href="/1">a</a></h2><img src="b" /><p>c<br>d</p></div>\n'.repeat(100);
  assert.equal(selectAll("a", new HtmlPage(`<body>${cards}`).document).length, 100);
  assert.equal(startTags.mock.callCount(), 1);
});

it("the parser stops soon after the first match", () => {
  let comments = 0;
  const createCommentNode = (data) => adapter.createCommentNode(`${comments++}${data}`);
  const page = new HtmlPage(`<form><input name=csrf></form>${"<p><!---->".repeat(5000)}`, { createCommentNode });
  assert.equal(page.first(({ name }) => name === "input").attribs.name, "csrf");
  assert.ok(comments < 100, `${comments}`);
  assert.ok(looksOnlyBack('form > input[name="a:b"]') && !looksOnlyBack("[a]:has(b)") && !looksOnlyBack("a < b"));
});

it("a page that is nested 100,000 deep is refused with the reason, and one just within the limit is read", () => {
  for (const tag of ["<div>", "<b>", "<table><td>", "<svg>", "<template>"]) {
    const text = `${tag.repeat(100_000)}<input>`;
    const document = parseHTML(text);
    assert.throws(() => document.find("section input").attr("id"), /nested more than 5000 deep/);
    assert.throws(() => document.text(), /nested more than 5000 deep/);
    const page = { text, document: null, problem: null };
    assert.throws(() => compileSelector({ selector: "input" }, false)(page));
    assert.match(page.problem, /nested more than 5000 deep/);
  }
  const text = `${"<div>".repeat(MAX_DEPTH - 2)}x`;
  assert.equal(parseHTML(text).find("div").first().text(), "x");
  assert.equal(compileSelector({ selector: "div" }, false)({ text, document: null }), "x");
  assert.ok(parseHTML(text).html().includes("<div>x</div>"));
});
