// Tests reading secrets from a directory that is laid out like a mounted Kubernetes Secret.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { listSecrets, readSecrets } from "../../../node/agent/runs/secrets.ts";
import { temporaryFolder } from "../../support/cli.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
const FILES = { token: "abc\n", windows: "\uFEFFabc\r\n", "key.pem": "a\nb\n", spaces: " a " };
mkdirSync(join(folder, "..2026_01_01"));
mkdirSync(join(folder, "folder"));
symlinkSync("..2026_01_01", join(folder, "..data"));
symlinkSync("..data/removed", join(folder, "removed"));
for (const [name, text] of Object.entries(FILES)) {
  writeFileSync(join(folder, "..data", name), text);
  symlinkSync(join("..data", name), join(folder, name));
}

it("each linked file is a secret, without its last line break", async () => {
  assert.deepEqual(await readSecrets(folder, await listSecrets(folder)), {
    token: "abc",
    windows: "abc",
    "key.pem": "a\nb",
    spaces: " a ",
  });
});

it("a secret that cannot be read is named with the reason", async () => {
  await assert.rejects(readSecrets(null, ["token"]), /"token".*without --secrets-dir/);
  await assert.rejects(readSecrets(folder, ["token", "removed"]), /"removed".*no such file/);
  await assert.rejects(readSecrets(folder, ["folder"]), /not a file/);
  await assert.rejects(readSecrets(join(folder, "folder"), ["../token"]), /not the name of a secret/);
});
