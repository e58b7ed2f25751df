// Tests that Artillery files send the same requests, and get the same counters and exit code, as under Artillery's own
// runner. golden/record.ts has recorded what that runner does.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { loadswarmWith } from "../../../support/cli.ts";
import { CASES, RESULTS, observe } from "./golden/cases.ts";

const { results } = JSON.parse(readFileSync(RESULTS, "utf8"));

/** With this variable every file gets a processor, which tests the engine for scripts on all of them in some minutes. */
const AS_SCRIPT =
  process.env.GOLDEN_AS_SCRIPT === undefined ? [] : ["--overrides", '{"config":{"processor":"../data/hooks.cjs"}}'];

/** The manual lists these differences in the counters. */
const DIFFERS = {
  "requests/redirects.yml": "^(histogram )?http",
  "verdicts/expect-ends-user.yml": "errors|metrics-by-endpoint",
  "processors/hooks.yml": "downloaded_bytes",
  "processors/module.yml": "downloaded_bytes",
};

function without(result, pattern) {
  return {
    ...result,
    counts: Object.fromEntries(Object.entries(result.counts).filter(([name]) => !pattern.test(name))),
  };
}

describe("an Artillery file does what it does under Artillery", { concurrency: 3 }, () => {
  for (const name of CASES) {
    it(name, async () => {
      let printed = "";
      const observed = await observe(name, async (args, env) => {
        const { code, stderr } = await loadswarmWith(env, "artillery", ...args, ...AS_SCRIPT, "--workers", "1");
        printed = stderr;
        return code;
      }).catch((error) => assert.fail(`${error.message}\n${printed}`));
      const isExact = name.startsWith("processors/");
      const own = isExact || AS_SCRIPT.length === 0 ? DIFFERS[name] : undefined;
      const differs = new RegExp(`${own ?? "^$"}${isExact ? "" : "|downloaded_bytes"}`);
      assert.deepEqual(without(observed, differs), without(results[name], differs));
    });
  }
});
