// Packs drawn files into archives, passes them through an agent's store, and unpacks them.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { existsSync, readFileSync, linkSync, statSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { zstdCompressSync } from "node:zlib";
import { packTar } from "modern-tar";
import { BlobStore } from "../../../node/agent/files/blob-store.ts";
import { archiveOf, unpackArchives } from "../../../node/engine/child/archive.ts";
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

it("the same files give the same archive, and both names of a hard link arrive", async () => {
  const [from, to] = [temporaryFolder(), temporaryFolder()];
  writeFileSync(join(from, "a"), "text");
  linkSync(join(from, "a"), join(from, "b"));
  const long = `${"é".repeat(100)}/${"b".repeat(200)}`;
  const files = [
    [long, join(from, "a")],
    ["b", join(from, "b")],
    ["c", Buffer.from("text")],
  ];
  const archive = await archiveOf(files);
  utimesSync(join(from, "a"), 5, 5);
  assert.deepEqual(await archiveOf(files), archive);
  writeFileSync(join(from, "archive"), archive);
  await unpackArchives([join(from, "archive")], to, NEVER);
  for (const [name] of files) assert.equal(readFileSync(join(to, name), "utf8"), "text");
});

it("a file that is missing is named", async () => {
  await assert.rejects(archiveOf([["a", join(temporaryFolder(), "gone")]]), /cannot read .*gone/);
});

const inFormat = (format, content) =>
  Buffer.concat([Buffer.from(`loadswarm archive ${format}\n`), zstdCompressSync(content)]);

it("an archive of a run that 0.10 has started is unpacked", async (t) => {
  const [store, to] = [new BlobStore(4096), temporaryFolder()];
  t.after(() => store.close());
  const { sha256 } = stored(store, inFormat(1, '[["a/b",3,true],["c",2,false]]\nabcde'), 7);
  await unpackArchives([store.pathOf(sha256, "a")], to, NEVER);
  const read = (name) => [readFileSync(join(to, name), "utf8"), statSync(join(to, name)).mode & 0o100];
  assert.deepEqual([...read("a/b"), ...read("c")], ["abc", 0o100, "de", 0]);
});

it("a damaged archive, a name outside the folder and too large a content are refused", async () => {
  const folder = temporaryFolder();
  const tar = (header, body) => packTar([{ header: { name: "a", size: 0, ...header }, body }]);
  const whole = await tar({ size: 2000 }, "x".repeat(2000));
  // The header claims 2,000,000,000 bytes, in digits that keep its checksum.
  const large = Buffer.from(await tar({ size: 0o17 }, "x".repeat(0o17)));
  large.write("17000000000", 124);
  const files = Array.from({ length: 2 }, (_, i) => ({ header: { name: `${i}`, size: 0 } }));
  for (const [format, content, message] of [
    [2, await tar({ name: "../a" }), /invalid name/],
    [2, await tar({ type: "symlink", linkname: "b" }), /kind of file/],
    [2, await tar({ type: "link", linkname: "../archive" }), /outside/],
    [2, large, /more than 1024 MiB/],
    [2, whole.subarray(0, 1500), /truncated/],
    [2, (await packTar(files)).subarray(0, 512), /truncated/],
    [1, '[["../a", 0, false]]\n', /invalid name/],
    [1, '[["a", -1, false]]\n', /invalid name/],
    [1, '[["a", 2000000000, false]]\n', /more than 1024 MiB/],
    [1, '[["a", 5, false]]\nabc', /ends too early/],
    [1, "[", /ends too early/],
  ]) {
    writeFileSync(join(folder, "archive"), inFormat(format, content));
    await assert.rejects(unpackArchives([join(folder, "archive")], join(folder, "to"), NEVER), message);
  }
});
