// Runs `loadswarm debug --verbose` on a plan and checks the lines that it prints.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { temporaryFolder } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";

export const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

const LOAD = { executor: "constant-arrival-rate", rate: 500, duration: "10m" };

export function debug(plan, ...flags) {
  const file = join(folder, "plan.json");
  const scenarios = Object.entries(plan.scenarios).map(([name, scenario]) => [name, { ...LOAD, ...scenario }]);
  writeFileSync(file, JSON.stringify({ name: "test", ...plan, scenarios: Object.fromEntries(scenarios) }));
  return runCli(["debug", file, "--verbose", ...flags]);
}

export function assertLines(out, ...lines) {
  const printed = out.split("\n").map((line) => line.trim());
  let at = 0;
  for (const line of lines) {
    at = printed.findIndex((each, i) => i >= at && (typeof line === "string" ? each === line : line.test(each))) + 1;
    assert.ok(at > 0, `${line} is missing or out of order in:\n${out}`);
  }
}
