// Runs scripts with generated values under real k6 and under loadswarm, and compares what the target receives.
// Needs: k6

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { after, describe, it } from "node:test";
import { promisify } from "node:util";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { loadswarmWith } from "../../../support/cli.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { startTarget } from "./target.ts";
import { scriptWithValues } from "./values.ts";

const k6Missing =
  spawnSync("k6", ["version"]).status !== 0 && "k6 is not on PATH (.ci/install gets it from conda-forge)";
const target = await startTarget();
after(() => target.close());

const k6 = (env, ...args) =>
  promisify(execFile)("k6", [...args, "--address="], { env }).then(
    (result) => ({ ...result, code: 0 }),
    (error) => error,
  );
const ours = (env, ...args) => loadswarmWith(env, "k6", ...args);

async function resultOf(program, file, env) {
  const { flags, received } = target.newRun();
  const out = `${file}.${program.name}`;
  const { code, stderr } = await program(env, "run", "--no-usage-report", "-q", ...flags, "-e", `OUT=${out}`, file);
  // k6 has no exit code of its own for a result that it refuses.
  return { stderr, seen: { passes: code === 0, ...received, file: existsSync(out) && readFileSync(out, "hex") } };
}

describe("generated values arrive as they do under k6", { skip: !process.env.CI && k6Missing }, () => {
  for (const seed of seedsOf("1,3,4", "1-80"))
    it(`seed ${seed}`, async () => {
      const file = scriptFile(scriptWithValues(seed));
      const env = { PATH: process.env.PATH, TZ: seed % 3 === 0 ? "America/St_Johns" : "UTC" };
      const [expected, actual] = await Promise.all([k6, ours].map((program) => resultOf(program, file, env)));
      assert.equal(expected.seen.iteration.length, seed % 4 === 0 ? 0 : 1, expected.stderr);
      assert.equal(actual.seen.passes, expected.seen.passes, actual.stderr);
      assert.deepEqual(actual.seen, expected.seen);
    });
});
