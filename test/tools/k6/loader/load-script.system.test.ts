// Tests the way from a script file to a plan, and what happens to the summary afterwards.

import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { describe, it } from "node:test";
import { filesOf } from "../../../../node/loader/files/plan-files.ts";
import { hooks } from "../../../../node/tools/k6/command/hooks.ts";
import { remoteWriteOf } from "../../../../node/tools/k6/command/remote-write.ts";
import { loadScript } from "../../../../node/tools/k6/loader/load-script.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";

const MAIN = "export default function () {}";
const SYSTEM = { A: "a", B: "b", C: "c", D_1: "d", SECRET: "s", LOADSWARM_TOKEN: "t" };

function ioOf(env = SYSTEM) {
  const io = {
    env,
    text: "",
    warn: ({ message }) => (io.text += `${message}\n`),
    log: ({ level, text }) => (io.text += `${level.toUpperCase()} ${text}\n`),
    stderr: { write: (text) => (io.text += text) },
  };
  return io;
}

describe("loading a script", { concurrency: 3 }, () => {
  it("carries its files and the variables that it names, and gives the same plan from any folder", async () => {
    const source = `import { c } from "./lib/c.ts"; const { B = "" } = __ENV; const SECRET = open("data/x.bin", "b");
      console.log("size", SECRET.byteLength); export default () => [__ENV.A, B, c(), __ENV.LOADSWARM_TOKEN];`;
    const others = { "lib/c.ts": `export const c = (): string => __ENV["C"];`, "data/x.bin": Buffer.alloc(3e6, 7) };
    const io = ioOf();
    const load = (using) => loadScript(scriptFile(source, others), { env: ["A=1=2", "E", "K6_ITERATIONS=3"] }, using);
    const [one, two] = await Promise.all([load(io), load(ioOf({ ...SYSTEM, HOSTNAME: "other" }))]);
    assert.deepEqual(one.plan.script.env, { A: "1=2", B: "b", C: "c", E: "", K6_ITERATIONS: "3" });
    assert.equal(one.plan.scenarios[0].executor.iterations, 3);
    assert.ok(others["data/x.bin"].equals(filesOf(one)["data/x.bin"]));
    assert.equal(io.text, "INFO size 3000000\n");
    assert.equal(one.document, two.document);
  });

  it("warns of computed names, and carries those that its init code reads", async () => {
    const io = ioOf();
    const source = `const all = { ...__ENV }; const a = __ENV["a".toUpperCase()]; const get = (name) => __ENV[name];
      export default () => get("D_1");`;
    assert.deepEqual((await loadScript(scriptFile(source), {}, io)).plan.script.env, { A: "a", D_1: "d" });
    assert.match(io.text, /computes names of __ENV.*-e NAME=VALUE/);
  });

  it("carries a variable whose name the script puts together in capitals, and no other with that ending", async () => {
    const source = 'export default () => ["ann"].map((user) => __ENV[`${user}_secret`.toUpperCase()]);';
    const { plan } = await loadScript(scriptFile(source), {}, ioOf({ ANN_SECRET: "a", CLOUD_SECRET: "c" }));
    assert.deepEqual(plan.script.env, { ANN_SECRET: "a" });
  });

  it("gives every agent the same plan for a script with a random tag", async () => {
    const file = scriptFile(`${MAIN} export const options = { tags: { id: Math.random() } };`);
    const [one, two] = await Promise.all([1, 2].map(() => loadScript(file, {}, ioOf(), { isConfined: true })));
    assert.equal(one.document, two.document);
  });

  it("keeps an agent from publishing a plan that has a value of its own pod", async () => {
    const file = scriptFile("export default () => [__ENV.HOSTNAME, __ENV.A];");
    const io = ioOf({ ...SYSTEM, HOSTNAME: "pod-1" });
    await assert.rejects(loadScript(file, {}, io, { isConfined: true }), /__ENV.HOSTNAME, which differs/);
    const { plan } = await loadScript(file, { env: ["HOSTNAME=all"] }, io, { isConfined: true });
    assert.deepEqual(plan.script.env, { A: "a", HOSTNAME: "all" });
    assert.match(io.text, /takes A from this agent's environment/);
  });

  for (const [what, source, exitCode, text, options] of [
    ["an exception", `${MAIN}\nnull.x;`, 107, /TypeError.*test\.js:2/s],
    ["a missing file", `${MAIN} open("no.csv");`, 107, /no\.csv cannot be opened/],
    ["an endless loop", `${MAIN} for (;;);`, 107, /within 0.3 s/, { initTimeoutMs: 300 }],
    ["an abort", `import exec from "k6/execution"; ${MAIN} exec.test.abort("not today");`, 108, /not today/],
    [
      "an agent's options that depend on the day",
      `${MAIN} export const options = { tags: { day: Math.floor(Date.now() / 864e5) } };`,
      104,
      /options.tags depends on the time/,
      { isConfined: true },
    ],
    ["no default function", "export const options = {};", 104, /default is not an exported function/],
    [
      "a file outside its folder",
      `${MAIN} open(${JSON.stringify(scriptFile(""))});`,
      104,
      /may not open/,
      { isConfined: true },
    ],
  ])
    it(`exits ${exitCode} for ${what}`, async () => {
      const error = await loadScript(scriptFile(source), {}, ioOf(), options).catch((thrown) => thrown);
      assert.match(`${error.message}\n${error.hint}`, text);
      assert.equal(error.exitCode, exitCode);
    });
});

describe("k6's remote write output", () => {
  const OUT = ["experimental-prometheus-rw"];
  const prefixed = (env) => ioOf(Object.fromEntries(Object.entries(env).map(([k, v]) => [`K6_PROMETHEUS_RW_${k}`, v])));

  it("becomes our options, with the password in a private file", () => {
    const url = "http://127.0.0.1:1/write";
    const io = prefixed({ SERVER_URL: url, PUSH_INTERVAL: "2s", PASSWORD: "pw", HEADERS_X: "1", TREND_STATS: "max" });
    const { "remote-write-password-file": file, ...rest } = remoteWriteOf(OUT, io);
    assert.deepEqual(rest, {
      "remote-write-url": url,
      "remote-write-interval": 2000,
      "remote-write-header": ["X=1"],
      "remote-write-trend-stats": "max",
    });
    assert.deepEqual([readFileSync(file, "utf8"), statSync(dirname(file)).mode & 0o77], ["pw", 0]);
    const { "remote-write-names": names } = hooks.agentOptions({ out: OUT, "remote-write-names": "loadswarm" }, io);
    assert.equal(names, "both");
    assert.deepEqual(remoteWriteOf([], io), {});
  });

  it("is not turned on by another output", () => assert.deepEqual(remoteWriteOf(["json=a.json"], ioOf()), {}));
});
