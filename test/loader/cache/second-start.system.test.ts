// Checks the cache of compiled tests with whole commands. A command without esbuild works only if it compiles nothing.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, cpSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { loadswarmWith, temporaryFolder } from "../../support/cli.ts";

const ROOT = join(import.meta.dirname, "../../..");
const WITHOUT_ESBUILD = { ESBUILD_BINARY_PATH: "/bin/false" };

const FILES = {
  "script.js": `import { randomItem } from "https://jslib.k6.io/k6-utils/1.4.0/index.js";
    console.log(__ENV.WORD, open("data.txt"), __ENV[randomItem(["A" + "B"])]);
    export default () => {};`,
  "data.txt": "first-data",
  "test.yml": `config: { target: "http://127.0.0.1:1", processor: ./hooks.js, phases: [{ duration: 1, arrivalRate: 1 }] }
scenarios: [{ flow: [{ function: save }] }]`,
  "hooks.js": 'exports.save = async () => require("node:fs").writeFileSync("a", "");',
};

function project(t) {
  const home = temporaryFolder();
  t.after(() => rmSync(home, { recursive: true }));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(home, name), text);
  const env = { LOADSWARM_COMPILED_TESTS: "", XDG_CACHE_HOME: join(home, "cache") };
  const validate = (more, file, ...args) => loadswarmWith({ ...env, ...more }, "validate", join(home, file), ...args);
  return { home, env, validate, entries: () => globSync(join(home, "cache/loadswarm/tests/*")) };
}

for (const [file, warning] of [
  ["script.js", /computes names of __ENV/],
  ["test.yml", /calls writeFileSync/],
])
  it(`compiles nothing at the second start of ${file}, and warns as at the first`, async (t) => {
    const { validate, entries } = project(t);
    assert.notEqual((await validate(WITHOUT_ESBUILD, file)).code, 0);
    const [first, beside] = await Promise.all([validate({}, file), validate({}, file)]);
    assert.deepEqual([first.code, beside.code, entries().length], [0, 0, 1], first.stderr);
    assert.match(first.stdout + first.stderr, warning);
    assert.deepEqual(await validate(WITHOUT_ESBUILD, file), first);
  });

it("keeps nothing if the cache is turned off, and knows the variable for that", async (t) => {
  const { validate, entries } = project(t);
  const { code, stderr } = await validate({ LOADSWARM_COMPILED_TESTS: "off" }, "test.yml");
  assert.deepEqual([code, entries()], [0, []]);
  assert.doesNotMatch(stderr, /is ignored/);
});

it("gives a kept script the current variables and data, and stores neither", async (t) => {
  const { home, validate, entries } = project(t);
  await validate({}, "script.js", "-e", "WORD=first-word");
  const entry = readFileSync(entries()[0], "latin1");
  writeFileSync(join(home, "data.txt"), "second-data");
  const { stdout, stderr } = await validate(WITHOUT_ESBUILD, "script.js", "-e", "WORD=second-word");
  assert.match(stdout + stderr, /second-word second-data/);
  assert.doesNotMatch(entry, /first-word|first-data/);
});

it("compiles again after a change to the sources of a checkout", (t) => {
  const { home, env, entries } = project(t);
  const checkout = join(home, "checkout");
  for (const part of ["node", "package.json"]) cpSync(join(ROOT, part), join(checkout, part), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(checkout, "node_modules"));
  const compile = `await (await import("./node/tools/k6/loader/compile/compile.ts")).compileScript("../script.js")`;
  const entriesAfterStart = () => {
    const { status, stderr } = spawnSync(process.execPath, ["-e", compile], { cwd: checkout, env, encoding: "utf8" });
    assert.equal(status, 0, stderr);
    return entries().length;
  };
  assert.deepEqual([entriesAfterStart(), entriesAfterStart()], [1, 1]);
  appendFileSync(join(checkout, "node/tools/k6/loader/compile/transform.ts"), "\n");
  assert.equal(entriesAfterStart(), 2);
});
