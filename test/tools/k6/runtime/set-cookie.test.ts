// Tests how a script's jar treats unusual `set-cookie` headers. The values are those of k6 2.4.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CookieJar } from "../../../../node/protocols/http/cookies.ts";
import { keep, responseCookiesOf } from "../../../../node/tools/k6/runtime/http/cookies.ts";
import { receivedOf } from "../../../../node/tools/k6/runtime/http/set-cookie.ts";
import { Random } from "../../../support/random.ts";

const HUGE = `a=${"x".repeat(9000)}`;
const MANY = Array.from({ length: 300 }, (_, i) => `c${i}=1`);

function sentAfter(headers, origin = "http://127.0.0.1") {
  const jar = new CookieJar();
  const url = new URL("/x/y", origin);
  keep(jar, url, headers);
  return jar.headerFor(url);
}

describe("a script's cookies", () => {
  for (const [header, sent] of [
    ["a= 1", 'a=" 1"'],
    [' a ="q" ', "a=q"],
    ['a="q', null],
    ["a=1\xa0", null],
    ["a b=1", null],
    ["=x", null],
    [HUGE, HUGE],
    ["a=1; Secure", "a=1"],
    ["a=1; Domain=.", null],
    ["a=1; Path =/other", "a=1"],
    ["a=1; Max-Age=00", null],
    ["a=1; Max-Age=0; Max-Age=010", null],
    ["a=1; Max-Age=+5; Expires=Thu, 01 Jan 1970 00:00:00 GMT", "a=1"],
    ["a=1; Expires=Thu, 01-Jan-1970 00:00:01 GMT", null],
    ["a=1; Expires=Thu, 01-Jan-70 00:00:01 GMT", "a=1"],
    ["a=1; Expires=Mon, 01 Jan 0001 00:00:00 GMT", "a=1"],
  ])
    it(`are sent as by k6 after ${header.slice(0, 60)}`, () => assert.equal(sentAfter([header]), sent));

  it("are all kept, even hundreds", () => assert.equal(sentAfter(MANY), MANY.join("; ")));

  it("need TLS if they are secure, except on loopback", () =>
    assert.equal(sentAfter(["a=1; Secure"], "http://shop.test"), null));

  it("show their attributes in the response, under any name", () => {
    const cookies = responseCookiesOf([
      '__proto__=1; Path="/"; HttpOnly; Max-Age=-5; Expires=Wed, 01 Jan 2098 01:02:03 EST',
      "constructor=2; Domain=.Shop.test; secure=no; Expires=Wed, 31 Feb 2098 00:00:00 GMT",
    ]);
    assert.deepEqual(
      Object.entries(cookies).map(([name, [cookie]]) => [name, ...Object.values(cookie).slice(1)]),
      [
        ["__proto__", "1", "", "", true, false, -1, 4039376523000],
        ["constructor", "2", ".Shop.test", "", false, true, 0, -6795364578871],
      ],
    );
  });

  it("never make a header that cannot be sent, whatever the target sets", () => {
    const random = new Random(1);
    const parts = [
      "a",
      "=",
      ";",
      " ",
      '"',
      ",",
      "\\",
      "\t",
      "\xe9",
      "Path=",
      "/",
      "Max-Age=",
      "9",
      "Expires=",
      "Domain=",
    ];
    for (let i = 0; i < 5000; i++) {
      const header = `a${Array.from({ length: random.integer(1, 9) }, () => random.pick(parts)).join("")}`;
      const sent = sentAfter([header]);
      if (sent === null) continue;
      const [[{ name, value }]] = Object.values(responseCookiesOf([header]));
      assert.match(sent, /^[\x20-\x3a\x3c-\x7e]+$/, header);
      assert.equal(sent.replaceAll('"', ""), `${name}=${value}`, header);
    }
  });
});

for (const [name, expires, expected] of [
  ["a date with spaces is read", "Tue, 03 Feb 2099 04:05:06 GMT", "2099-02-03T04:05:06Z"],
  [
    "a date with hyphens is read, and its zone is taken as UTC",
    "Sat, 31-Jan-2099 04:05:06 CET",
    "2099-01-31T04:05:06Z",
  ],
  ["the 29th of February exists in a leap year", "Wed, 29 Feb 2096 00:00:00 GMT", "2096-02-29T00:00:00Z"],
  ["it does not in another year", "Sun, 29 Feb 2099 00:00:00 GMT", null],
  ["there is no day 0", "Sun, 00 Feb 2099 00:00:00 GMT", null],
  ["a month must be known", "Sun, 01 Foo 2099 00:00:00 GMT", null],
  ["the year 1 means no expiry", "Mon, 01 Jan 0001 00:00:00 GMT", null],
  ["a year of two digits is not read", "Tue, 03-Feb-99 04:05:06 GMT", null],
])
  it(`in a cookie's expiry, ${name}`, () => {
    assert.equal(receivedOf(`a=b; Expires=${expires}`).attributes.expiresAtMs, expected && Date.parse(expected));
  });
