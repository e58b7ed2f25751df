// Runs scripts with generated values under real k6 and under loadswarm, and compares what the target receives.
// Needs: k6

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { after, describe, it } from "node:test";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { loadswarmWith } from "../../../support/cli.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { digestOf, Recorded, runK6 } from "../../../support/real-k6.ts";
import { startTarget } from "./target.ts";
import { scriptWithValues } from "./values.ts";

const recorded = new Recorded(import.meta.filename);
const target = await startTarget();
after(() => target.close());

const k6 = (env, ...args) =>
  runK6(args, { env }).then(
    (result) => ({ ...result, code: 0 }),
    (error) => error,
  );
const ours = (env, ...args) => loadswarmWith(env, "k6", "run", "-q", ...args);

async function resultOf(program, file, env) {
  const { flags, received } = target.newRun();
  const out = `${file}.${program.name}`;
  const { code, stderr } = await program(env, ...flags, "-e", `OUT=${out}`, file);
  // k6 has no exit code of its own for a result that it refuses.
  return { stderr, seen: { passes: code === 0, ...received, file: existsSync(out) && readFileSync(out, "hex") } };
}

describe("generated values arrive as they do under k6", () => {
  for (const seed of seedsOf("1,3,4", "1-80"))
    it(`seed ${seed}`, { skip: recorded.skipOf(seed) }, async () => {
      const file = scriptFile(scriptWithValues(seed));
      const env = { PATH: process.env.PATH, TZ: seed % 3 === 0 ? "America/St_Johns" : "UTC" };
      const actual = await resultOf(ours, file, env);
      const expected = await recorded.valueOf(seed, async () => {
        const { seen, stderr } = await resultOf(k6, file, env);
        assert.equal(seen.iteration.length, seed % 4 === 0 ? 0 : 1, stderr);
        // Unlike the digests, this shows what differs.
        assert.equal(actual.seen.passes, seen.passes, actual.stderr);
        assert.deepEqual(actual.seen, seen);
        return digestOf(seen);
      });
      assert.equal(digestOf(actual.seen), expected, `Run this with K6 to see what differs.\n${actual.stderr}`);
    });
});
