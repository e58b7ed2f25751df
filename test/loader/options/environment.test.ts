// Tests which variables of the user's shell a test is seen to use, and which may travel to the agents.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import {
  allIfLocal,
  includedVariables,
  inTermsOfK6,
  mayBeGuessed,
  usesOf,
  withUnsent,
} from "../../../node/loader/options/environment.ts";
import { LIMITS } from "../../../node/plan/defaults.ts";

const SHELL = ["TOKEN_1", "ANN_SECRET", "AWS_SECRET", "A_B"];

// The last column has the names that the code spells, and then those of `SHELL` that its computed keys can have.
for (const [code, isComputed, expected] of [
  ['__ENV.A + __ENV?.B + __ENV["C"] + ("D" in __ENV)', false, "A B C D"],
  ["const { A, B: b = 1 } = __ENV;", false, "A B"],
  ["const { A, ...rest } = __ENV;", true, "A"],
  ['typeof __ENV === "UNUSED"', false, ""],
  ['get = (name) => __ENV[name]; get("BASE_URL"); get("my-var"); get("word")', true, "BASE_URL my-var"],
  ['__ENV["TOK" + rest]', true, "TOK TOKEN_1"],
  ["__ENV[`A_${rest}`]", true, ""],
  ['user = "ann"; __ENV[`${user}_secret`.toUpperCase()]', true, "ANN_SECRET"],
  ['process.env.A + process["env"].B + $env.C + $processEnvironment.D', false, "A B C D"],
  ["const { env } = process;", true, ""],
  ["process.exit(env)", false, ""],
])
  it(`${code} uses ${expected || "no known variable"}`, () => {
    const { names, patterns, ...uses } = usesOf(inTermsOfK6(code));
    const matched = SHELL.filter((name) => patterns.some((pattern) => pattern.test(name)));
    assert.deepEqual([uses.isComputed, [...names, ...matched].join(" ")], [isComputed, expected]);
  });

for (const [name, value, expected] of [
  ["REGION", "eu", true],
  ["HOME_PAGE", "/", true],
  ["HOME", "/home/ann", false],
  ["MY_POD_NAME", "shop-0", false],
  ["TOKEN", "", false],
  ["DATABASE", "postgres://app:pw@db/shop", false],
])
  it(`${name}=${value} ${expected ? "travels" : "does not travel"} if the code only happens to spell its name`, () => {
    assert.equal(mayBeGuessed(name, value), expected);
  });

it("--include-env takes only the names of variables that are set and are not loadswarm's own", () => {
  const included = (name) =>
    includedVariables({ "include-env": [name] }, { A: "", B: undefined, LOADSWARM_TOKEN: "t" });
  assert.deepEqual(included("A"), ["A"]);
  for (const name of ["B", "C", "LOADSWARM_TOKEN"]) assert.throws(() => included(name), { code: "USAGE" });
  assert.throws(() => included("A=secret"), /--include-env A names no variable/);
});

it("a run on this machine gets as many variables, and as long names, as a plan can hold", () => {
  const longest = "A".repeat(LIMITS.keyLength);
  const shell = { "": "a", [longest]: "b", [`${longest}A`]: "c" };
  assert.deepEqual(allIfLocal(shell, { agents: 1 }, LIMITS.variables - 1), [longest]);
  assert.deepEqual(allIfLocal(shell, { agents: 1 }, LIMITS.variables), []);
});

it("a plan lists the variables that stay behind only if it is run, and if there are some", () => {
  const hasList = (shell, place) => Object.keys(withUnsent({}, shell, place)).length > 0;
  const lists = [hasList({ A: "" }, { agents: 1 }), hasList({ A: "" }, {}), hasList({ HOME: "" }, { agents: 1 })];
  assert.deepEqual(lists, [true, false, false]);
});
