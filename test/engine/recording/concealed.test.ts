// Tests which values are masked in the outputs of a run, and in which spellings.

import assert from "node:assert/strict";
import { test } from "node:test";
import { concealedOf, credentialsIn } from "../../../node/engine/recording/concealed.ts";
import { maskOf } from "../../../node/engine/recording/secret-mask.ts";

const SECRET = "Zq9/made+up=value&7";

test("the setup's values are credentials if they are named like one, or if a bare token is all that it returns", () => {
  const data = {
    token: "Bearer first-token",
    users: [{ name: "somebody-long", apiKey: "second-token" }],
    tokens: ["third-token", "short"],
    auth: "http://127.0.0.1/login",
    productId: "0123456789abcdef",
  };
  assert.deepEqual(credentialsIn(JSON.stringify(data)), ["first-token", "second-token", "third-token"]);
  assert.deepEqual(credentialsIn('"0123456789abcdef"'), ["0123456789abcdef"]);
  assert.deepEqual(credentialsIn('"the shop is open"'), []);
});

test("the credentials of a setup are masked from the time that it has returned, however many there are", () => {
  const inputs = { secrets: { pw: SECRET }, setupData: null };
  const masked = () => maskOf(Object.values(concealedOf(inputs)))(`/carts/499-token-of-a-user?${SECRET}`);
  assert.equal(masked(), "/carts/499-token-of-a-user?***");
  inputs.setupData = JSON.stringify({ tokens: Array.from({ length: 500 }, (_, i) => `${i}-token-of-a-user`) });
  assert.equal(masked(), "/carts/***?***");
});

test("a secret is masked if it is URL-encoded twice, or anywhere within base64", () => {
  const mask = maskOf([SECRET]);
  assert.equal(mask(encodeURIComponent(encodeURIComponent(SECRET))), "***");
  for (const user of ["a", "an", "ann"])
    for (const encoding of ["base64", "base64url"])
      assert.match(mask(Buffer.from(`${user}:${SECRET}`).toString(encoding)), /^\w{2,6}\*\*\*\w?=*$/);
});
