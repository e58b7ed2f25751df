// Tests which first and last rows of a CSV file are refused as units or totals.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readCsv } from "../../../node/loader/files/csv.ts";
import { forSeeds } from "../../support/random.ts";

const DATA = "ada,Berlin,12.5\nbob,Paris,1200\neve,Madrid,7.25";

function outcomeOf(text) {
  const read = readCsv(text, new Set());
  return read.ok
    ? read.unitsLine === undefined
      ? "read"
      : "warned"
    : `${/units|totals/.exec(read.message)} at ${read.line}`;
}

for (const [rows, expected] of [
  [`${DATA}\nTotal,,1219.75`, "totals at 5"],
  [`${DATA}\n\nGrand total:,,"1,219.75"\n`, "totals at 6"],
  [`${DATA}\n,Summe,1219.75`, "totals at 5"],
  [`${DATA}\nAverage,,406.58`, "totals at 5"],
  [`${DATA}\n,,1219.75`, "totals at 5"],
  [`${DATA}\nTotal,3,$1219.75`, "totals at 5"],
  [`${DATA}\nTotal,-,1219.75`, "totals at 5"],
  [`${DATA}\nTotal amount,3 users,1219.75 EUR`, "totals at 5"],
  [`${DATA}\nTotal,,1219.75\nExported on Monday,,`, "totals at 5"],
  [`${DATA}\nTotal Energies,,5`, "read"],
  [`1,SAVE10,5\n2,SAVE20,5\n3,,10`, "read"],
  [`${DATA}\nTotal,Paris,5`, "read"],
  [`${DATA}\nTotal,,`, "read"],
  [`${DATA}\n,,17`, "read"],
  [`${DATA}\nzoe,,1219.75`, "read"],
  [`Total,,1219.75\n${DATA}`, "read"],
  [`,,EUR\n${DATA}`, "units at 2"],
  [`-,-,[cents]\n${DATA}`, "units at 2"],
  [`tea,kg,EUR\nrice,1,2\noil,3,4`, "units at 2"],
  [`shirt,Rome,m\n${DATA}`, "warned"],
  [`zoe,,(12.50)\n${DATA}`, "warned"],
  [`guest,Rome,(none)\n${DATA}`, "warned"],
  [`zoe,Rome,free\n${DATA}`, "warned"],
  [`zoe,,free\n${DATA}`, "warned"],
  [`zoe,Rome,kg\n${DATA}\nian,Oslo,g`, "read"],
])
  test(`${JSON.stringify(rows.replace(DATA, "…"))} is ${expected}`, () => {
    assert.equal(outcomeOf(`user,city,amount\n${rows}`), expected);
  });

test("totals are found with a decimal comma, and a single column is never taken for them", () => {
  assert.equal(outcomeOf("user;amount\nada;1.200,5\nbob;0,25\nSumme;1.200,75"), "totals at 4");
  assert.equal(outcomeOf("term\nsum\nmean\ntotal"), "read");
  assert.equal(outcomeOf("id\n1\n2\n3"), "read");
});

test("drawn tables are read, and are refused once a spreadsheet has added their totals", () => {
  forSeeds(300, (random, seed) => {
    const below = (limit) => Math.floor(random.next() * limit);
    const rows = Array.from({ length: 2 + below(20) }, (_, i) => [`user${i}`, 1 + below(5), (1 + below(1e5)) / 100]);
    const textOf = (all) => `user,items,amount\n${all.join("\n")}\n`;
    assert.equal(outcomeOf(textOf(rows)), "read", `seed ${seed}`);
    const sums = [1, 2].map((column) => rows.reduce((sum, row) => sum + row[column], 0).toFixed(2));
    const totals = [["Total", "", "SUM"][below(3)], ...sums];
    assert.equal(outcomeOf(textOf([...rows, totals])), `totals at ${rows.length + 2}`, `seed ${seed}`);
  });
});
