// `npm run sim:soak`: what is kept of runs that were played, and that it goes on where it was broken off.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, describe, it } from "node:test";
import type { Finding } from "../../sim/checks/invariants.ts";
import { appendResult, readResults, resumeFrom } from "../../sim/resume-file.ts";
import { guaranteesOf } from "../../sim/run.ts";
import { SCENARIOS } from "../../sim/scenarios/all.ts";
import { COLUMNS, type Result, worseOf } from "../../sim/soak-table.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-soak-"));
after(() => rmSync(folder, { recursive: true }));

let files = 0;
const fresh = (): string => join(folder, `${++files}.jsonl`);

function soak(...argv: string[]): { code: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, ["sim/soak.ts", "--jobs", "1", ...argv], {
    encoding: "utf8",
  });
  return { code: status, out: stdout, err: stderr };
}

function fileWith(...results: Result[]): string {
  const file = fresh();
  writeFileSync(file, "");
  for (const one of results) appendResult(file, one);
  return file;
}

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
    const wanted = ["--scenario", "calm", "--agents", "1,2", "--resume", file];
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
    const { code, out } = soak("--table", fileWith(result(1), result(2, true)));
    assert.equal(code, 1);
    assert.match(out, /^\| publish-twice \| 3 \| 2 \| \*\*1\*\* \| \*\*1\.012\*\* \| never \|/m);
    assert.match(out, /--agents 3 --scenario publish-twice --seed 2`: never more 1\.012/);
  });

  it("prints a table of the worst with any number of agents, too", () => {
    const others = [4, 20].map((agents) => ({ ...result(1), agents }));
    const { code, out } = soak("--worst", fileWith(result(1), result(2), ...others));
    assert.equal(code, 0);
    assert.match(out, /^\| scenario \| agents \| runs \|/);
    assert.match(out, /^\| publish-twice \| 3, 4, 20 \| 4 \| 0 \| 1\.012 \|/m);
  });

  it("counts a run once that is in several files", () => {
    const { out } = soak("--table", fileWith(result(1), result(2)), "--table", fileWith(result(2), result(3)));
    assert.match(out, /^\| publish-twice \| 3 \| 3 \| 0 \|/m);
  });

  it("accepts --keep as another name for --resume", () => {
    const file = fresh();
    assert.equal(soak("--scenario", "calm", "--agents", "1", "--seeds", "1", "--keep", file).code, 0);
    assert.equal(readResults(file).length, 1);
  });

  const useless: readonly [string, string[], RegExp][] = [
    ["files without results", ["--table", fileWith()], /There are no results in .*\n {2}Name files/],
    [
      "a file that is not there beside one that is",
      ["--table", fileWith(result(1)), "--table", "none"],
      /Cannot read none: /,
    ],
    ["a folder to read", ["--table", "sim"], /Cannot read sim: /],
    ["a folder to keep results in", ["--scenario", "calm", "--resume", "sim"], /Cannot write sim: EISDIR/],
    [
      "to play nothing",
      ["--scenario", "crash-one", "--agents", "1"],
      /nothing to play: crash-one with 1 agents: needs 3/,
    ],
    [
      "seeds that would play others again",
      ["--from", "4294967295", "--seeds", "2"],
      /the last seed there is is 4294967295/,
    ],
    ["a flag that there is not", ["--sed", "1"], /Unknown option '--sed'/],
    ["two things at once", ["--worst", "a", "--table", "b"], /--table and --worst do not go together/],
  ];
  for (const [what, argv, expected] of useless) {
    it(`refuses ${what}`, () => {
      const { code, out, err } = soak(...argv);
      assert.deepEqual([code, out], [104, ""]);
      assert.match(err, expected);
    });
  }

  it("tells a file that cannot grow any more from a broken promise", () => {
    const line = `trap '' XFSZ; ulimit -f 1; exec "$0" sim/soak.ts --jobs 1 --scenario calm --agents 1 --seeds 20 --resume "$1"`;
    const { status, stderr } = spawnSync("sh", ["-c", line, process.execPath, fresh()], { encoding: "utf8" });
    assert.equal(status, 104);
    assert.match(stderr, /Cannot write .*: EFBIG.*\n.* free space/);
  });

  it("says what to do when the file cannot be written", () => {
    const { code, err } = soak("--scenario", "calm", "--resume", join(folder, "nowhere", "x"));
    assert.equal(code, 104);
    assert.match(err, /Cannot write .*ENOENT/);
  });
});

it("the table has a column for each promise there is", () => {
  const promised = new Set(SCENARIOS.flatMap((scenario) => guaranteesOf(scenario).map(({ promise }) => promise)));
  assert.deepEqual([...promised].sort(), [...COLUMNS].sort());
});

it("broken is worse than any value that is not, and any value than none", () => {
  const one = { promise: "answers", unit: "ms", bound: 0, detail: "" } as const;
  const rising = [
    { ...one, held: true, worst: null },
    { ...one, held: true, worst: 9 },
    { ...one, held: false, worst: 3 },
  ];
  rising.forEach((a, i) => rising.forEach((b, j) => assert.equal(worseOf(a, b), rising[Math.max(i, j)])));
});

describe("the resume file", () => {
  it("returns results exactly as they were written", () => {
    const results = [
      result(1),
      result(2, true),
      { ...result(3), held: false, findings: [], error: "Time stands still." },
    ];
    assert.deepEqual(readResults(fileWith(...results)), results);
  });

  const line = readFileSync(fileWith(result(2)), "utf8").trimEnd();
  for (const [what, last, seeds] of [
    ["drops a last line that was cut in its first key", line.slice(0, 4), [1]],
    ["drops a last line that was cut in the middle", line.slice(0, 90), [1]],
    ["keeps a last line that only lacks its newline", line, [1, 2]],
  ] as const) {
    it(`${what}, and can be appended to afterwards`, () => {
      const file = fileWith(result(1));
      appendFileSync(file, last);
      assert.deepEqual(
        readResults(file).map(({ seed }) => seed),
        seeds,
      );
      assert.deepEqual(
        resumeFrom(file).map(({ seed }) => seed),
        seeds,
      );
      appendResult(file, result(7));
      assert.deepEqual(
        readResults(file).map(({ seed }) => seed),
        [...seeds, 7],
      );
    });
  }

  for (const [what, damaged] of [
    ["half a line before the last one", `${line.slice(0, 40)}\n${line}\n`],
    ["a missing field", `${line.replace('"seed":2,', "")}\n`],
    ["a value that is not a number", `${line.replace("1.0123456", '"much"')}\n`],
    ["JSON that is not a result", "null\n"],
    ["unrelated text without a final newline", "some notes"],
  ] as const) {
    it(`reports ${what} with its line number and leaves the file unchanged`, () => {
      const file = fileWith(result(1));
      appendFileSync(file, damaged);
      const before = readFileSync(file, "utf8");
      assert.throws(() => resumeFrom(file), /Line 2 of .* is not a valid soak result/);
      assert.equal(readFileSync(file, "utf8"), before);
    });
  }
});
