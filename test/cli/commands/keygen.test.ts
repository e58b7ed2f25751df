// Tests that key files are readable only by their owner and are never overwritten.

import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";

const folder = temporaryFolder();

test("keygen writes a key only its owner can read, and never overwrites one", async () => {
  const key = join(folder, "swarm.key");
  assert.equal((await runCli(["keygen", "--out", key])).code, 0);
  assert.match(readFileSync(key, "utf8"), /^\/key\/swarm\/psk\/1\.0\.0\/\n\/base16\/\n[0-9a-f]{64}\n$/);
  assert.equal(statSync(key).mode & 0o777, 0o600);
  const before = readFileSync(key, "utf8");
  const again = await runCli(["keygen", "--out", key]);
  assert.equal(again.code, 104);
  assert.match(again.err, /swarm\.key already exists and will not be overwritten/);
  assert.equal(readFileSync(key, "utf8"), before);
  assert.equal((await runCli(["keygen", "--out", join(folder, "no", "key")])).code, 1);
  assert.equal(existsSync(join(folder, "no")), false);
  const printed = await runCli(["keygen"]);
  assert.notEqual(printed.out, before);
});
