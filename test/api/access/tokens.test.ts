// Tests the format of the API's token file, and that changes to the file take effect.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { createLog } from "../../../node/agent/log.ts";
import { parseTokens, TokenFile } from "../../../node/api/access/tokens.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { forSeeds } from "../../support/random.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
const log = createLog("silent", "");

function fileOf(content: string | Buffer): string {
  const path = join(folder, "tokens");
  writeFileSync(path, content);
  return path;
}

it("a line is a token, with or without a name and a mark", async () => {
  const file = await TokenFile.open(fileOf("# The team\n\nbare\nci  a#b\t# comment\nviewer c read-only\n"), log);
  const found = await Promise.all(["bare", "a#b", "c", "ci", "read-only", "a", ""].map((token) => file.find(token)));
  assert.deepEqual(
    found.map((token) => token && [token.name, token.isReadOnly]),
    [["line-3", false], ["ci", false], ["viewer", true], null, null, null, null],
  );
});

it("a file from Windows is read", async () => {
  const file = await TokenFile.open(fileOf(Buffer.from("\uFEFFci abc\r\nviewer def read-only\r\n", "utf16le")), log);
  assert.deepEqual([(await file.find("abc"))?.name, (await file.find("def"))?.isReadOnly], ["ci", true]);
});

for (const [text, error] of [
  ["# nothing\n", /there is no token/],
  ["s3cr3t read-only", /line 1 needs a name and a token/],
  ["ci s3cr3t readonly", /line 1 has something other than "read-only"/],
  ["ci s3cr3t\nviewer s3cr3t read-only", /line 2 repeats the token/],
  ["ci: s3cr3t", /line 1 has a name with/],
  ["ci s3cr3té", /not printable ASCII/],
] as const) {
  it(`${JSON.stringify(text)} is refused at the start, without showing the token`, async () => {
    await assert.rejects(TokenFile.open(fileOf(text), log), (thrown: Error) => {
      assert.match(thrown.message, error);
      return !thrown.message.includes("s3cr3t");
    });
  });
}

it("a changed file applies at once, a bad line costs only its token, and a missing file admits nobody", async () => {
  const path = fileOf("a one\nb two\n");
  const file = await TokenFile.open(path, log);
  const names = async () => Promise.all(["one", "two", "six"].map(async (token) => (await file.find(token))?.name));
  fileOf("a six\nb two\n");
  assert.deepEqual(await names(), [undefined, "b", "a"]);
  fileOf("a six\nb two readonly\n");
  assert.deepEqual(await names(), [undefined, undefined, "a"]);
  rmSync(path);
  assert.deepEqual(await names(), [undefined, undefined, undefined]);
  fileOf("a six\nb two readonly\n");
  assert.deepEqual(await names(), [undefined, undefined, "a"]);
});

it("every line with words gives a token or a problem, and one marked read-only never gives a full token", () => {
  forSeeds(500, (random) => {
    const words = Array.from({ length: random.integer(0, 4) }, () =>
      random.pick(["ci", "t0ken", "read-only", "#", "é", "a=b", "\0"]),
    );
    const { tokens, problems } = parseTokens(words.join(random.pick([" ", "\t", "  "])));
    const counted = words.includes("#") ? words.slice(0, words.indexOf("#")) : words;
    assert.equal(tokens.length + problems.length, Math.min(1, counted.length));
    if (counted.at(-1) === "read-only") assert.ok(tokens.every(({ isReadOnly }) => isReadOnly));
  });
});
