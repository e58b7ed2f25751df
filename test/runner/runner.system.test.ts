// Tests the runner on a small tree of test files.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, it } from "node:test";
import { fileURLToPath } from "node:url";
import { CODE_FILES, read } from "../conventions/repository.ts";
import { temporaryFolder } from "../support/cli.ts";
import { VOID_MARK } from "../support/measure.ts";
import { groupOf, hasNightlyParts, kindOf, testFiles } from "./files.ts";
import { needsOf, reachedFrom } from "./needs.ts";

const MAIN = fileURLToPath(new URL("main.ts", import.meta.url));
const LIST = fileURLToPath(new URL("list.ts", import.meta.url));
const TREE = {
  "core/sums.test.ts": `describe("sums", () => { it("adds", () => console.log("noise")); it("later", { skip: "no" }, () => {}); });`,
  "api/bad.test.ts": `describe("row", () => it("breaks", () => { fs.appendFileSync("attempts", "x"); throw new Error("on purpose"); }));`,
  "api/crash.test.ts": `// Process: its own\nconsole.error("last words"); process.exit(3);`,
  "plan/early.test.ts": `it("exits", () => process.exit(0));`,
  "plan/later.test.ts": `it("is never reached", () => {});`,
  "wire/a.test.ts": `throw new Error("while loading");`,
  "wire/b.test.ts": `it("goes on", () => void process.stdout.write("half a line"));`,
  "new/one.system.test.ts": `import { itNightly } from "${new URL("../support/nightly.ts", import.meta.url)}";
    it("is new", () => console.log("${VOID_MARK}it stalled")); itNightly("is long", () => {});`,
  "new/two.nightly.test.ts": `it("is longer", () => {});`,
  "integration/console/page.system.test.ts": `// Kind: real-time\n// Needs: chromium\nit("shows a page", () => {});`,
  "chaos/kill.system.test.ts": `it("kills", () => {});`,
};

const cwd = temporaryFolder();
after(() => rmSync(cwd, { recursive: true }));
writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
for (const [name, body] of Object.entries(TREE)) {
  const file = join(cwd, "test", name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `import fs from "node:fs";\nimport { describe, it } from "node:test";\n${body}`);
}

// `node --test` runs no files if this variable says that it is itself inside a test.
const env = { ...process.env, NODE_TEST_CONTEXT: undefined, INIT_CWD: undefined };
const run = (...args) => spawnSync(process.execPath, [MAIN, ...args], { cwd, env, encoding: "utf8" });

it("runs each quick test once, and ends with the failures and the counts", () => {
  const { status, stdout } = run();
  const end = stdout.slice(stdout.indexOf("These tests failed:"));
  assert.match(end, /- test\/api\/bad\.test\.ts: row > breaks\n {4}on purpose\n {4}at .*bad\.test\.ts:3:/);
  assert.match(end, /- test\/api\/crash\.test\.ts[^]* {4}last words\n/);
  assert.match(end, /- test\/plan: simulated\n/);
  assert.match(end, /- test\/wire\/a\.test\.ts.*\n {4}while loading/);
  assert.match(end, /\n2 passed, 4 failed, 1 skipped\n$/);
  assert.deepEqual([status, readFileSync(join(cwd, "attempts"), "utf8")], [1, "x"]);
});

it("runs the system tests of the named groups, and counts their void measurements", () => {
  const { status, stdout } = run("--system", "test/new", "browser");
  assert.match(stdout, /\n\.\.\n[^]*\n2 passed, 0 failed, 0 skipped\n$/);
  assert.deepEqual([status, stdout.match(/\w+(?=\.system)/g).sort()], [0, ["one", "one", "page"]]);
  assert.match(stdout, /made again: 1\n- test\/new\/one\.system\.test\.ts: it stalled\n/);
});

it("runs the nightly files, and the nightly tests of other files", () => {
  assert.match(run("--nightly", "others").stdout, /\n3 passed, 0 failed, 0 skipped\n$/);
});

const list = (...args) => execFileSync(process.execPath, [LIST, ...args], { encoding: "utf8" }).trim();

it("gives each group of system and nightly tests a job, and only the cluster a special runner", () => {
  for (const suite of ["system", "nightly"]) {
    const listed = ["hosted", "special"].flatMap((runner) => JSON.parse(list(suite, runner)));
    assert.deepEqual(new Set(testFiles(suite).map((file) => groupOf(file, suite))), new Set(listed));
  }
  assert.equal(list("system", "special"), "[]");
  assert.match(list("nightly", "special"), /^\[("cluster[\w-]*",?)+\]$/);
  const helpers = CODE_FILES.filter((file) => file.startsWith("test/") && !file.endsWith(".test.ts"));
  assert.deepEqual(helpers.filter(hasNightlyParts), []);
});

it("knows what each test needs that can be skipped for a missing program, and how to install that", () => {
  const isAboutPrograms = (file) => /process\.env(\.CI\b|\["CI"\])(?!.*hasReleasedCommit|.*cgroup)/.test(read(file));
  const skipping = testFiles().filter((file) => reachedFrom(file).some(isAboutPrograms));
  assert.deepEqual(
    skipping.filter((file) => needsOf([file]).length === 0),
    [],
  );
  const known = read(".ci/install").match(/(?<=^ {2}\[)[\w-]+(?=\]=)/gm);
  assert.deepEqual(["node", ...needsOf(testFiles())].sort(), known.sort());
});

it("needs neither Kubernetes, Kafka nor Chromium for the tests of one tool", () => {
  for (const name of ["k6", "locust", "jmeter", "test/tools/locust", "test/tools/jmeter"])
    assert.doesNotMatch(list("system", "needs", name), /kubernetes|kafka|chromium/, name);
});

it("runs the named files and folders, and prints the skips but nothing about a test that passed", () => {
  const { status, stdout } = run("test/core/", "./test/chaos/kill.system.test.ts");
  assert.match(stdout, /\n- test\/core\/sums\.test\.ts: no \(later\)\n\n2 passed, 0 failed, 1 skipped\n$/);
  assert.doesNotMatch(stdout, /adds|noise/);
  assert.deepEqual([status, run("test/cor").status], [0, 2]);
});

it("refuses an unknown group or kind", () => {
  const { status, stderr } = run("--system", "chaso");
  assert.equal(status, 2);
  assert.match(stderr, /^There is no group "chaso". The groups are: kubernetes, .*, node-only\.\n$/);
  assert.throws(() => kindOf("a.test.ts", "// Kind: first"), /not "first"/);
});
