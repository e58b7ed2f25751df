// Tests which cookies are stored and to which URLs they are sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CookieJar, remembering, valueSetBy } from "../../../node/protocols/http/cookies.ts";
import { MAX_COOKIE_BYTES, MAX_COOKIES } from "../../../node/protocols/http/limits.ts";

const HOST = "http://shop.example.com/a/b";

/**
 * Each row holds the `set-cookie` values, the URL that sets them, the URL requested next and the expected `cookie`
 * header.
 */
const ROWS: readonly (readonly [
  what: string,
  set: readonly string[],
  from: string,
  to: string,
  sent: string | null,
])[] = [
  ["no attributes", ["a=b"], HOST, HOST, "a=b"],
  ["several", ["a=b", "c=d"], HOST, HOST, "a=b; c=d"],
  ["set twice", ["a=b", "c=d", "a=e"], HOST, HOST, "a=e; c=d"],
  ["surrounding whitespace", [" a \t=\t b ; path=/"], HOST, HOST, "a=b"],
  ["punctuation in the value", ['a="b=c, d"'], HOST, HOST, 'a="b=c, d"'],
  ["empty value", ["a="], HOST, HOST, "a="],
  ["no name", ["a"], HOST, HOST, "a"],
  ["no name and no value", ["=", "", ";"], HOST, HOST, null],
  ["another host", ["a=b"], HOST, "http://other.example.com/a/b", null],
  ["host-only, requested from a subdomain", ["a=b"], "http://example.com/", "http://shop.example.com/", null],
  ["parent domain", ["a=b; Domain=example.com; path=/"], HOST, "http://other.example.com/", "a=b"],
  ["domain with a leading dot", ["a=b; domain=.Example.com; path=/"], HOST, "http://example.com/", "a=b"],
  ["unrelated domain", ["a=b; domain=other.com"], HOST, "http://other.com/a/b", null],
  [
    "domain that is only a string suffix of the host",
    ["a=b; domain=op.example.com"],
    HOST,
    "http://op.example.com/a/b",
    null,
  ],
  [
    "domain that is a subdomain of the host",
    ["a=b; domain=x.shop.example.com"],
    HOST,
    "http://x.shop.example.com/a/b",
    null,
  ],
  ["top-level domain", ["a=b; domain=com; path=/"], HOST, "http://other.com/", null],
  [
    "domain that is part of an IP address",
    ["a=b; domain=0.0.1; path=/"],
    "http://127.0.0.1/",
    "http://10.0.0.1/",
    null,
  ],
  [
    "domain that is the IP address itself",
    ["a=b; domain=127.0.0.1; path=/"],
    "http://127.0.0.1/",
    "http://127.0.0.1/x",
    "a=b",
  ],
  ["another port", ["a=b; path=/"], "http://127.0.0.1:1/", "http://127.0.0.1:2/", "a=b"],
  ["default path", ["a=b"], HOST, "http://shop.example.com/a/other", "a=b"],
  ["request above the default path", ["a=b"], HOST, "http://shop.example.com/", null],
  ["path that is only a string prefix", ["a=b; path=/a"], HOST, "http://shop.example.com/ab", null],
  ["request below the path", ["a=b; path=/a"], HOST, "http://shop.example.com/a/x", "a=b"],
  ["percent-encoded path", ["a=b; path=/a%20b"], HOST, "http://shop.example.com/a%20b/c", "a=b"],
  ["host with a final dot", ["a=b"], "http://example.com./", "http://example.com./", "a=b"],
  ["invalid path", ["a=b; path=x"], HOST, "http://shop.example.com/a/x", "a=b"],
  ["longer path first", ["a=1; path=/", "a=2; path=/a"], HOST, HOST, "a=2; a=1"],
  ["secure, on localhost", ["a=b; Secure"], "http://localhost/", "http://localhost/", "a=b"],
  ["secure, on 127.0.0.1", ["a=b; Secure"], "http://127.0.0.1/", "http://127.0.0.1/", "a=b"],
  ["secure, on ::1", ["a=b; Secure"], "http://[::1]/", "http://[::1]/", "a=b"],
  ["secure, on a name like loopback", ["a=b; Secure"], "http://localhost.test/", "http://localhost.test/", null],
  ["secure, set without TLS", ["a=b; secure"], HOST, "https://shop.example.com/a/b", null],
  ["secure, requested without TLS", ["a=b; Secure"], "https://shop.example.com/a/b", HOST, null],
  [
    "secure, over TLS",
    ["a=b; Secure; HttpOnly; SameSite=Lax"],
    "https://shop.example.com/a/b",
    "https://shop.example.com/a/b",
    "a=b",
  ],
  ["not yet expired", ["a=b; max-age=60"], HOST, HOST, "a=b"],
  ["deleted by max-age", ["a=b", "a=x; max-age=0"], HOST, HOST, null],
  ["deleted by expires", ["a=b", "a=x; expires=Thu, 01 Jan 1970 00:00:00 GMT"], HOST, HOST, null],
  ["deleted by a date in asctime format", ["a=b", "a=x; expires=Thu Jan  1 00:00:00 1970"], HOST, HOST, null],
  ["numeric expires", ["a=b; Expires=0", "c=d; Expires=-1"], HOST, HOST, "a=b; c=d"],
  ["max-age overrides expires", ["a=b; max-age=60; expires=Thu, 01 Jan 1970 00:00:00 GMT"], HOST, HOST, "a=b"],
  ["invalid max-age", ["a=b; max-age=soon"], HOST, HOST, "a=b"],
  ["too long", [`a=${"b".repeat(MAX_COOKIE_BYTES)}`], HOST, HOST, null],
];

