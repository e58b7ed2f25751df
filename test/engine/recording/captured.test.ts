// Tests which captured values a thread remembers as credentials, and for how long.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Captured } from "../../../node/engine/recording/captured.ts";

for (const [name, variable, value, isFound] of [
  ["a value under a credential's name is found from six characters", "token", "abc123", true],
  ["a shorter value is not found", "token", "abc12", false],
  ["a common word is not found", "token", "sunshine", false],
  ["a value of 4,096 characters is found", "token", "a".repeat(4096), true],
  ["a longer value is not found", "token", "a".repeat(4097), false],
  ["a variable that the plan sends as a credential is one", "expected", "abc123", true],
  ["a random word is found if the name suggests a credential", "tokenAdmin", "4f9a1c77e2b04d5f", true],
  ["a short word is not found under such a name", "tokenAdmin", "abc123", false],
  ["a random word is not found under an ordinary name", "order", "4f9a1c77e2b04d5f", false],
  ["a token with its issuer's prefix is found under any name", "order", "ghp_4f9a1c77e2b04d5f", true],
])
  it(name, () => {
    const captured = new Captured();
    captured.expect(["expected"]);
    captured.add(variable, value);
    for (const text of [value, `/a/${value}/b`]) assert.deepEqual(captured.foundIn(text), isFound ? [value] : []);
  });

it("values that end alike are told apart", () => {
  const captured = new Captured();
  for (const value of ["first-abc123", "second-abc123"]) captured.add("token", value);
  assert.deepEqual([captured.isEmpty, captured.foundIn("first-abc123 third-abc123")], [false, ["first-abc123"]]);
});

it("between 2,000 and 4,000 of the latest values are kept, and a repeated one counts once", () => {
  const captured = new Captured();
  const capture = (from, to) => {
    for (let i = 2 * from; i <= 2 * to + 1; i++) captured.add("token", `token-${i >> 1}.`);
    return captured.foundIn("token-1. token-2000. token-2001.").join(" ");
  };
  assert.deepEqual([capture(1, 4000), capture(4001, 4001)], ["token-1. token-2000. token-2001.", "token-2001."]);
});
