// Runs parts of the adapter by themselves, without an agent.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { LOCUST_1, LOCUST_2, PANDAS_FOLDER, WITH_PANDAS } from "../../../support/python.ts";
import { folderWith } from "../command/support.ts";

const env = { PYTHONPATH: join(import.meta.dirname, "../../../../node/tools/locust/runtime/python") };
const run = (python, file, cwd?) =>
  promisify(execFile)(python, ["-B", join(import.meta.dirname, "files", file)], { env, cwd });

for (const [version, locust] of Object.entries({ 1: LOCUST_1, 2: LOCUST_2 }))
  it(`Locust ${version} names the objects that have changed, whatever their class, and no others`, locust, async () => {
    const changed = "Settings.count closure created cycle empty file generator green large line numbers pool reader";
    const { stdout } = await run(locust.python, "changing.py");
    assert.deepEqual(JSON.parse(stdout), [...changed.split(" "), "seeded", "token", "totals"]);
  });

for (const [version, locust] of Object.entries({ 1: LOCUST_1, 2: LOCUST_2 }))
  it(`Locust ${version} misses no folder of a tree that the test removes`, locust, async () => {
    const { stdout } = await run(locust.python, "removing.py", folderWith({}));
    assert.deepEqual(JSON.parse(stdout), ["lacking"]);
  });

for (const [version, locust] of Object.entries({ 1: LOCUST_1, 2: LOCUST_2 }))
  it(`Locust ${version} begins a write only with a lease, and finishes it without one`, locust, async () => {
    await assert.doesNotReject(run(locust.python, "writing.py"));
  });

it("names the tables of pandas and NumPy that have changed, and none that was only read", WITH_PANDAS, async () => {
  const { stdout } = await run(LOCUST_2.python, "tables.py", PANDAS_FOLDER);
  assert.deepEqual(JSON.parse(stdout), ["array", "cell", "column", "inner", "rows", "series", "shorter"]);
});

it("hands out each iteration once, and reads Requires-Python as pip does", LOCUST_2, async () => {
  await assert.doesNotReject(run(LOCUST_2.python, "budget.py"));
});

it("reads markers and the tags of wheels as pip does", LOCUST_2, async () => {
  await assert.doesNotReject(run(LOCUST_2.python, "drawn_markers.py"));
});

it("holds nested task sets and tasks that catch everything to the ceilings", LOCUST_2, async () => {
  await assert.doesNotReject(run(LOCUST_2.python, "limited.py"));
});
