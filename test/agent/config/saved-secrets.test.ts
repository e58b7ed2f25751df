// Tests that keys, tokens and passwords keep their values in every encoding.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { checkConfig } from "../../../node/agent/config/config.ts";
import { checkRemoteWrite, REMOTE_WRITE_DEFAULTS } from "../../../node/agent/config/remote-write-config.ts";
import { readKeyFile } from "../../../node/client/permit.ts";
import "../../../node/tools/table.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { ENCODINGS } from "../../support/encodings.ts";
import { configOf } from "../support.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

test("keys, tokens and passwords have the same values in every encoding", async () => {
  const { privateKey } = generateKeyPairSync("ed25519");
  const authorization = (files: object) =>
    checkRemoteWrite({
      ...REMOTE_WRITE_DEFAULTS,
      user: null,
      passwordFile: null,
      tokenFile: null,
      caFile: null,
      certFile: null,
      keyFile: null,
      url: "http://127.0.0.1:9090/write",
      headers: [],
      ...files,
    }).receiver.authorization();
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    const saved = (text: string) => {
      writeFileSync(join(folder, name), encode(text.replaceAll("\n", "\r\n")));
      return join(folder, name);
    };
    assert.equal(await authorization({ tokenFile: saved("abc\n") }), "Bearer abc", name);
    const basic = `Basic ${Buffer.from("u:pä€").toString("base64")}`;
    assert.equal(await authorization({ user: "u", passwordFile: saved("pä€\n") }), basic, name);
    assert.ok(readKeyFile(saved(privateKey.export({ type: "pkcs8", format: "pem" }))).equals(privateKey), name);
    const key = `/key/swarm/psk/1.0.0/\n/base16/\n${"ab".repeat(32)}`;
    const { swarmKey } = checkConfig(configOf({ swarmKeyFile: saved(`${key}\n`) }));
    assert.equal(Buffer.from(swarmKey).toString().replaceAll("\r", ""), key, name);
  }
});
