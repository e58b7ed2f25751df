// Tests that the example plans are valid for both the parser and the published JSON Schema.

import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { Ajv2020 } from "ajv/dist/2020.js";
import { parse } from "yaml";
import { fileReferences } from "../../node/plan/files.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { notRunnable } from "../../node/plan/runnable.ts";
import { formatDiagnostics } from "../../node/plan/syntax/diagnostics.ts";
import "../../node/tools/table.ts";
import { render as planJsonSchema } from "../docs/plan-schema-page.ts";

const EXAMPLES = new URL("../../examples/", import.meta.url);
const FILES = readdirSync(EXAMPLES).filter((name) => name.endsWith(".yaml"));

const matchesSchema = new Ajv2020({ strict: false, validateFormats: false }).compile(
  JSON.parse(planJsonSchema()) as object,
);

test("the examples folder contains plans", () => assert.ok(FILES.length >= 4));

for (const file of FILES) {
  const text = readFileSync(new URL(file, EXAMPLES), "utf8");

  test(`${file} is valid and the files it refers to exist`, () => {
    const result = parsePlan(text);
    assert.ok(result.ok, result.ok ? "" : formatDiagnostics(file, result.faults));
    const references = fileReferences(result.document).flatMap(({ format, table, name }) =>
      format === "csv" ? { table, csv: name } : [],
    );
    for (const { csv } of references) assert.ok(existsSync(new URL(csv, EXAMPLES)), csv);
    const protos = [JSON.parse(result.document).protos ?? []].flat();
    for (const path of protos) assert.ok(existsSync(new URL(path, EXAMPLES)), path);
    const open = [...references.map(({ table }) => `data.${table}`), ...(protos.length > 0 ? ["protos"] : [])];
    assert.deepEqual(
      notRunnable(result.plan).map(({ path }) => path),
      open,
    );
  });

  test(`${file} matches the JSON Schema, both as written and in canonical form`, () => {
    const result = parsePlan(text);
    assert.ok(result.ok);
    for (const value of [parse(text), JSON.parse(result.document)] as unknown[]) {
      assert.ok(matchesSchema(value), JSON.stringify(matchesSchema.errors, null, 1));
    }
  });
}

for (const [change, damage] of [
  ["an unknown key", (plan: Record<string, unknown>) => ({ ...plan, rate: 1 })],
  ["an empty name", (plan: Record<string, unknown>) => ({ ...plan, name: null })],
  ["no scenario", (plan: Record<string, unknown>) => ({ ...plan, scenarios: {} })],
  [
    "an unknown executor",
    (plan: Record<string, unknown>) => ({ ...plan, scenarios: { a: { executor: "x", flow: [{ get: "/" }] } } }),
  ],
  ["an invalid duration", (plan: Record<string, unknown>) => ({ ...plan, start: { delay: "1x" } })],
] as const) {
  test(`the JSON Schema rejects a plan with ${change}`, () => {
    const plan = parse(readFileSync(new URL("baseline.yaml", EXAMPLES), "utf8")) as Record<string, unknown>;
    assert.equal(matchesSchema(plan), true);
    assert.equal(matchesSchema(damage(plan)), false);
  });
}
