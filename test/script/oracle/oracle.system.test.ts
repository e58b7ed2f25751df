// Each script must do under `loadswarm run` what it did under real k6, as record.ts wrote it to the golden files.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { join } from "node:path";
import { describe, it } from "node:test";
import { EXIT } from "../../../node/common/errors.ts";
import { FakeIo, runCli } from "../../cli/fake-io.ts";
import { StallDetector } from "../../support/stall-detector.ts";
import { goldenFile, NAMES, outcomeOf, SCRIPTS, SECRETS, type Tool } from "./outcome.ts";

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
  const { code, out, err } = await runCli(args, new FakeIo(env));
  return { code, output: out + err };
};

/** Each function turns k6's outcome into ours. docs/from-k6.md lists these differences. */
const BY_DESIGN = {
  "options/abort-on-fail.js": (k6) => ({ ...k6, exitCode: 108 }),
};

// The processes that run scripts have a compile cache only if this one has.
enableCompileCache();

const SECRET = readFileSync(join(SECRETS, "api_key"), "utf8").trim();

/** An arrival that is later than this is dropped. */
const STALL_MS = 50;
const ATTEMPTS = 2;

/** Repeats a run that missed part of its load, but only if the machine stalled during it. */
async function timedOutcomeOf(name: string) {
  const stalls = new StallDetector();
  try {
    for (let attempt = 1; ; attempt++) {
      const startS = Math.floor(Date.now() / 1000);
      const result = await outcomeOf(name, loadswarm);
      const seconds = Array.from({ length: Math.ceil(Date.now() / 1000) - startS }, (_, s) => startS + s);
      const stallMs = Math.max(...seconds.map((second) => stalls.worstMs(second)));
      if (attempt === ATTEMPTS || result.outcome.exitCode !== EXIT.rateNotMet || stallMs < STALL_MS) return result;
      console.log(`# ${name} missed part of its load, but the machine stalled for ${stallMs} ms: repeating the run`);
    }
  } finally {
    await stalls.stop();
  }
}

function compare(name: string, run: (name: string) => ReturnType<typeof outcomeOf>) {
  it(name, { timeout: 120_000 }, async (t) => {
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

const runsForTime = (name: string) => /duration: |stages|--duration/.test(readFileSync(join(SCRIPTS, name), "utf8"));

describe("a script does what it does under k6", { concurrency: 6 }, () => {
  for (const name of NAMES) if (!runsForTime(name)) compare(name, () => outcomeOf(name, loadswarm));
});

// Scripts that start beside a run of one second would starve it, so these run one at a time.
describe("a script that runs for a time does what it does under k6", () => {
  for (const name of NAMES.filter(runsForTime)) compare(name, timedOutcomeOf);
});
