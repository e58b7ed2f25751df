// Tests that no part of a secret is left, whichever way it is spelt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskOf } from "../../../node/plan/credentials/mask.ts";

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
