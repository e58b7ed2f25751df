// Tests that an agent takes neither a page of samples nor a request for one on trust.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentSamples } from "../../../node/agent/metrics/samples.ts";

const SWARM = { self: "self", runs: new Map(), members: new Map([["other", { id: "other", addresses: [] }]]) };
const PAGE = { batches: ["AAAA"], next: 1, count: 2, total: 3, hasMore: false, isLast: true };
const encoded = (value) => Buffer.from(JSON.stringify(value));
const read = (page) => new AgentSamples({ call: async () => encoded(page) }, SWARM).read("run", "other", 0, false);

test("another agent's page is passed on without the fields that this one does not know", async () => {
  assert.deepEqual(await read({ ...PAGE, later: 1 }), PAGE);
});

test("a page with a missing or malformed field is refused, and the field is named", async () => {
  await assert.rejects(read(null), { code: "UNREACHABLE" });
  for (const field of Object.keys(PAGE))
    for (const value of [undefined, null, "1", -1, 0.5, 1e300, [1], {}])
      await assert.rejects(read({ ...PAGE, [field]: value }), { code: "UNREACHABLE", message: new RegExp(field) });
});

test("only a well-formed request gets a page", async () => {
  let respond;
  await new AgentSamples({ serve: async (responder) => void (respond = responder) }, SWARM).serve();
  const request = { run: "run", after: 4, isOver: false };
  assert.equal(JSON.parse(await respond(encoded(request))).next, 4);
  for (const change of [{ run: 1 }, { after: -1 }, { after: "4" }, { isOver: 1 }])
    await assert.rejects(respond(encoded({ ...request, ...change })));
});
