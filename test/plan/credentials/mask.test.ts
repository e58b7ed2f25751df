// Tests that no part of a secret is left, whichever way it is spelt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskEchoes, maskOf } from "../../../node/plan/credentials/mask.ts";

test("a secret whose spellings begin alike is masked to its end in each of them", () => {
  for (const secret of ["wJalrXUtnFEMI/K7MDENG+bPxRfiCY", 'correct-horse"battery staple']) {
    const json = (text: string) => JSON.stringify(text).slice(1, -1);
    for (const spelling of [secret, encodeURIComponent(secret), json(secret), json(json(secret))])
      assert.equal(maskOf([secret])(`<${spelling}> <${spelling}>`), "<***> <***>");
  }
});

test("masks what a filter makes of a secret", () => {
  const secret = " Pass?Word>> ";
  for (const text of [
    secret.toUpperCase(),
    secret.toLowerCase(),
    secret.trim(),
    Buffer.from(secret).toString("base64url"),
  ])
    assert.equal(maskOf([secret])(`<${text}>`), "<***>");
  assert.equal(maskOf([btoa("open sesame")])("<open sesame>"), "<***>");
});

test("a secret is masked if it is URL-encoded twice, or anywhere within base64", () => {
  const secret = "Zq9/made+up=value&7";
  const mask = maskOf([secret]);
  assert.equal(mask(encodeURIComponent(encodeURIComponent(secret))), "***");
  for (const user of ["a", "an", "ann"])
    for (const encoding of ["base64", "base64url"])
      assert.match(mask(Buffer.from(`${user}:${secret}`).toString(encoding)), /^\w{2,6}\*\*\*\w?=*$/);
});

for (const [name, secrets, credentials, text, expected] of [
  ["a secret of three characters is masked, also at the start", ["a1!"], [], "a1! and a1!", "*** and ***"],
  ["a secret of four characters is masked, also at the end", ["a1!?"], [], "is a1!?", "is ***"],
  ["an empty secret masks nothing", [""], [], "text", "text"],
  ["twelve characters of a secret's start are masked", ["Zq8xK2mW9vLp4Rt7"], [], "Zq8xK2mW9vLp…", "***…"],
  ["eleven are not", ["Zq8xK2mW9vLp4Rt7"], [], "Zq8xK2mW9vL…", "Zq8xK2mW9vL…"],
  ["the start of a random credential is masked", [], ["Zq8xK2mW9vLp4Rt7"], "Zq8xK2mW9vLp…", "***…"],
  ["secrets that overlap get one mask", ["abcd-1234", "1234-wxyz"], [], "<abcd-1234-wxyz>", "<***>"],
  ["a secret within another leaves nothing of it", ["abcd-1234-wxyz", "1234"], [], "<abcd-1234-wxyz>", "<***>"],
  ["neighbouring secrets get a mask each", ["abcd", "wxyz"], [], "wxyzabcd", "******"],
  [
    "a credential of digits is not masked in a longer number",
    [],
    ["12345678"],
    "912345678 123456789",
    "912345678 123456789",
  ],
  ["another credential is masked beside digits", [], ["hunter2"], "9hunter29", "9***9"],
  ["a secret is masked in HTML", ['a<b>&"c'], [], "a&lt;b&gt;&amp;&quot;c", "***"],
  ["a secret is masked in a form", ["a b!"], [], "a+b%21", "***"],
  ["a secret is masked in JSON that escapes slashes", ["a/b"], [], "a\\/b", "***"],
  [
    "a random part of eight characters counts by itself",
    ["a1b2c3d4!e5f6g7h"],
    [],
    "a1b2c3d4&#33;e5f6g7h",
    "***&#33;e5f6g7h",
  ],
  [
    "a word or a number in a secret does not",
    ["password1!1password"],
    [],
    "password1 1password",
    "password1 1password",
  ],
  ["six bytes are found inside base64", ["secret"], [], btoa("a:secret!"), "YTp***Qh"],
  ["five bytes are not", ["secre"], [], btoa("a:secre!!"), btoa("a:secre!!")],
])
  test(name, () => assert.equal(maskOf(secrets, credentials)(text), expected));

test("the first 100 credentials are masked in every encoding, and the others in that of a URL", () => {
  const mask = maskOf(
    [],
    Array.from({ length: 101 }, (_, i) => `p@ss-${i}-word`),
  );
  assert.equal(mask("P@SS-99-WORD P@SS-100-WORD p%40ss-100-word"), "*** P@SS-100-WORD ***");
});

test("an echo is masked from twelve characters to wherever it is cut", () => {
  assert.equal(maskEchoes("Zq8xK2mW9vLp4R, Zq8xK2mW9vLp, Zq8xK2mW9vL", ["Zq8xK2mW9vLp4Rt7"]), "***, ***, Zq8xK2mW9vL");
});
