// `npm run sim:soak`: what is kept of runs that were played, and that it goes on where it was broken off.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, describe, it } from "node:test";
import { codeVersion, Keeper, lineOf, readKept, summed, deciding } from "../../sim/kept.ts";
import type { Finding } from "../../sim/judge.ts";
import { promisesOf } from "../../sim/run.ts";
import { SCENARIOS } from "../../sim/scenarios/all.ts";
import { COLUMNS, keysOf, type Result, soakTable, worseOf } from "../../sim/soak-table.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-soak-"));
after(() => rmSync(folder, { recursive: true }));

let files = 0;
const fresh = (): string => join(folder, `${++files}.jsonl`);

function soak(...argv: string[]): { code: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, ["sim/soak.ts", "--jobs", "1", ...argv], { encoding: "utf8" });
  return { code: status, out: stdout, err: stderr };
}

const lines = (file: string) => readFileSync(file, "utf8").trim().split("\n").map((line) => JSON.parse(line));

/** Of the scenario `publish-twice`: never more, no forks, one view, answers, one run, seamless. */
function result(seed: number, broken = false): Result {
  const finding = { bound: 0, detail: "", held: true } as const;
  const findings: Finding[] = [
    { ...finding, promise: "never more", unit: "x", worst: 1.0123456, held: !broken },
    { ...finding, promise: "no forks", unit: "", worst: 0 },
    { ...finding, promise: "one view", unit: "ms", worst: Number.POSITIVE_INFINITY },
    { ...finding, promise: "answers", unit: "ms", worst: 70 },
    { ...finding, promise: "one run", unit: "", worst: null },
    { ...finding, promise: "seamless", unit: "x", worst: 4.5e-7 },
  ];
  return { scenario: "publish-twice", agents: 3, seed, held: !broken, findings, error: null };
}

