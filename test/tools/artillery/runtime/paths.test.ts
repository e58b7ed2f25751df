// Tests that a processor finds its files by the paths of the machine that published it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fsModule } from "../../../../node/tools/artillery/runtime/files.ts";
import { pathModules } from "../../../../node/tools/artillery/runtime/paths.ts";

for (const [cwd, file, href] of [
  ["/my tests", "/my tests/data/a.txt", "file:///my%20tests/data/a.txt"],
  ["C:\\my tests", "C:\\my tests\\data\\a.txt", "file:///C:/my%20tests/data/a.txt"],
  ["\\\\server\\share", "\\\\server\\share\\data\\a.txt", "file://server/share/data/a.txt"],
])
  it(`finds a file that was published from ${cwd}`, () => {
    const { path, url } = pathModules(cwd);
    const files = { read: (name) => (name === file ? Buffer.from("text") : null), list: () => [file] };
    const fs = fsModule(files, { path, url });
    const names = ["data/a.txt", path.resolve("data", "a.txt"), path.join(file, "../a.txt"), `${cwd}/data/a.txt`];
    for (const name of [...names, new URL(href), url.pathToFileURL("data/a.txt")])
      assert.equal(fs.readFileSync(name, "utf8"), "text");
    assert.deepEqual([fs.readdirSync("data"), path.relative("data", file)], [["a.txt"], "a.txt"]);
  });
