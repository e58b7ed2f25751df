// Tests reading secrets from a directory that is laid out like a mounted Kubernetes Secret.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { SecretsDirectory } from "../../../node/agent/runs/secrets.ts";
import { temporaryFolder } from "../../support/cli.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
const FILES = { token: "abc\n", windows: "\uFEFFabc\r\n \r\n", "key.pem": "a\nb\n", spaces: " a ", "swarm.key": "k" };
mkdirSync(join(folder, "..2026_01_01"));
mkdirSync(join(folder, "folder"));
symlinkSync("..2026_01_01", join(folder, "..data"));
symlinkSync("..data/removed", join(folder, "removed"));
for (const [name, text] of Object.entries(FILES)) {
  writeFileSync(join(folder, "..data", name), text);
  symlinkSync(join("..data", name), join(folder, name));
}
const secrets = new SecretsDirectory(folder, [join(folder, "..data/swarm.key")]);

it("each linked file is a secret, without the line breaks at its end", async () => {
  assert.deepEqual(await secrets.read(await secrets.list()), {
    token: "abc",
    windows: "abc",
    "key.pem": "a\nb",
    spaces: " a ",
  });
});

it("a secret that cannot be read is named with the reason", async () => {
  await assert.rejects(new SecretsDirectory(null, []).read(["token"]), /"token".*without --secrets-dir/);
  await assert.rejects(secrets.read(["token", "removed"]), /"removed".*no such file/);
  await assert.rejects(secrets.read(["swarm.key"]), /the agent's own credentials/);
  await assert.rejects(secrets.read(["folder"]), /not a file/);
  await assert.rejects(new SecretsDirectory(join(folder, "folder"), []).read(["../token"]), /not the name of a secret/);
});
