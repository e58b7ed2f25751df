// Tests that a thread masks the credentials that it learns during a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TableWriter } from "../../../node/engine/data/packed-table.ts";
import { Credentials } from "../../../node/engine/recording/credentials.ts";
import { maskJson, withMarkedSecrets, withoutSecrets } from "../../../node/engine/recording/setup-marks.ts";
import { plan } from "../../core/support.ts";

test("the credentials of a setup are masked from the time that it has returned, and after its renewal", () => {
  const inputs = { secrets: { pw: "pw" }, setupData: null };
  const masked = () => Credentials.of(inputs).mask("/carts/499-token-of-a-user?pw");
  assert.equal(masked(), "/carts/499-token-of-a-user?***");
  inputs.setupData = JSON.stringify({ tokens: Array.from({ length: 500 }, (_, i) => `${i}-token-of-a-user`) });
  assert.equal(masked(), "/carts/***?***");
  inputs.setupData = '{"token":"a-later-token"}';
  assert.equal(masked(), "/carts/***?***");
});

test("a secret in a setup's result is masked under any key, also as a number", () => {
  const data = { note: "open-sesame", count: 4711, other: 47110 };
  const setupData = withMarkedSecrets(JSON.stringify(data), ["open-sesame", "04711"], null);
  assert.deepEqual(JSON.parse(setupData), data);
  assert.deepEqual(JSON.parse(withoutSecrets(setupData)), { note: "***", count: "***", other: 47110 });
  assert.equal(Credentials.of({ secrets: {}, setupData }).mask("open-sesame 4711"), "*** ***");
});

test("masked JSON stays valid", () => {
  const { mask } = new Credentials().add("variables", { PIN: "12345678" });
  assert.equal(
    maskJson('{"a": 12345678, "b": 0.12345678, "c": "x12345678"}', mask),
    '{"a": "***", "b": 0.12345678, "c": "x***"}',
  );
});

test("the latest captured credentials are masked, in any encoding if the request has them", () => {
  const credentials = new Credentials();
  for (let i = 0; i < 20_000; i++) credentials.captured.add("token", `t0ken/number-${i}`);
  credentials.captured.add("order", "order-12345");
  assert.equal(credentials.mask("t0ken%2Fnumber-19000 order-12345"), "*** order-12345");
  const request = { path: "/", headers: ["x-note", "t0ken/number-19999"], body: null };
  assert.equal(credentials.mask(btoa("t0ken/number-19999"), request), "***");
});

test("a captured token is masked under a name such as tokenAdmin, or by its issuer's prefix", () => {
  const credentials = new Credentials();
  const captures = { tokenAdmin: "4f9a1c77e2b04d5f", repository: "ghp_7c2e9b11d4a86e30", order: "91d4b7a20c6e83f5" };
  for (const [variable, value] of Object.entries(captures)) credentials.captured.add(variable, value);
  assert.equal(credentials.mask(Object.values(captures).join("/")), "***/***/91d4b7a20c6e83f5");
});

test("a token with its issuer's prefix is masked after Bearer, under any name", () => {
  const credentials = new Credentials().add("variables", { GITHUB: "Bearer ghp_7c2e9b11d4a86e30" });
  assert.equal(credentials.mask("/ghp_7c2e9b11d4a86e30"), "/***");
});

test("the credentials of a plan and of its files are masked, and a large table does not crowd out a small file", () => {
  const table = `password\n${Array.from({ length: 100 }, (_, i) => `row-${i}-word`).join("\n")}`;
  const files = { "users.csv": Buffer.from(table), ".env": Buffer.from("TOKEN=of-the-file-1") };
  const { mask } = new Credentials({ secrets: {}, files }, plan(1, 1, { env: { TOKEN: "of-the-plan-1" } }));
  assert.equal(mask(`of-the-plan-1 row-99-word ${btoa("of-the-file-1")}`), "*** *** ***");
});

test("a tag is masked unless the plan has done that", () => {
  const tags = [false, true].map((isReserved) => ({ name: "name", value: "/pw?token=a", isReserved }));
  const masked = new Credentials({ secrets: { key: "pw" } }).maskTags(tags);
  assert.deepEqual(
    masked.map(({ value }) => value),
    ["/***?token=***", "/pw?token=a"],
  );
});

test("a secret that a thread fetches is masked beside those that it had", () => {
  const credentials = new Credentials({ secrets: { key: "first" } });
  credentials.addSecret("second");
  assert.equal(credentials.mask("first second"), "*** ***");
});

test("the credentials of a packed table are masked, and its other cells are not", () => {
  const table = new TableWriter();
  for (const row of [
    ["ann-1234", "first-1"],
    ["bob-1234", "second-2"],
  ]) {
    for (const cell of row) table.addText(cell);
    table.endRow();
  }
  const data = {
    users: { fields: ["user", "password"], file: "packed" },
    absent: { fields: ["token"], file: "other" },
  };
  const { mask } = new Credentials({ secrets: {}, files: { packed: table.finish().buffer } }, plan(1, 1, { data }));
  assert.equal(mask("bob-1234 first-1 second-2"), "bob-1234 *** ***");
});
