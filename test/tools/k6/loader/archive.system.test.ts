// Tests reading and writing k6's archives.

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { packTar } from "modern-tar";
import { LoadswarmError } from "../../../../node/common/errors.ts";
import { filesOf } from "../../../../node/loader/files/plan-files.ts";
import { load } from "../../../../node/loader/load.ts";
import { pack, readArchive, unpack } from "../../../../node/tools/k6/loader/archive.ts";
import { asK6Writes } from "../../../../node/tools/k6/plan/options.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { forSeeds } from "../../../support/random.ts";

const outside = scriptFile("export const x = 1;");
const METADATA = { filename: "file:///home/nobody/my%20tests/s.js", options: { iterations: 3, dns: { ttl: null } } };

/** The entries are in k6's order, and the script has k6's hard link. */
function archiveOf(others = {}, script = "export default function () {}", metadata = METADATA) {
  const entries = { "metadata.json": JSON.stringify(metadata), data: script, ...others };
  return packTar([
    ...Object.entries(entries).flatMap(([name, body]) => {
      if (body === undefined) return [];
      return typeof body === "string"
        ? { header: { name, size: Buffer.byteLength(body) }, body }
        : { header: { name, size: 0, ...body } };
    }),
    { header: { name: "file/home/nobody/my tests/s.js", size: 0, type: "link", linkname: "data" } },
  ]);
}

async function loadArchive(bytes, caller = {}) {
  const file = join(dirname(outside), `${crypto.randomUUID()}.tar`);
  writeFileSync(file, await bytes);
  return load(file, {}, caller);
}

describe("an archive of k6", () => {
  it("gives the same plan each time, with its own modules, files, options and variables", async () => {
    const script = `import { a } from "../lib.js"; import { b } from "https://modules.invalid/b.js";
      const data = open("/home/alice/data.txt") + open(import.meta.resolve("../data.txt"));
      export const options = { iterations: 99 }; console.log(a, b, data, __ENV.A); export default function () {}`;
    const files = {
      "file/home/nobody/lib.js": "export const a = 1;",
      "file/home/nobody/data.txt": "d",
      "https/modules.invalid/b.js": "export const b = 2;",
    };
    const bytes = archiveOf(files, script, { ...METADATA, env: { A: "kept" } });
    const lines = [];
    const one = await loadArchive(bytes, { onLog: ({ text }) => lines.push(text) });
    assert.deepEqual([one.diagnostics, lines], [[], ["1 2 dd kept"]]);
    assert.deepEqual([one.plan.scenarios[0].executor.iterations, one.plan.script.options.dns], [3, undefined]);
    assert.equal(Buffer.from(filesOf(one)["/home/alice/data.txt"]).toString(), "d");
    assert.equal((await loadArchive(bytes)).document, one.document);
  });

  it("reaches no file outside itself", async () => {
    const up = `${"../".repeat(20)}${outside.slice(1)}`;
    const opened = await loadArchive(archiveOf({}, `open(${JSON.stringify(up)}); export default function () {}`));
    assert.match(opened.diagnostics[0].message, /cannot be opened/);
    const imported = await loadArchive(archiveOf({}, `import ${JSON.stringify(up)}; export default function () {}`));
    assert.match(imported.diagnostics[0].message, /which is outside it/);
  });

  it("cannot be uploaded", async () => {
    assert.match((await loadArchive(archiveOf(), { origin: "upload" })).diagnostics[0].message, /cannot be uploaded/);
  });

  for (const [why, ...parts] of [
    [/path file\/..\/..\/x leads out/, { "file/../../x": "x" }],
    [/leads out/, { "file/a\\..\\..\\x": "x" }],
    [/path \/x leads out/, { "/x": "x" }],
    [/is a link/, { "file/x": { type: "symlink", linkname: dirname(outside) } }],
    [/is a link/, { "file/x": { type: "link", linkname: "file/y" } }],
    [/neither below file/, { "other/x": "x" }],
    [/has no data/, { data: undefined }],
    [/is not JSON/, { "metadata.json": "{" }],
    [/path of its script.*leads out/, {}, "", { filename: "file:///a/%2E%2E/%2E%2E/x.js" }],
    [/are not what k6 writes/, {}, "", { ...METADATA, env: { A: 1 } }],
    [/cannot be unpacked/, { "file/a": "x", "file/a/b": "x" }],
  ])
    it(`is refused with ${why}`, async () => assert.rejects(unpack(await archiveOf(...parts), "a.tar"), why));

  it("is refused if it is cut off, and read or refused whichever byte is changed", async () => {
    const whole = await archiveOf({ "file/a": "x".repeat(700) });
    for (let length = 0; length < whole.length; length += 256)
      await assert.rejects(readArchive(whole.subarray(0, length), "a.tar"), LoadswarmError, String(length));
    const changed = [];
    forSeeds(100, (random) => changed.push(whole.with(random.integer(0, whole.length - 1), random.integer(0, 255))));
    for (const bytes of changed)
      await readArchive(bytes, "a.tar").catch((error) => assert.ok(error instanceof LoadswarmError, error));
    await assert.rejects(readArchive(whole.with(1030, 1), "a.tar"), /is damaged/);
  });

  it("is read as it was written, without the user's name, and leaves no file behind", async () => {
    const long = `/home/alice/${"ü%".repeat(70)}/a b.js`;
    const files = new Map([[`${long}.txt`, Buffer.from([0, 255])]]);
    const bytes = await pack({ entry: long, script: Buffer.from("s"), options: { vus: 2 }, env: {}, files }, "2.2.0");
    const { root, entry, options, remove } = await unpack(bytes, "a.tar");
    assert.deepEqual([entry, options], [long.replace("alice", "nobody"), { vus: 2 }]);
    assert.deepEqual([...readFileSync(`${root}${entry}.txt`)], [0, 255]);
    remove();
    assert.ok(!existsSync(root) && !Buffer.from(bytes).includes("alice"));
  });
});

it("the options that an archive stores keep a threshold's window", () => {
  const threshold = { threshold: "rate<0.1", abortOnFail: true, window: "5s" };
  const { thresholds } = asK6Writes({ thresholds: { http_req_failed: [threshold] } });
  assert.deepEqual(thresholds.http_req_failed, [{ ...threshold, delayAbortEval: null }]);
});
