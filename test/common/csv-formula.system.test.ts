// Checks that the runtimes of Locust and JMeter put apostrophes where common/csv-formula.ts does.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { parse } from "csv-parse/sync";
import { withoutFormula } from "../../node/common/csv-formula.ts";
import { findJava } from "../../node/tools/jmeter/runtime/find-jmeter.ts";
import { SOURCES } from "../../node/tools/jmeter/runtime/java.ts";
import { JMETER } from "../support/jmeter.ts";
import { LOCUST_1, LOCUST_2 } from "../support/python.ts";
import { forSeeds } from "../support/random.ts";

const PIECES = [..."=+-@＝1.e ,;\t\n\"'a"];
const CELLS = ["=cmd(1)", "-5", "-1.5e3"];
forSeeds(300, (random) =>
  CELLS.push(Array.from({ length: random.integer(1, 4) }, () => PIECES[random.integer(0, PIECES.length - 1)]).join("")),
);
const EXPECTED = [CELLS.map(withoutFormula)];

const PYTHON = `
import json, sys
from loadswarm_locust.csv_formula import protect_csv_files
protect_csv_files()
from locust import stats
stats.csv.writer(sys.stdout).writerow(json.load(sys.stdin))`;

for (const [version, { python, skip }] of Object.entries({ 1: LOCUST_1, 2: LOCUST_2 }))
  it(`the CSV writer of Locust ${version} follows the rule`, { skip }, () => {
    const cwd = new URL("../../node/tools/locust/runtime/python", import.meta.url);
    const row = execFileSync(python, ["-B", "-W", "ignore", "-X", "utf8", "-c", PYTHON], {
      cwd,
      input: JSON.stringify(CELLS),
    });
    assert.deepEqual(parse(row), EXPECTED);
  });

it("a row of JMeter's results follows the rule", { skip: JMETER.skip }, () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-csv-"));
  // Java runs a source file only from the folder of its package.
  mkdirSync(join(folder.path, "loadswarm"));
  const file = join(folder.path, "loadswarm", "CsvFormula.java");
  const main = `public static void main(String[] none) throws IOException {
    new CsvFormula(new PrintWriter(new OutputStreamWriter(System.out, "UTF-8"), true), ",").println(new String(System.in.readAllBytes(), "UTF-8"));
  }}`;
  writeFileSync(file, readFileSync(join(SOURCES, "CsvFormula.java"), "utf8").replace(/\}\s*$/, main));
  const input = CELLS.map((cell) => (/[",\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join();
  assert.deepEqual(parse(execFileSync(findJava(process.env), ["-XX:TieredStopAtLevel=1", file], { input })), EXPECTED);
});
