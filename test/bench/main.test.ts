// Checks that no benchmark is left out of the tests that run them, and that a benchmark refuses what it does not read.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { describe, it } from "node:test";
import { BENCHMARKS } from "../../bench/main.ts";
import { count, readOptions, someOf } from "../../bench/options.ts";
import { read, ROOT } from "../conventions/repository.ts";
import { SMALL_RUNS } from "./small-runs.ts";

describe("the table of benchmarks", () => {
  it("has a small run for each benchmark", () => {
    const tested = Object.values(SMALL_RUNS).flatMap((runs) => Object.keys(runs).map((args) => args.split(" ")[0]));
    // `docs` measures nothing, and rewrites the manual. peers.test.ts checks what it writes.
    assert.deepEqual(new Set([...tested, "docs"]), new Set(Object.keys(BENCHMARKS)));
  });

  it("has a test file for each group of small runs", () => {
    const files = globSync("test/bench/*.nightly.test.ts", { cwd: ROOT });
    const groups = files.map((file) => /SMALL_RUNS\.(\w+)/.exec(read(file))?.[1]);
    assert.deepEqual(new Set(groups), new Set(Object.keys(SMALL_RUNS)));
  });
});

describe("a benchmark's options", () => {
  const options = { rounds: count(3), only: someOf(["a", "b"]) };

  it("have their usual values unless they are given", () => {
    assert.deepEqual(readOptions([], options), { rounds: 3, only: ["a", "b"], positionals: [] });
    assert.deepEqual(readOptions(["x", "--rounds=2", "--only", "b"], options, 1), {
      rounds: 2,
      only: ["b"],
      positionals: ["x"],
    });
  });

  it("refuse what would be ignored", () => {
    for (const wrong of ["--seconds=1", "--rounds=0", "--rounds=many", "--only=c", "x"])
      assert.throws(() => readOptions([wrong], options), new RegExp(wrong.split("=")[0]), wrong);
  });
});
