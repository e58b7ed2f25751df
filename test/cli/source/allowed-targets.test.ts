// Tests which hosts a local run may load. Only addresses are named, and nothing connects to them.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { allowedTargets } from "../../../node/cli/source/allowed-targets.ts";
import { temporaryFolder } from "../../support/cli.ts";

const PLAN = { targets: ["http://192.0.2.1:80"] };
function terminal(answer, env = { XDG_CONFIG_HOME: temporaryFolder() }) {
  const questions = [];
  const ask = async (question) => {
    questions.push(question);
    return answer;
  };
  return { env, questions, stderr: { write() {} }, ask: answer === null ? undefined : ask };
}

it("gives the exact flag where nobody can be asked, or the answer is no", async () => {
  for (const answer of [null, "", "n", "yesterday"])
    await assert.rejects(allowedTargets(PLAN, [], terminal(answer)), { hint: /add: --allow-target 192\.0\.2\.1$/ });
  const both = { targets: [...PLAN.targets, "http://127.0.0.1:80"] };
  await assert.rejects(allowedTargets(both, [], terminal(null)), { hint: /192\.0\.2\.1,127\.0\.0\.0\/8$/ });
});

it("asks once, and remembers only if told to", async () => {
  const once = terminal("y");
  assert.ok((await allowedTargets(PLAN, [], once)).includes("192.0.2.1"));
  await assert.rejects(allowedTargets(PLAN, [], terminal(null, once.env)));
  const always = terminal("a");
  for (let i = 0; i < 2; i++) assert.ok((await allowedTargets(PLAN, [], always)).includes("192.0.2.1"));
  assert.equal(always.questions.length, 1);
  assert.ok((await allowedTargets({ targets: ["http://127.0.0.1:80"] }, [], always)).includes("127.0.0.0/8"));
});

it("never widens a list that was given, and never asks about loopback", async () => {
  const io = terminal("a");
  await assert.rejects(allowedTargets(PLAN, ["192.0.2.9"], io), { hint: /192\.0\.2\.9,192\.0\.2\.1$/ });
  assert.deepEqual(await allowedTargets({ targets: ["http://localhost:80"] }, [], io), []);
  assert.deepEqual(io.questions, []);
});

it("reads the remembered hosts as Windows saves them, and names a bad line", async () => {
  const io = terminal(null);
  const file = join(io.env.XDG_CONFIG_HOME, "loadswarm/allowed-targets");
  mkdirSync(join(file, ".."));
  writeFileSync(file, Buffer.from("\ufeff# staging\r\n192.0.2.0/24 \r\n", "utf16le"));
  assert.ok((await allowedTargets(PLAN, [], io)).includes("192.0.2.0/24"));
  writeFileSync(file, "\nhttp://shop.test\n");
  await assert.rejects(allowedTargets(PLAN, [], io), /line 2 is a URL/);
});
