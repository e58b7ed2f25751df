// Tests the launcher's cache with a small installation, whose parts change as npm, a user or a full disk would change them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { symlinkSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { bundle, ENTRY_POINTS } from "../../node/package/bundle.mjs";
import { ROOT } from "../conventions/repository.ts";

function installation(t) {
  const home = mkdtempSync(join(tmpdir(), "loadswarm-program-"));
  t.after(() => rmSync(home, { recursive: true }));
  const at = (path) => join(home, "node_modules", path);
  const write = (path, text) => {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), text);
  };
  const main = (text) => write("loadswarm/node/main.ts", `import word from "word";\n${text}`);
  for (const part of ["node/package", "node/common/cache.mjs", "node/common/system-call.mjs"])
    cpSync(join(ROOT, part), at(`loadswarm/${part}`), { recursive: true });
  for (const name of ["esbuild", "@jridgewell"]) symlinkSync(join(ROOT, "node_modules", name), at(name));
  for (const file of ENTRY_POINTS) write(`loadswarm/${file}`, "");
  write("loadswarm/package.json", '{"type":"module"}');
  write("word/index.js", 'module.exports = "ours";');
  main("process.stdout.write(word);");
  mkdirSync(join(home, "tmp"));
  const env = { XDG_CACHE_HOME: join(home, "cache"), TMPDIR: join(home, "tmp") };
  const launch = () =>
    spawnSync(process.execPath, [at("loadswarm/node/package/launcher.mjs")], { env, encoding: "utf8" });
  const start = () => {
    const { stdout, stderr } = launch();
    return stdout + stderr;
  };
  const bundles = (folder = "cache") => globSync(join(home, folder, "*/bundles/*/*/main.mjs")).toSorted();
  return { home, at, write, main, launch, start, bundles };
}

it("bundles once, and again after a dependency has moved or a source has changed", (t) => {
  const { at, write, main, start, bundles } = installation(t);
  assert.deepEqual([start(), start(), bundles().length], ["ours", "ours", 1]);
  mkdirSync(at("loadswarm/node_modules"));
  renameSync(at("word"), at("loadswarm/node_modules/word"));
  write("word/index.js", 'module.exports = "theirs";');
  assert.equal(start(), "ours");
  const [oldest, recent] = bundles();
  utimesSync(dirname(oldest), 0, 0);
  main("process.stdout.write(`new ${word}`);");
  assert.equal(start(), "new ours");
  // A running agent may still need the recent one.
  assert.deepEqual([bundles().length, bundles()[0]], [2, recent]);
});

it("bundles again if a file of the cache is cut short, overwritten or missing", (t) => {
  const { start, bundles } = installation(t);
  start();
  for (const damage of [
    (file) => truncateSync(file, 100),
    (file) => writeFileSync(file, Buffer.alloc(readFileSync(file).length)),
    (file) => rmSync(join(dirname(file), "engine-threads-thread.mjs")),
    (file) => writeFileSync(join(dirname(file), "files.json"), "[]"),
  ]) {
    const before = bundles();
    damage(before.at(-1));
    assert.deepEqual([start(), bundles().length], ["ours", before.length + 1]);
  }
});

// A file is in the way, because root could write to a folder whatever its mode.
for (const blocked of ["cache", "cache/loadswarm/bundles"])
  it(`uses the temporary folder if ${blocked} cannot be written`, (t) => {
    const { home, start, bundles } = installation(t);
    mkdirSync(dirname(join(home, blocked)), { recursive: true });
    writeFileSync(join(home, blocked), "");
    assert.deepEqual([start(), start(), bundles("tmp").length], ["ours", "ours", 1]);
  });

it("names the source file and its line in a stack trace", (t) => {
  const { write, main, start } = installation(t);
  write(
    "loadswarm/node/fail.ts",
    "// A comment.\ntype Unused = 1;\nexport function fail(): never {\n  throw new Error();\n}",
  );
  main('\nawait import("./fail.ts").then((module) => module.fail()).catch((error) => console.log(error.stack));');
  assert.match(start(), /at .*fail.* \(file:.*\/loadswarm\/node\/fail\.ts:4\)\n.*\/loadswarm\/node\/main\.ts:3\b/);
});

it("loads a package whose file ends in .mjs", (t) => {
  const { write, main, start } = installation(t);
  write("modern/package.json", '{"exports":{"import":"./index.mjs"}}');
  write("modern/index.mjs", 'export const name = "modern";');
  main('import { name } from "modern";\nprocess.stdout.write(name);');
  assert.equal(start(), "modern");
});

it("fails if the program waits for something that can never happen", (t) => {
  const { main, launch } = installation(t);
  main("await new Promise(() => {});");
  assert.equal(launch().status, 1);
});

it("says which package is missing", (t) => {
  const { at, start } = installation(t);
  rmSync(at("word"), { recursive: true });
  assert.match(start(), /^loadswarm: .*the package word is missing.*install loadswarm again\n$/);
});

it("bundles the real program without leaving a require() that only the sources could answer", async (t) => {
  const { home } = installation(t);
  const bundles = (await bundle(join(home, "real"))).filter((file) => /\/real\/.*\.code\.mjs$/.test(file));
  assert.equal(bundles.length, ENTRY_POINTS.length);
  for (const file of bundles)
    assert.deepEqual(
      readFileSync(file, "utf8").match(/(?<!function )\b__require\(.*|\brequire\d*\("[^"]+\.ts"\)/g),
      null,
      file,
    );
});
