// Packs drawn files into archives, passes them through an agent's store, and unpacks them.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { zstdCompressSync } from "node:zlib";
import { BlobStore } from "../../../node/agent/files/blob-store.ts";
import { ARCHIVE_MARK, archiveOf, unpackArchives } from "../../../node/engine/child/archive.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { until } from "../../support/until.ts";

const NEVER = new AbortController().signal;

function stored(store, bytes, pieceBytes) {
  const file = { sha256: hash("sha256", bytes), sizeBytes: bytes.length };
  const draft = store.draft(file);
  for (let at = 0; at < bytes.length; at += pieceBytes) draft.append(bytes.subarray(at, at + pieceBytes));
  assert.ok(draft.finish());
  return file;
}

it("an archive gives back each file with its mode, and lies on the disk however it arrives", async (t) => {
  const store = new BlobStore(2 ** 24);
  t.after(() => store.close());
  for (let seed = 1; seed <= 12; seed++) {
    const draw = (key, below) => hash("sha256", `${seed} ${key}`, "buffer").readUInt32BE() % below;
    const [from, to] = [temporaryFolder(), temporaryFolder()];
    const files = Array.from({ length: draw("count", 6) }, (_, i) => {
      const sizeBytes = [0, 1, draw(i, 1000), 2 ** 18, draw(i, 2 ** 20)][draw(`kind ${i}`, 5)];
      const [content, mode] = [Buffer.alloc(sizeBytes, `${seed}\n${i}`), draw(`mode ${i}`, 2) ? 0o700 : 0o600];
      writeFileSync(join(from, `${i}`), content, { mode });
      symlinkSync(`${i}`, join(from, `link${i}`));
      return { name: `a.libs/é ${i % 2}/${i}`, path: join(from, `link${i}`), content, mode };
    });
    const archive = await archiveOf(files.map(({ name, path }) => [name, path]));
    const { sha256 } = stored(store, archive, 1 + draw("piece", 40));
    assert.deepEqual(Buffer.from(await store.contentOf(sha256).read(3, 20)), archive.subarray(3, 23));
    await unpackArchives([store.pathOf(sha256, "a")], to, NEVER);
    for (const { name, content, mode } of files) {
      assert.ok(content.equals(readFileSync(join(to, name))), `seed ${seed}`);
      assert.equal(statSync(join(to, name)).mode & 0o700, mode, `seed ${seed}`);
    }
  }
});

it("an archive outlasts its run until its room is needed, and then leaves the disk", async (t) => {
  const store = new BlobStore(4096, undefined, 0);
  t.after(() => store.close());
  const file = stored(store, await archiveOf([]), 100);
  const path = store.pathOf(file.sha256, "a");
  store.claim("run", [file], [file]);
  store.settle([file]);
  store.release("run");
  assert.ok(store.has(file));
  for (const text of ["b", "c"]) await store.add(Buffer.from(text));
  await until("the archive is deleted", () => !existsSync(path));
});

it("a damaged archive, a name outside the folder and too large a content are refused", async () => {
  const folder = temporaryFolder();
  for (const [text, message] of [
    ['[["../a", 0, false]]\n', /invalid name or size/],
    ['[["a", -1, false]]\n', /invalid name or size/],
    ['[["a", 2000000000, false]]\n', /more than 1024 MiB/],
    ['[["a", 5, false]]\nabc', /ends too early/],
    ["[", /ends too early/],
  ]) {
    writeFileSync(join(folder, "archive"), Buffer.concat([ARCHIVE_MARK, zstdCompressSync(text)]));
    await assert.rejects(unpackArchives([join(folder, "archive")], join(folder, "to"), NEVER), message);
  }
});
