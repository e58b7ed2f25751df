// Tests data tables, whose CSV references stay unresolved until they are replaced by rows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../../node/plan/defaults.ts";
import { fileReferences } from "../../../node/plan/files.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { notRunnable } from "../../../node/plan/runnable.ts";
import { withTables } from "../../../node/plan/schema/data.ts";
import "../../../node/tools/table.ts";

const TEXT = `{name: x, target: "http://x", data: {t: {csv: a.csv}, u: {fields: [n], rows: [[1]]}},
  scenarios: {a: {executor: constant-vus, vus: 1, duration: 1s, flow: [{get: "/{{ title }}/{{ n }}"}]}}}`;

test("a plan that refers to a CSV file may use any variable, but cannot run yet", () => {
  const result = parsePlan(TEXT);
  assert.ok(result.ok);
  assert.deepEqual(fileReferences(result.document), [
    { kind: "table", name: "a.csv", path: ["data", "t", "csv"], table: "t", format: "csv" },
  ]);
  assert.deepEqual(result.plan.data["t"], { fields: [], rows: [] });
  assert.deepEqual(
    notRunnable(result.plan).map(({ path }) => path),
    ["data.t"],
  );
});

test("after the rows replace the CSV reference, the plan can run and unknown variables are errors", () => {
  const result = parsePlan(TEXT);
  assert.ok(result.ok);
  const inlined = parsePlan(withTables(result.document, { t: { fields: ["title"], rows: [["Ä"], ["b"]] } }));
  assert.ok(inlined.ok);
  assert.deepEqual(fileReferences(inlined.document), []);
  assert.deepEqual(inlined.plan.data["t"], { fields: ["title"], rows: [["Ä"], ["b"]] });
  assert.deepEqual(notRunnable(inlined.plan), []);
  const other = parsePlan(withTables(result.document, { t: { fields: ["titel"], rows: [["a"]] } }));
  assert.ok(!other.ok);
  assert.match(other.faults[0]!.message, /did you mean titel\?/);
});

test("the row limit applies to all tables together", () => {
  const table = (field: string, rows: number): object => ({ fields: [field], rows: new Array(rows).fill([1]) });
  const parse = (rows: number): ReturnType<typeof parsePlan> =>
    parsePlan(
      JSON.stringify({
        name: "x",
        data: { t: table("title", LIMITS.rows / 2), u: table("n", rows) },
        scenarios: { a: { executor: "constant-vus", vus: 1, duration: "1s", flow: [{ get: "/" }] } },
        target: "http://x",
      }),
    );
  assert.ok(parse(LIMITS.rows / 2).ok);
  const over = parse(LIMITS.rows / 2 + 1);
  assert.ok(!over.ok);
  assert.deepEqual(
    over.faults.map(({ path, message }) => [path, message]),
    [["data", "must have at most 100000 rows in total, but has 100001"]],
  );
});
