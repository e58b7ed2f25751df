// Tests the warning that an agent logs when its allow-list refuses a target of a run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { RefusalWarning } from "../../node/agent/refusal-warning.ts";

it("each refused target is logged once per run, with the remedy", () => {
  const logged = [];
  const warning = new RefusalWarning({ warn: (fields, text) => logged.push({ ...fields, text }) });
  const targets = ["http://127.0.0.1:1", "http://127.0.0.2:2"];
  const report = (run, ...positions) =>
    warning.check({ run, done: false, totals: { refusals: positions.map((target) => ({ target })) } }, targets);
  warning.check({ run: "a", done: false, totals: {} }, targets);
  report("a", 1);
  report("a", 1);
  report("a", 0, 1);
  report("b", 1);
  assert.deepEqual(
    logged.map(({ run, target }) => `${run} ${target}`),
    [`a ${targets[1]}`, `a ${targets[0]}`, `b ${targets[1]}`],
  );
  assert.match(logged[0].text, /http:\/\/127\.0\.0\.2:2.*--allow-target/);
});
