// Tests how `npm run sim:soak` stores its results and resumes after an interruption.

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

/** Builds a made-up result of the scenario `publish-twice`, with a finding for each of its six guarantees. */
function result(seed: number, isViolated = false): Result {
  const finding = { bound: 0, detail: "", held: true } as const;
  const findings: Finding[] = [
    { ...finding, promise: "never more", unit: "x", worst: 1.0123456, held: !isViolated },
    { ...finding, promise: "no forks", unit: "", worst: 0 },
    { ...finding, promise: "one view", unit: "ms", worst: Number.POSITIVE_INFINITY },
    { ...finding, promise: "answers", unit: "ms", worst: 70 },
    { ...finding, promise: "one run", unit: "", worst: null },
    { ...finding, promise: "seamless", unit: "x", worst: 4.5e-7 },
  ];
  return { scenario: "publish-twice", agents: 3, seed, held: !isViolated, findings, error: null };
}

describe("a soak with a resume file", () => {
  it("runs only the jobs missing from the file, even if the last line is incomplete", () => {
    const file = fresh();
    const wanted = ["--scenario", "calm", "--agents", "1,2", "--resume", file];
    assert.equal(soak(...wanted, "--seeds", "1").code, 0);
    const first = readFileSync(file, "utf8");
    assert.equal(first.split("\n").length, 3);
    truncateSync(file, first.length - 9);
    const { out, err } = soak(...wanted, "--seeds", "2");
    assert.match(err, /^1 results are in .* already; 3 of 4 runs remain\n/);
    assert.match(out, /^\| calm \| 1 \| 2 \| 0 \|/m);
    assert.match(out, /^\| calm \| 2 \| 2 \| 0 \|/m);
    assert.match(soak(...wanted, "--seeds", "2").err, /; 0 of 4 runs remain\n/);
  });

  it("prints the table of a file without running anything, and exits with 1 if a guarantee was violated", () => {
    const { code, out } = soak("--table", fileWith(result(1), result(2, true)));
    assert.equal(code, 1);
    assert.match(out, /^\| publish-twice \| 3 \| 2 \| \*\*1\*\* \| \*\*1\.012\*\* \| never \|/m);
    assert.match(out, /--agents 3 --scenario publish-twice --seed 2`: never more 1\.012/);
  });

  it("prints the worst values over all swarm sizes with --worst", () => {
    const others = [4, 20].map((agents) => ({ ...result(1), agents }));
    const { code, out } = soak("--worst", fileWith(result(1), result(2), ...others));
    assert.equal(code, 0);
    assert.match(out, /^\| scenario \| agents \| runs \|/);
    assert.match(out, /^\| publish-twice \| 3, 4, 20 \| 4 \| 0 \| 1\.012 \|/m);
  });

  it("counts a run once even if it is in several files", () => {
    const { out } = soak("--table", fileWith(result(1), result(2)), "--table", fileWith(result(2), result(3)));
    assert.match(out, /^\| publish-twice \| 3 \| 3 \| 0 \|/m);
  });

  it("accepts --keep as another name for --resume", () => {
    const file = fresh();
    assert.equal(soak("--scenario", "calm", "--agents", "1", "--seeds", "1", "--keep", file).code, 0);
    assert.equal(readResults(file).length, 1);
  });

  const invalid: readonly [string, string[], RegExp][] = [
    ["files without results", ["--table", fileWith()], /There are no results in .*\n {2}Name files/],
    [
      "a missing file next to an existing one",
      ["--table", fileWith(result(1)), "--table", "none"],
      /Cannot read none: /,
    ],
    ["a folder as the file to read", ["--table", "sim"], /Cannot read sim: /],
    ["a folder as the resume file", ["--scenario", "calm", "--resume", "sim"], /Cannot write sim: EISDIR/],
    [
      "a selection with nothing to run",
      ["--scenario", "crash-one", "--agents", "1"],
      /nothing to run: crash-one with 1 agents: needs 3/,
    ],
    ["seeds beyond 32 bits", ["--from", "4294967295", "--seeds", "2"], /the largest possible seed is 4294967295/],
    ["an unknown flag", ["--sed", "1"], /Unknown option '--sed'/],
    ["--table together with --worst", ["--worst", "a", "--table", "b"], /--table and --worst cannot be combined/],
  ];
  for (const [what, argv, expected] of invalid) {
    it(`rejects ${what}`, () => {
      const { code, out, err } = soak(...argv);
      assert.deepEqual([code, out], [104, ""]);
      assert.match(err, expected);
    });
  }

  it("distinguishes a file that cannot grow from a violated guarantee", () => {
    const line = `trap '' XFSZ; ulimit -f 1; exec "$0" sim/soak.ts --jobs 1 --scenario calm --agents 1 --seeds 20 --resume "$1"`;
    const { status, stderr } = spawnSync("sh", ["-c", line, process.execPath, fresh()], { encoding: "utf8" });
    assert.equal(status, 104);
    assert.match(stderr, /Cannot write .*: EFBIG.*\n.* free space/);
  });

  it("reports a resume file that cannot be written", () => {
    const { code, err } = soak("--scenario", "calm", "--resume", join(folder, "nowhere", "x"));
    assert.equal(code, 104);
    assert.match(err, /Cannot write .*ENOENT/);
  });
});

it("the soak table has a column for every guarantee", () => {
  const checked = new Set(SCENARIOS.flatMap((scenario) => guaranteesOf(scenario).map(({ name }) => name)));
  assert.deepEqual([...checked].sort(), [...COLUMNS].sort());
});

it("a violation ranks worse than any passing value, and any value ranks worse than none", () => {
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
      { ...result(3), held: false, findings: [], error: "Virtual time is stuck." },
    ];
    assert.deepEqual(readResults(fileWith(...results)), results);
  });

  const line = readFileSync(fileWith(result(2)), "utf8").trimEnd();
  for (const [what, last, seeds] of [
    ["drops a last line that was truncated in its first key", line.slice(0, 4), [1]],
    ["drops a last line that was truncated in the middle", line.slice(0, 90), [1]],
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