describe("a soak that keeps its results", () => {
  it("plays only what is not in the file, also after it was killed while it wrote a line", () => {
    const file = fresh();
    const wanted = ["--scenario", "calm", "--agents", "1,2", "--keep", file];
    assert.equal(soak(...wanted, "--seeds", "1").code, 0);
    const first = readFileSync(file, "utf8");
    assert.equal(first.split("\n").length, 3);
    truncateSync(file, first.length - 9);
    const { out, err } = soak(...wanted, "--seeds", "2");
    assert.match(err, /^1 results are in .* already; 3 of 4 runs are to be played\n/);
    assert.match(out, /^\| calm \| 1 \| 2 \| 0 \|/m);
    assert.match(out, /^\| calm \| 2 \| 2 \| 0 \|/m);
    assert.match(soak(...wanted, "--seeds", "2").err, /; 0 of 4 runs are to be played\n/);
  });

  it("prints the table of a file without playing anything, and exits with 1 if a promise was broken", () => {
    const file = fresh();
    writeFileSync(file, [result(1), result(2, true)].map((one) => `${lineOf("0123456789ab", one)}\n`).join(""));
    const { code, out, err } = soak("--table", file);
    assert.equal(code, 1);
    assert.match(err, /^code 0123456789ab: 2 results/);
    assert.match(out, /^\| publish-twice \| 3 \| 2 \| \*\*1\*\* \| \*\*1\.012\*\* \| never \|/m);
    assert.match(out, /--agents 3 --scenario publish-twice --seed 2`: never more 1\.012/);
  });

  it("prints a table of the worst with any number of agents, too", () => {
    const file = fresh();
    const others = [4, 20].map((agents) => ({ ...result(1), agents }));
    writeFileSync(file, [result(1), result(2), ...others].map((one) => `${lineOf("a", one)}\n`).join(""));
    const { code, out } = soak("--worst", file);
    assert.equal(code, 0);
    assert.match(out, /^\| scenario \| agents \| runs \|/);
    assert.match(out, /^\| publish-twice \| 3, 4, 20 \| 4 \| 0 \| 1\.012 \|/m);
  });

  it("prints what is in files in few lines, of which the table is the same and with which it goes on as well", () => {
    const [file, sum] = [fresh(), fresh()];
    const wanted = ["--scenario", "calm,crash-one", "--agents", "3"];
    const { out } = soak(...wanted, "--keep", file, "--seeds", "2");
    soak(...wanted, "--keep", file, "--from", "4", "--seeds", "1");
    writeFileSync(sum, soak("--sum", file).out);
    assert.deepEqual(lines(sum).map((line) => [line.seed, line.toSeed]), [[1, 2], [4, undefined], [1, 2], [4, undefined]]);
    assert.equal(soak("--table", sum).out, soak("--table", file).out);
    const again = soak(...wanted, "--keep", sum, "--seeds", "4");
    assert.match(again.err, /^6 results are in .* already; 2 of 8 runs are to be played\n/);
    assert.match(again.out, /^\| calm \| 3 \| 4 \| 0 \|/m);
    assert.match(out, /^\| calm \| 3 \| 2 \| 0 \|/m);
    writeFileSync(sum, soak("--sum", sum).out);
    assert.deepEqual(lines(sum).map((line) => [line.seed, line.toSeed]), [[1, 4], [1, 4]]);
  });

  it("counts a run once that is in several files, summed or not", () => {
    const [file, sum] = [fresh(), fresh()];
    const some = [1, 2, 3].map((seed) => result(seed));
    writeFileSync(file, some.map((one) => `${lineOf("a", one)}\n`).join(""));
    writeFileSync(sum, `${summed([...some, result(4)]).map((one) => lineOf("a", one)).join("\n")}\n`);
    for (const files of [[file, sum], [sum, file]]) {
      const { out, err } = soak(...files.flatMap((one) => ["--table", one]));
      assert.match(err, /^code a: 4 results/);
      assert.match(out, /^\| publish-twice \| 3 \| 4 \| 0 \|/m);
    }
  });

  it("keeps over a change of the code what comes out the same when some of it is played again", () => {
    const file = fresh();
    const wanted = ["--scenario", "calm,join-one", "--agents", "1", "--keep", file, "--seeds", "2"];
    soak(...wanted);
    const older = lines(file).map((line) => ({ ...line, code: "0123456789ab" }));
    const others = older.map((line) => (line.scenario === "calm" ? { ...line, worst: line.worst.with(0, "0.9x") } : line));
    writeFileSync(file, others.map((line) => `${JSON.stringify(line)}\n`).join(""));
    const { code, err } = soak("--carry-over", file, "--seeds", "1");
    assert.equal(code, 0);
    assert.match(err, /^2 runs were played again, and 1 came out the same.*\n.* counts for [0-9a-f]{12}, but for: calm$/m);
    assert.match(soak(...wanted).err, /^2 results are in .* already; 2 of 4 runs are to be played\n/);
    assert.match(soak("--carry-over", file).err, /it is of this very code already/);
  });

  it("keeps sums over a change of the code too, by the first run of each", () => {
    const file = fresh();
    const wanted = ["--scenario", "calm,join-one", "--agents", "2", "--keep", file];
    for (const seeds of ["3", "4"]) {
      soak(...wanted, "--seeds", seeds);
      writeFileSync(file, soak("--sum", file).out);
    }
    const [calm, joined] = lines(file).map((line) => ({ ...line, code: "0123456789ab" }));
    assert.notDeepEqual(joined.first, joined.worst, "else the worst of all would do as well");
    writeFileSync(file, [{ ...calm, first: calm.first.with(0, "0.9x") }, joined].map((line) => `${JSON.stringify(line)}\n`).join(""));
    assert.match(soak("--carry-over", file).err, /^2 runs were played again, and 1 came out the same.*\n.*, but for: calm$/m);
    assert.match(soak("--table", file).out, /---\|\n\| join-one \| 2 \| 4 \| 0 \|[^\n]*\n$/);
  });

  const useless: readonly [string, string[], RegExp][] = [
    ["files without results", ["--sum", join(folder, "none")], /there are no results in .*none: .*\n {2}Name files/],
    ["a file that is not there beside one that is", ["--table", "docs/soak.jsonl", "--table", "none"], /no results in none: /],
    ["a folder to read", ["--table", "sim"], /no results in sim: /],
    ["a folder to keep results in", ["--scenario", "calm", "--keep", "sim"], /--keep: EISDIR/],
    ["to play nothing", ["--scenario", "crash-one", "--agents", "1"], /nothing to play: crash-one with 1 agents: needs 3/],
    ["seeds that would play others again", ["--from", "4294967295", "--seeds", "2"], /the last seed there is is 4294967295/],
    ["a flag that there is not", ["--sed", "1"], /Unknown option '--sed'/],
    ["two things at once", ["--sum", "a", "--table", "b"], /--table and --sum do not go together/],
  ];
  for (const [what, argv, expected] of useless) {
    it(`refuses ${what}`, () => {
      const { code, out, err } = soak(...argv);
      assert.deepEqual([code, out], [104, ""]);
      assert.match(err, expected);
    });
  }

  it("tells a file that cannot grow any more from a broken promise", () => {
    const line = `trap '' XFSZ; ulimit -f 1; exec "$0" sim/soak.ts --jobs 1 --scenario calm --agents 1 --seeds 20 --keep "$1"`;
    const { status, stderr } = spawnSync("sh", ["-c", line, process.execPath, fresh()], { encoding: "utf8" });
    assert.equal(status, 104);
    assert.match(stderr, /--keep: EFBIG.*\n.* has room/);
  });

  it("says what to do when the file cannot be written", () => {
    const { code, err } = soak("--scenario", "calm", "--keep", join(folder, "nowhere", "x"));
    assert.equal(code, 104);
    assert.match(err, /--keep: .*ENOENT/);
  });
});

it("the table has a column for each promise there is", () => {
  const promised = new Set(SCENARIOS.flatMap((scenario) => promisesOf(scenario).map(({ promise }) => promise)));
  assert.deepEqual([...promised].sort(), [...COLUMNS].sort());
});

describe("kept results", () => {
  it("of the repository are what the table in docs/reliability.md shows", () => {
    const table = soakTable(readKept(["docs/soak.jsonl"]).results, [], false);
    const isThere = readFileSync("docs/reliability.md", "utf8").includes(`\n\n${table}\n`);
    assert.ok(isThere, "put in what `npm run -s sim:soak -- --worst docs/soak.jsonl` prints");
  });

  it("are read back as they were", () => {
    const file = fresh();
    const keeper = new Keeper(file, "a");
    const failed: Result = { ...result(3), held: false, findings: [], error: "time stands still" };
    for (const one of [result(1), result(2, true), failed]) keeper.add(one);
    const { results } = readKept([file], "a");
    assert.deepEqual(results.map(({ seed, held, error }) => [seed, held, error]), [
      [1, true, null],
      [2, false, null],
      [3, false, "time stands still"],
    ]);
    const values = results[0]!.findings.map(({ promise, worst, unit }) => [promise, worst, unit]);
    assert.deepEqual(values, [
      ["never more", 1.01235, "x"],
      ["no forks", 0, ""],
      ["one view", Number.POSITIVE_INFINITY, "ms"],
      ["answers", 70, "ms"],
      ["one run", null, ""],
      ["seamless", 4.5e-7, "x"],
    ]);
  });

  it("count only for the code that they come from; without one named, for that of the last line", () => {
    const file = fresh();
    new Keeper(file, "a").add(result(1));
    new Keeper(file, "b").add(result(2));
    const seeds = (version?: string) => readKept([file], version).results.map(({ seed }) => seed);
    assert.deepEqual([seeds("a"), seeds("b"), seeds("c"), seeds()], [[1], [2], [], [2]]);
  });

  it("of older code count as well where the file says that newer code follows it, from so many agents on, unless they are played again", () => {
    const [file, sum] = [fresh(), fresh()];
    const sized = (seed: number, agents: number, broken = false): Result => ({ ...result(seed, broken), agents });
    const played = [["a", sized(1, 20)], ["a", sized(2, 40)], ["b", sized(3, 3)], ["b", sized(4, 20, true)], ["c", sized(4, 20)]] as const;
    const follows = (code: string, older: string, fromAgents: number) => JSON.stringify({ code, follows: older, fromAgents, because: "" });
    const text = [follows("c", "b", 20), follows("b", "a", 40), ...played.map(([code, one]) => lineOf(code, one))].join("\n");
    writeFileSync(file, `${text}\n`);
    const counted = (from: string, version?: string) => readKept([from], version).results.map(({ code, seed, held }) => `${code}${seed}${held ? "" : "!"}`);
    assert.deepEqual(counted(file, "c"), ["a2", "c4"]);
    assert.deepEqual(counted(file, "b"), ["a2", "b3", "b4!"]);
    assert.deepEqual(counted(file, "a"), ["a1", "a2"]);
    writeFileSync(sum, soak("--sum", file).out);
    assert.deepEqual(counted(sum).sort(), ["a2", "c4"], "sums tell what played them");
    assert.equal(soak("--sum", file, "--sum", file).out, soak("--sum", file).out, "what two files both say is said once");
  });

  it("are summed by their worst values; those that broke a promise stand alone", () => {
    const better = result(2);
    const findings = better.findings.map((finding) => {
      return finding.promise === "answers" ? { ...finding, worst: 80 } : finding.promise === "one run" ? { ...finding, worst: 2 } : finding;
    });
    const sums = summed([result(5), result(3, true), { ...better, findings }, result(1), { ...result(6), agents: 4 }, { ...result(7), agents: 4, scenario: "stop" }]);
    assert.deepEqual(sums.map(({ agents, seed, toSeed, held }) => [agents, seed, toSeed, held]), [
      [3, 1, 2, true],
      [3, 3, undefined, false],
      [3, 5, undefined, true],
      [4, 6, undefined, true],
      [4, 7, undefined, true],
    ]);
    assert.deepEqual(sums[0]!.findings.map(({ worst }) => worst), [1.0123456, 0, Number.POSITIVE_INFINITY, 80, 2, 4.5e-7]);
    assert.deepEqual(keysOf(sums[0]!), ["publish-twice/3/1", "publish-twice/3/2"]);
  });

  it("broken is worse than any value that is not, and any value than none", () => {
    const one = { promise: "answers", unit: "ms", bound: 0, detail: "" } as const;
    const rising = [{ ...one, held: true, worst: null }, { ...one, held: true, worst: 9 }, { ...one, held: false, worst: 3 }];
    rising.forEach((a, i) => rising.forEach((b, j) => assert.equal(worseOf(a, b), rising[Math.max(i, j)])));
  });

  const torn: readonly [string, string][] = [
    ["half a line", lineOf("a", result(1)).slice(0, 40)],
    ["a scenario that there is not", lineOf("a", result(1)).replace("publish-twice", "publish-thrice")],
    ["a scenario that is another now", lineOf("a", result(1)).replace(/"as":"./, '"as":"x')],
    ["fewer values than promises", lineOf("a", { ...result(1), findings: [] })],
    ["a value that is none", lineOf("a", result(1)).replace("1.01235x", "much")],
    ["something else", "null"],
  ];
  for (const [what, line] of torn) {
    it(`leave out ${what}, and count it`, () => {
      const file = fresh();
      appendFileSync(file, line);
      new Keeper(file, "a").add(result(7));
      const kept = readKept([file], "a");
      assert.deepEqual([kept.results.map(({ seed }) => seed), kept.torn], [[7], 1]);
    });
  }

  it("are told apart by all the code that decides them", () => {
    assert.match(codeVersion(), /^[0-9a-f]{12}$/);
    assert.equal(codeVersion(), codeVersion());
  });

  for (const [name, source, code] of [
    ["a line", "a();\n  // b\nc();\n", "a(); c(); "],
    ["a block", "a();\n  /**\n   * b\n   */\n  c();\n", "a(); c(); "],
    ["but not code behind a comment, nor up to the next one", "/* a */ b();\nc();\n/* d */\n", "/* a */ b(); c(); "],
    ["nor a comment behind code", "a(); // b\n", "a(); // b "],
    ["types", "interface A {\n  a: 1;\n}\nconst b: A = c;\n", " const b = c; "],
  ] as const) {
    it(`are not told apart by comments and types: ${name}`, () => assert.equal(deciding(source), code));
  }
});
