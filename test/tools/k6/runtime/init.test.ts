// Tests what a thread learns from a script's init code and variables.

import assert from "node:assert/strict";
import { it } from "node:test";
import { UNSENT } from "../../../../node/engine/recording/unsent.ts";
import { pulseInto } from "../../../../node/engine/session/pulse.ts";
import { UNSET_VARIABLES } from "../../../../node/metrics/series/series.ts";
import { load } from "./support.ts";

it("the watchdog is patient for all of the init code, also after an await, and not for an iteration", async () => {
  const isLoading = new Int32Array(1);
  pulseInto(new Int32Array(1), isLoading);
  using script = await load(`await Promise.resolve(); console.log("init");
    export default function () { console.log("iteration"); }`);
  const seen = [];
  script.resources.log = ({ text }) => seen.push([text, isLoading[0]]);
  await new Promise((resolve) => setTimeout(resolve));
  await script.iterate();
  assert.deepEqual(seen, [
    ["init", 1],
    ["iteration", 0],
  ]);
});

it("each computed name of a variable that is not set is recorded once", async () => {
  using script = await load(
    `const early = __ENV["VU_" + __VU];
    export default function () {
      __ENV["OWN" + 1] = JSON.stringify([__ENV, __ENV.NAMED, __ENV["SET_" + 1], "A" + 1 in __ENV, __ENV["no name" + 1]]);
    }`,
    { env: { SET_1: "" } },
  );
  await script.iterate();
  await script.iterate();
  assert.deepEqual(
    script
      .rows(UNSET_VARIABLES)
      .map(({ name }) => name)
      .sort(),
    ["A1", "VU_0", "VU_1"],
  );
});

for (const [body, stops] of [
  ["__ENV.OWN", false],
  ["({ ...__ENV })", true],
])
  it(`${body} in a scenario with frozen variables of its own ${stops ? "stops" : "does not stop"} for an unsent address`, async () => {
    const executor = { kind: "per-vu-iterations", vus: 1, iterations: 1, maxDurationMs: 1000 };
    const scenarios = [
      { name: "main", exec: "default", flow: [], executor, startTimeMs: 0, gracefulStopMs: 0, env: { OWN: "1" } },
    ];
    using script = await load(
      `export const options = { features: ["freeze-env"] };
      export default function () { console.log(__ENV.OWN, Object.isExtensible(__ENV)); console.debug(${body}); }`,
      { env: { [UNSENT]: "*STAGING" }, planned: { scenarios } },
    );
    await script.iterate();
    assert.equal(script.logs[0], "1 false");
    assert.equal(/--include-env STAGING/.test(script.aborts.join()), stops);
  });
