// Each script must do under `loadswarm run` what it did under real k6, as record.ts wrote it to the golden files.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { EXIT } from "../../../../node/common/errors.ts";
import { loadswarmWith, temporaryFolder } from "../../../support/cli.ts";
import { measure } from "../../../support/measure.ts";
import { IS_NIGHTLY } from "../../../support/nightly.ts";
import { goldenFile, NAMES, outcomeOf, SCRIPTS, SECRETS, type Tool } from "./outcome.ts";

/** A stall can take enough VU time from these scripts to give exit code 111, which k6 does not have. */
const TIMED = ["options/graceful-stop.js", "options/stages.js", "options/timed-executors.js"];

const loadswarm: Tool = async (name, flags, env) => {
  const args = [
    "run",
    join(SCRIPTS, name),
    "--workers",
    "1",
    "--log-level",
    "silent",
    "--secrets-dir",
    SECRETS,
    ...flags,
  ];
  const file = join(temporaryFolder(), "summary.json");
  const { code, stdout, stderr } = await loadswarmWith(env, ...args, "--json", file);
  // k6 has none of the strict rules, such as the default thresholds.
  const deciding = existsSync(file) && JSON.parse(readFileSync(file, "utf8")).outcome.findings[0];
  const isStrict = deciding?.strict === true && deciding.exitCode === code;
  return { code: isStrict ? 0 : code, output: stdout + stderr };
};

/** Each function turns k6's outcome into ours. docs/k6.md lists these differences. */
const BY_DESIGN = {
  "options/abort-on-fail.js": (k6) => ({ ...k6, exitCode: 108 }),
};

const SECRET = readFileSync(join(SECRETS, "api_key"), "utf8").trim();

function run(name: string) {
  if (!TIMED.includes(name)) return outcomeOf(name, loadswarm);
  return measure(async (timed) => {
    const ran = await outcomeOf(name, loadswarm);
    timed(() => assert.notEqual(ran.outcome.exitCode, EXIT.rateNotMet, ran.output));
    return ran;
  });
}

function compare(name: string) {
  it(name, { timeout: 300_000 }, async (t) => {
    const { outcome, output } = await run(name);
    const k6 = JSON.parse(readFileSync(goldenFile(name), "utf8"));
    try {
      assert.deepEqual(outcome, BY_DESIGN[name]?.(k6) ?? k6);
      assert.ok(!output.includes(SECRET), "the output shows a secret");
    } catch (error) {
      t.diagnostic(output);
      throw error;
    }
  });
}

describe("a script does what it does under k6", { concurrency: 3 }, () => {
  // .ci/run has time for every fourth script.
  for (const name of NAMES.filter((_, i) => IS_NIGHTLY || i % 4 === 0)) compare(name);
});
