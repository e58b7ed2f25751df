// Tests which runs of other agents an agent's allow-list rules out.

import assert from "node:assert/strict";
import { it } from "node:test";
import { refusalOfRun } from "../../node/agent/run-check.ts";
import { plan } from "../core/support.ts";

const CONFIG = { guard: { allow: ["127.0.0.1"] }, zone: "" };
const [ALLOWED, OTHER] = ["http://127.0.0.1:8080", "http://127.0.0.2:8080"];

it("a run is refused for a target of its plan or a known origin of its script, but not for what it observes", async () => {
  const check = (more, origins) => refusalOfRun({ plan: plan(1, 1, { targets: [ALLOWED], ...more }), origins }, CONFIG);
  assert.match(await check({ targets: [ALLOWED, OTHER] }), /127\.0\.0\.2.*--allow-target/);
  assert.match(await check({}, [OTHER]), /127\.0\.0\.2/);
  assert.equal(await check({ observe: { url: OTHER } }, [ALLOWED]), null);
});
