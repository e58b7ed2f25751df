// Checks that what the compiler and the init code find out about a script reaches its plan.

import assert from "node:assert/strict";
import { it } from "node:test";
import { loadScript } from "../../../../../node/tools/k6/loader/load-script.ts";
import "../../../../../node/tools/table.ts";
import { write } from "./harness.ts";

async function load(files, env = []) {
  const lines = [];
  const context = { env: {}, warn() {}, log: ({ text }) => lines.push(text) };
  await loadScript(write(files), { env }, context);
  return lines;
}

it("bundles a module whose name the init code computes, and logs once", async () => {
  const lines = await load(
    {
      "main.js": `import { setting } from "./lib/load.js"; console.log("before"); console.log(setting(__ENV.NAME).n);
      export default () => {};`,
      "lib/load.js": "export const setting = (name) => require(name);",
      "lib/prod.json": '{ "n": 7 }',
    },
    ["NAME=./prod.json"],
  );
  assert.deepEqual(lines, ["before", "7"]);
});

it("refuses an extension only if a scenario of the run uses it", async () => {
  const files = {
    "main.js": `import sql from "k6/x/ledger"; export const api = () => {}; export const db = () => sql.open();
      export const handleSummary = () => new Function("return {}")();
      export const options = { scenarios: { s: { executor: "shared-iterations", exec: __ENV.EXEC } } };`,
  };
  await assert.doesNotReject(load(files, ["EXEC=api"]));
  await assert.rejects(load(files, ["EXEC=db"]), { code: "PLAN_INVALID", message: /^main\.js:1:17: .*extension/ });
});
