// Tests which bodies a thread remembers, and that they keep to its memory.
// Process: its own, because it sets the thread's budget.

import assert from "node:assert/strict";
import { beforeEach, describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { HtmlPage } from "../../node/bodies/html-page.ts";
import { forgetKnownBodies, isKnown, knownBytes } from "../../node/bodies/known-bodies.ts";
import { Budget } from "../../node/budget/budget.ts";
import { MAX_KNOWN_BODIES_BYTES, MIN_KEPT_BODIES_BYTES } from "../../node/budget/limits.ts";
import { useBudget } from "../../node/budget/thread-budget.ts";
import { KeptBody } from "../../node/protocols/http/body.ts";
import { compileSource, ParsedResponse } from "../../node/tools/flow/runtime/checks/response.ts";
import { forSeeds } from "../support/random.ts";

let budget;
beforeEach(() => {
  useBudget((budget = Budget.allocate(1)), 0);
  forgetKnownBodies();
});

function received(bytes, cuts = [], isBorrowed = false) {
  const body = new KeptBody(isBorrowed);
  [0, ...cuts].forEach((from, i) => assert.ok(body.append(bytes, from, cuts[i] ?? bytes.length)));
  body.release();
  body.complete();
  return body;
}

/** Returns what the third response with these bytes gets. */
function repeated(bytes) {
  received(bytes);
  received(bytes);
  return received(bytes).bytes();
}

const numbered = (n, sizeBytes) => Buffer.alloc(sizeBytes, `${n},`);

describe("a body", () => {
  it("has its own bytes, however like a known one it is and however it is cut into pieces", () => {
    let shared = 0;
    forSeeds(100, (random, seed) => {
      const first = numbered(seed, random.integer(600, 9000));
      const other = Buffer.from(first);
      other[random.integer(0, first.length - 1)] ^= 1;
      const versions = [first, first, first, other, Buffer.concat([first, other]), first.subarray(0, -1)];
      const kept = [];
      for (let i = 0; i < 20; i++) {
        const bytes = random.pick(versions);
        const cuts = random.pick([[], [random.integer(0, bytes.length)], [Math.min(first.length, bytes.length)]]);
        const isBorrowed = random.next() < 0.5;
        const body = received(bytes, cuts, isBorrowed);
        assert.ok(body.bytes().equals(bytes));
        if (isKnown(body.bytes())) shared++;
        const text = body.compact();
        if (text !== null) assert.equal(text, bytes.toString("latin1"));
        else if (isBorrowed && random.next() < 0.5) body.recycle();
        else kept.push([body, bytes]);
      }
      for (const [body, bytes] of kept) assert.ok(body.bytes().equals(bytes));
    });
    assert.ok(shared > 500, `${shared} were shared`);
  });

  it("is not copied if it never repeats, and seldom if it only looks like the others", (t) => {
    const copies = t.mock.method(Buffer, "allocUnsafeSlow");
    for (let n = 0; n < 1000; n++) received(numbered(n, 1000));
    assert.equal(copies.mock.callCount(), 0);
    for (let n = 0; n < 1000; n++) received(Buffer.from(`${"x".repeat(5)}${1000 + n}${"x".repeat(1000)}`));
    assert.ok(copies.mock.callCount() <= 5, `${copies.mock.callCount()} copies`);
  });
});

describe("the known bodies", () => {
  it("keep to their limit, and make room for new ones once they are no longer used", () => {
    const all = Array.from({ length: 20 }, (_, n) => repeated(numbered(n, 2 ** 20)));
    assert.equal(all.filter(isKnown).length, 11);
    for (let n = 0; isKnown(repeated(numbered(n, 10_000))); n++) assert.ok(knownBytes() <= MAX_KNOWN_BODIES_BYTES);
    const late = numbered("late", 20_000);
    for (let i = 0; i < 5000; i++) received(late);
    assert.ok(isKnown(received(late).bytes()));
    assert.ok(knownBytes() < 30_000, `${knownBytes()} bytes`);
  });

  it("are none while memory is short", () => {
    budget.setFree(-1);
    assert.deepEqual([isKnown(repeated(numbered(1, 1000))), knownBytes()], [false, 0]);
  });

  it("give way to a body in flight", () => {
    const bytes = numbered(1, 100_000);
    const known = repeated(bytes);
    assert.ok(knownBytes() > bytes.length);
    budget.setFree(1);
    received(Buffer.alloc(MIN_KEPT_BODIES_BYTES));
    assert.deepEqual([knownBytes(), known.equals(bytes)], [0, true]);
  });
});

describe("a plan that reads a known body", () => {
  const responseOf = (body, headers) => new ParsedResponse({ body, header: (name) => headers[name] ?? null });
  const GZIP = { "content-encoding": "gzip" };

  it("inflates and parses it once, and counts the results as memory", () => {
    const body = repeated(gzipSync("<a>é</a>".repeat(100), { level: 0 }));
    const beforeBytes = knownBytes();
    const { find } = compileSource({ kind: "css", selector: "a" }, true);
    const [first, second] = [responseOf(body, GZIP), responseOf(body, GZIP)];
    assert.deepEqual([find(first), find(second)], [Array(100).fill("é"), Array(100).fill("é")]);
    assert.ok(first.body === second.body && first.document === second.document);
    assert.ok(knownBytes() > beforeBytes + 20_000);
  });

  it("scans it once, and gets a new array each time", (t) => {
    const body = repeated(Buffer.from(`{"a":[1]}${" ".repeat(600)}`));
    const { find } = compileSource({ kind: "json", path: "$.a" });
    // The scanner copies each document into its own array.
    const scans = t.mock.method(Object.getPrototypeOf(Uint8Array.prototype), "set");
    find(responseOf(body, {})).push(2);
    assert.deepEqual([find(responseOf(body, {})), scans.mock.callCount()], [[1], 1]);
  });

  it("decodes it by the headers of each response", () => {
    const body = repeated(Buffer.from("é".repeat(300)));
    const texts = [{}, { "content-type": "text/plain; charset=latin1" }, {}].map((each) => responseOf(body, each).text);
    assert.deepEqual(texts, ["é".repeat(300), "Ã©".repeat(300), "é".repeat(300)]);
  });

  it("shares no page with one that differs in any one character, and uses no page as the key of a map", (t) => {
    const { text } = responseOf(repeated(Buffer.from(`<p>${"x".repeat(600)}`)), {});
    const { document } = HtmlPage.of(text);
    const lookups = ["get", "has", "set"].map((name) => t.mock.method(Map.prototype, name).mock);
    const pages = Array.from(text, (_, at) => HtmlPage.of(`${text.slice(0, at)}y${text.slice(at + 1)}`).document);
    t.mock.restoreAll();
    const keys = lookups.flatMap(({ calls }) => calls.map((call) => call.arguments[0]));
    assert.deepEqual([pages.includes(document), HtmlPage.of(text).document === document], [false, true]);
    assert.ok(keys.length > 0 && !keys.some((key) => typeof key === "string" && key.length === text.length));
  });

  it("shares no page that is nested too deeply", () => {
    const { text } = responseOf(repeated(Buffer.from("<div>".repeat(6000))), {});
    assert.throws(() => HtmlPage.of(text).document, RangeError);
    assert.equal(HtmlPage.of(text).problem, null);
  });
});
