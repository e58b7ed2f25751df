// Tests which run an agent takes for that of the script of its `--publish`.

import assert from "node:assert/strict";
import { it } from "node:test";
import { ownCodeOf } from "../../node/agent/own-script.ts";
import { idAtStart } from "../../node/agent/stop-at-start.ts";

function documentOf(code, sourcesHash, more = {}) {
  const script = { bundle: "code", options: { vus: 1, sourcesHash } };
  return JSON.stringify({ name: "s", script, files: { code: { sha256: code }, data: { sha256: "d" } }, ...more });
}

const runOf = (document) => ({ id: idAtStart({ plan: { name: "s" }, document }), document });
const codeFor = ownCodeOf(documentOf("own", "v1"));

it("the same sources have one run, whatever they were compiled to, and the agent executes its own code", () => {
  assert.deepEqual(codeFor(runOf(documentOf("other", "v1"))), { sha256: "own" });
});

it("a run with other sources, or with none, is not the agent's own", () => {
  for (const sourcesHash of ["v2", undefined]) assert.equal(codeFor(runOf(documentOf("own", sourcesHash))), null);
});

it("a peer cannot change the load under the id of the agent's own run", () => {
  const { id } = runOf(documentOf("own", "v1"));
  assert.equal(codeFor({ id, document: documentOf("own", "v1", { target: "http://127.0.0.1:9" }) }), null);
});

it("an agent without a script has no code of its own", () => {
  const document = JSON.stringify({ name: "s" });
  for (const planAtStart of [null, document]) assert.equal(ownCodeOf(planAtStart)(runOf(document)), null);
});
