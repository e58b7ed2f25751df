// Compares the captures that Artillery's steps take from the bytes of a body with those from its parsed text.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Credentials } from "../../../../node/engine/recording/credentials.ts";
import { jsonPathText } from "../../../../node/plan/syntax/json-path.ts";
import { applyCaptures } from "../../../../node/tools/artillery/runtime/captures.ts";
import { damaged, documentOf, pathInto } from "../../../support/json-documents.ts";
import { forSeeds } from "../../../support/random.ts";

/** Smaller bodies are not scanned. */
const PADDING = Buffer.alloc(300, " ");

function captured(step, body) {
  const context = { vars: { key: "a" }, funcs: {} };
  const scope = { context: { arena: { series: { credentials: new Credentials() } } } };
  return { missed: applyCaptures(step, body, {}, { context, scope }), vars: context.vars };
}

it("a scan captures what a parse does", () =>
  forSeeds(1500, (random) => {
    const whole = Buffer.from(documentOf(random, 3));
    const body = Buffer.concat([random.integer(0, 5) > 0 ? whole : damaged(random, whole), PADDING]);
    const capture = Array.from({ length: random.integer(1, 3) }, (_, i) => ({
      json:
        jsonPathText(pathInto(random, JSON.parse(whole))) +
        random.pick(["", "", "", "", ".length", "[-1]", ".{{ key }}"]),
      as: `v${i}`,
      strict: random.next() < 0.2,
    }));
    assert.deepEqual(captured({ capture }, body), captured({ capture }, body.toString()));
  }));

it("a step that captures a few values builds no document, also after a hook has changed its paths", (t) => {
  const body = Buffer.concat([Buffer.from('{"items":[{"id":7}],"next":"b"}'), PADDING]);
  const step = { capture: [{ json: "$.items[0].id", as: "id" }], match: { json: "$.items.length", value: 1 } };
  const texts = t.mock.method(body, "toString");
  assert.deepEqual(captured(step, body), { missed: null, vars: { key: "a", id: 7 } });
  step.capture[0].json = "$.next";
  assert.equal(captured(step, body).vars.id, "b");
  assert.deepEqual(
    texts.mock.calls.map(({ result }) => result),
    ["7", "b"],
  );
});
