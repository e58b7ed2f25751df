// Tests that the metrics export options reach child agents through the environment.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandSpec, resolveOptions } from "../../../node/cli/args/options.ts";
import { PUSH, pushEnvironment } from "../../../node/cli/args/push-options.ts";

const TABLE = { summary: "", positionals: [], options: PUSH } as const satisfies CommandSpec;

const CASES: readonly string[][] = [
  [],
  ["--remote-write-url", "http://127.0.0.1:9/write", "--remote-write-interval", "1m30s", "--remote-write-insecure"],
  [
    "--remote-write-header",
    "X-Scope-OrgID=a,Authorization=Bearer b",
    "--otlp-url",
    "http://127.0.0.1:4318",
    "--metrics-detail",
    "lean",
  ],
];

for (const argv of CASES) {
  test(`the environment reproduces the flags: ${argv.join(" ")}`, async () => {
    const { values } = await resolveOptions("run", TABLE, [], new Set(), argv, {});
    const fromEnv = await resolveOptions("agent", TABLE, [], new Set(), [], pushEnvironment(values));
    assert.deepEqual(fromEnv.values, values);
  });
}
