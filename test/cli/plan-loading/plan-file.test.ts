// Plans read from files: what is wrong with one that has CSV files stands where the user wrote it.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { PlanError } from "../../../node/cli/plan-error.ts";
import { loadPlan, parseOrThrow } from "../../../node/cli/plan-loading/plan-file.ts";
import { LIMITS } from "../../../node/plan/defaults.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-plan-file-"));
after(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, "texts.csv"), "text,vu\na,b\n");

/** What is wrong with the plan `plan.yaml` of these steps and the table above. */
function faultsOf(flow: string): PlanError {
  const file = join(folder, "plan.yaml");
  const scenario = `  s:\n    executor: constant-vus\n    vus: 1\n    duration: 1s\n    flow:\n${flow}`;
  writeFileSync(file, `name: p\ntarget: http://x\nscenarios:\n${scenario}data:\n  texts: { csv: texts.csv }\n`);
  try {
    loadPlan(file, null);
  } catch (error) {
    if (error instanceof PlanError) return error;
    throw error;
  }
  throw new Error("the plan has no faults");
}

test("faults that show only with the rows of a CSV file stand at their places in the plan, in order", () => {
  const { faults, file, hint } = faultsOf(
    `      - get: /{{ txt }}\n      - { post: /, headers: { "a.b": "{{ txet }}" } }\n`,
  );
  assert.deepEqual(
    faults.map(({ path, line, column }) => [path, line, column]),
    [
      ["scenarios.s.flow[0].get", 9, 14],
      ['scenarios.s.flow[1].headers["a.b"]', 10, 38],
      ["data.texts.fields[1]", 12, 3],
    ],
  );
  assert.equal(file, join(folder, "plan.yaml"));
  assert.ok(hint.endsWith(`loadswarm validate ${file}`), hint);
});

test("how many more there are is said after those that are listed", () => {
  const { faults } = faultsOf("      - get: /{{ txt }}/{{ txet }}\n".repeat(LIMITS.faults / 2 + 1));
  assert.match(faults.at(-1)!.message, /^and \d+ more faults/);
});

test("credentials in the target for a plan that names none are refused as those in a plan, and not repeated", () => {
  const text = "{ name: p, scenarios: { s: { executor: constant-vus, vus: 1, duration: 1s, flow: [{ get: / }] } } }";
  const messages = ["http://user:pw@x/hit", "http://user@x"].map((target) => {
    try {
      return parseOrThrow(text, "plan.yaml", target).document;
    } catch (error) {
      return (error as PlanError).faults.map(({ path, message }) => `${path}: ${message}`).join();
    }
  });
  const refused = "target: must not carry credentials: send them as a header of the step instead";
  assert.deepEqual(messages, [refused, refused]);
});
