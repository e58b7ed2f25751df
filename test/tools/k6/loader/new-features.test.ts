// Checks that only a script which uses something new leaves out the agents of the previous release.

import assert from "node:assert/strict";
import { it } from "node:test";
import { requiredLevel } from "../../../../node/plan/required-level.ts";
import { loadScript } from "../../../../node/tools/k6/loader/load-script.ts";
import "../../../../node/tools/table.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";

const HEAD = `import http from "k6/http"; import sse from "k6/x/sse"; import faker from "k6/x/faker";
  export const other = () => sse.open(faker.internet.url(), () => {});`;

async function featuresOf(source) {
  const { plan } = await loadScript(scriptFile(HEAD + source), {}, { env: {}, warn() {}, log() {} });
  return requiredLevel(plan).features.join(" ");
}

it("names what the scenarios of a run use, and not what the script only imports", async () => {
  assert.equal(await featuresOf("export default (url) => http.get(url.query);"), "");
  const options =
    'export const options = { features: ["async-metric-context"], httpDebug: "full", httpDebugRedact: true };';
  assert.equal(
    await featuresOf(`${options} export default () => { http.query(other()); };`),
    "async-metric-context http.query() httpDebugRedact k6/x/faker k6/x/sse",
  );
});

it("takes tlsAIAFetch from k6's variable, without a warning", async () => {
  const context = { env: { K6_TLS_AIA_FETCH: "true" }, warn: assert.fail, log() {} };
  const { plan } = await loadScript(scriptFile("export default () => {};"), {}, context);
  assert.deepEqual([plan.script.options.tlsAIAFetch, requiredLevel(plan).features], [true, ["tlsAIAFetch"]]);
});