for (const [what, set, from, to, sent] of ROWS) {
  test(`a cookie (${what}) ${sent === null ? "is not sent" : "is sent"}`, () => {
    const jar = new CookieJar();
    jar.store(new URL(from), set);
    assert.equal(jar.headerFor(new URL(to)), sent);
  });
}

test("a full cookie jar evicts its oldest cookies", () => {
  const jar = new CookieJar();
  jar.store(
    new URL(HOST),
    Array.from({ length: MAX_COOKIES + 5 }, (_, i) => `c${i}=x`),
  );
  const sent = jar.headerFor(new URL(HOST))!.split("; ");
  assert.equal(sent.length, MAX_COOKIES);
  assert.equal(sent[0], "c5=x");
});

test("max-age counts from when a cookie was set, however often it is sent", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const jar = new CookieJar();
  jar.store(new URL(HOST), ["a=b; max-age=1"]);
  const sent = [1, 2, 3].map(() => {
    t.mock.timers.tick(400);
    return jar.headerFor(new URL(HOST));
  });
  assert.deepEqual(sent, ["a=b", "a=b", null]);
});

test("cookies with longer paths are sent first, and a cookie may have exactly 4,096 bytes", () => {
  const [jar, url] = [new CookieJar(), new URL(HOST)];
  jar.store(url, ["short=1; path=/", "long=2; path=/a/b", "also=3; path=/"]);
  assert.equal(jar.headerFor(url), "long=2; short=1; also=3");
  jar.store(url, ["fits=".padEnd(4096, "x"), "over=".padEnd(4097, "x")]);
  assert.deepEqual(
    jar.sentTo(url).map(({ name }) => name),
    ["long", "fits", "short", "also"],
  );
});

for (const [name, values, expected] of [
  ["the last header that sets a cookie gives its value", ["a=1", " a = 2 ; path=/", "b=3"], "2"],
  ["other cookies give none", ["b=1; a=2", "a"], undefined],
  ["a max-age of 0 deletes it", ["a=1", "a=2; Max-Age=0"], null],
  ["a date in the past deletes it", ["a=1; Expires=Thu, 01 Jan 1970 00:00:01 GMT"], null],
  ["max-age overrules the date", ["a=1; Max-Age=60; Expires=Thu, 01 Jan 1970 00:00:01 GMT"], "1"],
  ["a date without a time is ignored", ["a=1; Expires=01 Jan 1999"], "1"],
  ["a date without a month's name is ignored", ["a=1; Expires=1999-01-01 00:00:00"], "1"],
])
  test(`in a response, ${name}`, () => assert.equal(valueSetBy(values, "a"), expected));

test("attributes that repeat are parsed once, and those that do not are forgotten", () => {
  const remembered = remembering((text) => [text]);
  const first = remembered("a");
  assert.equal(remembered("a"), first);
  for (let i = 0; i < 33; i++) remembered(String(i));
  assert.notEqual(remembered("a"), first);
});
