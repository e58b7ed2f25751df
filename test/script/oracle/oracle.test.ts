// Each script must do under `loadswarm run` what it did under real k6, as record.ts wrote it to the golden files.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { FakeIo, runCli } from "../../cli/fake-io.ts";
import { goldenFile, NAMES, outcomeOf, SCRIPTS, SECRETS, type Tool } from "./outcome.ts";

const loadswarm: Tool = async (name, flags, env) => {
  const args = ["run", join(SCRIPTS, name), "--workers", "1", "--secrets-dir", SECRETS, ...flags];
  const { code, out, err } = await runCli(args, new FakeIo(env));
  return { code, output: out + err };
};

/** The manual explains each of these differences from k6. */
const BY_DESIGN = {
  "options/abort-on-fail.js": { exitCode: 108 },
};

const SECRET = readFileSync(join(SECRETS, "api_key"), "utf8").trim();

describe("a script does what it does under k6", { concurrency: 6 }, () => {
  for (const name of NAMES) {
    it(name, { timeout: 120_000 }, async (t) => {
      const { outcome, output } = await outcomeOf(name, loadswarm);
      try {
        assert.deepEqual(outcome, { ...JSON.parse(readFileSync(goldenFile(name), "utf8")), ...BY_DESIGN[name] });
        assert.ok(!output.includes(SECRET), "the output shows a secret");
      } catch (error) {
        t.diagnostic(output);
        throw error;
      }
    });
  }
});
