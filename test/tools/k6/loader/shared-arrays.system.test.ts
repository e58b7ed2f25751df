// Tests that the rows of a SharedArray are made once and reach every thread, and how a wrong array fails.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { filesOf } from "../../../../node/loader/files/plan-files.ts";
import { loadScript } from "../../../../node/tools/k6/loader/load-script.ts";
import { BUILTINS } from "../../../../node/tools/k6/runtime/builtins.ts";
import { NO_RESOURCES, scriptOf } from "../../../../node/tools/k6/runtime/load-script.ts";
import { readRows, writeRows } from "../../../../node/tools/k6/runtime/modules/data-rows.ts";
import { outcomeOf, Vu } from "../../../../node/tools/k6/runtime/vu/vu.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";

const HEAD = `import { SharedArray } from "k6/data"; export default function () {}`;

async function publish(source, options = {}, others = {}) {
  const [warnings, lines] = [[], []];
  const context = { env: {}, warn: ({ message }) => warnings.push(message), log: ({ text }) => lines.push(text) };
  return { ...(await loadScript(scriptFile(HEAD + source, others), {}, context, options)), warnings, lines };
}

/** Returns the exports of a VU in a thread of its own. */
async function exportsOf(loaded, inputs = {}, id = 1) {
  const vu = new Vu(scriptOf(loaded.plan, { ...NO_RESOURCES, files: filesOf(loaded), ...inputs }), id, BUILTINS);
  assert.equal((await outcomeOf((listener) => vu.init(listener))).text, undefined);
  return vu.exports;
}

describe("a SharedArray", { concurrency: 2 }, () => {
  it("is built once, and so are the records of csv.parse", async () => {
    const loaded = await publish(
      `import csv from "k6/experimental/csv"; import * as fs from "k6/experimental/fs";
      export let calls = 0;
      export const rows = new SharedArray("rows", () => (calls++, [crypto.randomUUID(), Date.now(), undefined]));
      export const records = await csv.parse(await fs.open("a.csv"), { asObjects: true });
      console.log(JSON.stringify(rows));`,
      {},
      { "a.csv": "name\nann\n" },
    );
    const { rows, records, calls } = await exportsOf(loaded, {
      files: { ...filesOf(loaded), "a.csv": Buffer.from('"'.repeat(9)) },
    });
    assert.deepEqual([JSON.stringify(rows), records, calls], [loaded.lines[0], [{ name: "ann" }], 0]);
    assert.deepEqual(loaded.warnings, []);
  });

  it("has the same random rows in all threads of a run that the agents publish, and others in the next run", async () => {
    const source = `export const rows = new SharedArray("rows", () => Array.from({ length: 2000 }, Math.random));
      new SharedArray("times", () => [Date.now()]);
      const drawn = Math.random();
      new SharedArray("outside", () => [drawn]);
      new SharedArray("fixed", () => [1]);`;
    const loaded = await publish(source, { mustRepeat: true });
    assert.deepEqual(Object.keys(loaded.plan.files), ["(compiled script)"]);
    const warned = loaded.warnings.map((text) => /^each thread builds the SharedArray "(\w+)"/.exec(text)[1]);
    assert.deepEqual(warned, ["rows", "times", "outside"]);
    const [one, two, next] = await Promise.all([1, 1, 2].map((publishedAtMs) => exportsOf(loaded, { publishedAtMs })));
    assert.deepEqual(one.rows, two.rows);
    assert.equal(new Set([...one.rows, ...next.rows]).size, 4000);
  });

  it("travels if VU 1 creates it, and gets a warning in the run if only later VUs do", async () => {
    const loaded = await publish(`console.log("init");
      export const rows = __VU > 0 && new SharedArray("rows", () => [crypto.randomUUID()]);
      if (__VU > 1) new SharedArray("late", () => [Date.now()]);`);
    const lines = [];
    const log = ({ level, text }) => level === "warn" && lines.push(text);
    const [one, two] = [await exportsOf(loaded, { log }), await exportsOf(loaded, { log }, 2)];
    assert.deepEqual([one.rows.length, one.rows, loaded.lines], [1, two.rows, ["init"]]);
    assert.match(lines.join("\n"), /^each thread builds the SharedArray "late".*$/);
  });

  for (const value of [`await secrets.get("key")`, "__ENV.LOADSWARM_ZONE"])
    it(`is built by the agents if it may depend on ${value}`, async () => {
      const loaded = await publish(`import secrets from "k6/secrets"; const value = ${value};
        export const rows = new SharedArray("rows", () => [value]);`);
      assert.match(loaded.warnings.join(), /each thread builds the SharedArray "rows"/);
      assert.deepEqual((await exportsOf(loaded, { secrets: { key: "east" }, zone: "east" })).rows, ["east"]);
    });

  for (const [build, message] of [
    [`() => { throw new Error("no rows"); }`, /no rows/],
    ["() => ({})", /only arrays can be made into SharedArray/],
    [`() => Array(257).fill("x".repeat(2 ** 20))`, /"rows" has 269485063 bytes as JSON, and the limit is 256 MiB/],
  ])
    it(`fails the script before any load with ${build}`, () =>
      assert.rejects(publish(`new SharedArray("rows", ${build});`), { code: "SCRIPT_FAILED", message }));
});

it("a large array reads like a small one, and neither can be changed", () => {
  assert.deepEqual(readRows(writeRows("rows", [])), []);
  for (const size of [1, 2 ** 21]) {
    const given = [{ text: `é\n${"x".repeat(size)}` }, null, [1, ","], "y".repeat(size), 7];
    const rows = readRows(writeRows("rows", given));
    assert.deepEqual([[...rows], rows.slice(1), Object.entries(rows)], [given, given.slice(1), Object.entries(given)]);
    assert.equal(JSON.stringify(rows), JSON.stringify(given));
    assert.deepEqual(
      [Array.isArray(rows), rows.at(-1), rows[5], rows[-1], rows["01"], 5 in rows],
      [true, 7, undefined, undefined, undefined, false],
    );
    for (const change of [() => (rows[0] = 1), () => rows.pop(), () => rows.push(1), () => (rows[0].text = "")])
      assert.throws(change, TypeError);
  }
});
