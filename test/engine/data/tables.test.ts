// Tests the compact form of large tables, and the orders that need no executor.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PackedTable, TableWriter } from "../../../node/engine/data/packed-table.ts";
import { openTables } from "../../../node/engine/data/tables.ts";
import { vuIdsOf } from "../../../node/plan/schedule/vu-ids.ts";
import { forSeeds } from "../../support/random.ts";
import { planOf, rate, scenario } from "../support.ts";

const TEXTS = [null, "", "a", "\0", "é€😀", "x".repeat(62), "y".repeat(63), "z".repeat(70_000)];
const vus = (count, more = {}) => scenario({ kind: "constant-vus", vus: count, durationMs: 1_000 }, [], more);

function packed(rows) {
  const writer = new TableWriter();
  for (const row of rows) {
    for (const [i, text] of row.entries()) {
      if (text === null) writer.addNoValue();
      else if (i % 2 === 1) writer.addText(text, true);
      else writer.addBytes(Buffer.from(`>${text}`), 1, 1 + Buffer.byteLength(text));
    }
    writer.endRow();
  }
  return writer.finish();
}

test("every cell of a packed table reads back in any order, and damaged bytes never throw", () => {
  forSeeds(60, (random) => {
    const listOf = (max, make) => Array.from({ length: random.integer(0, max) }, make);
    const rows = listOf(25, () => listOf(4, () => random.pick(TEXTS)));
    const bytes = packed(rows);
    const table = new PackedTable(bytes.buffer);
    assert.equal(table.rowCount, rows.length);
    for (let i = 0; i < 50; i++) {
      const [row, column] = [random.integer(-1, rows.length), random.integer(0, 4)];
      const text = rows[row]?.[column] ?? null;
      assert.deepEqual([table.text(row, column), table.isJson(row, column)], [text, text !== null && column % 2 === 1]);
    }
    for (let i = 0; i < 20; i++) bytes[random.pick([i, bytes.length - i])] = random.integer(0, 255);
    const damaged = new PackedTable(bytes.buffer.slice(0, bytes.length - random.integer(0, 5)));
    for (let row = 0; row < 30; row++) damaged.text(row, 3);
  });
});

test("rows follow the iteration, the VU or chance, whether they are in the plan or in a file", () => {
  const rows = ["a", "b", "c", "d", "e"].map((text) => [text]);
  const data = {
    sequence: { fields: ["x"], rows },
    perVu: { fields: ["y"], rows: [], file: "f", rowCount: 5, order: "per-vu" },
    random: { fields: ["z"], rows, order: "random" },
  };
  const tables = openTables({ ...planOf("http://127.0.0.1", vus(2), vus(4)), data }, { f: packed(rows).buffer });
  const read = (table, index, row, vu) => table.text(table.rowOf({ scenario: index }, row, vu), 0);
  assert.equal([0, 4, 6].map((row) => read(tables.sequence, 0, row, 0)).join(""), "aeb");
  assert.equal([0, 1, 0].map((vu, row) => read(tables.perVu, 0, row, vu)).join(""), "aba");
  assert.equal([0, 1, 2, 3].map((vu) => read(tables.perVu, 1, 0, vu)).join(""), "cdea");
  assert.equal(new Set(Array.from({ length: 500 }, () => read(tables.random, 0, 0, 0))).size, 5);
});

test("VUs that run at the same time have different ids, and a later scenario starts at 1 again", () => {
  const plan = { scenarios: [vus(2), vus(3), scenario(rate(1, 1, 1_000), []), vus(4, { startTimeMs: 4_000 })] };
  const idsOf = (index, count) => Array.from({ length: count }, (_, vu) => vuIdsOf(plan, index)(vu));
  assert.deepEqual(
    [idsOf(0, 2), idsOf(1, 3), idsOf(3, 4)],
    [
      [1, 2],
      [3, 4, 5],
      [1, 2, 3, 4],
    ],
  );
  assert.equal(new Set([0, 1, 2].flatMap((index) => idsOf(index, 20))).size, 60);
});
