// Tests that no part of a secret is left, whichever way it is spelt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskOf } from "../../../node/engine/recording/secret-mask.ts";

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
