// Tests that a plan that is posted in another encoding sends the same bytes as in UTF-8.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { startAgent } from "../../node/api/start.ts";
import "../../node/tools/table.ts";
import { configOf } from "../agent/support.ts";
import { ENCODINGS } from "../support/encodings.ts";

test(
  "a posted plan is the same run in every encoding, and invalid bytes are refused",
  { timeout: 60_000 },
  async (t) => {
    const received = Promise.withResolvers<Buffer>();
    const target = createServer(async (request, response) => {
      received.resolve(await buffer(request));
      response.end();
    }).listen(0, "127.0.0.1");
    await once(target, "listening");
    const served = await startAgent(configOf({}));
    t.after(() => served.leave().then(() => target.close()));
    const plan = `name: p\rtarget: http://127.0.0.1:${target.address().port}\rscenarios:
  s: { executor: shared-iterations, vus: 1, iterations: 1, flow: [{ post: /, body: Köln € }] }\r`;
    const post = (body: Buffer) =>
      fetch(`${served.apiUrl}/api/v1/runs`, { method: "POST", headers: { "idempotency-key": "k" }, body });
    const runs = new Set();
    for (const encode of Object.values(ENCODINGS).reverse()) runs.add((await (await post(encode(plan))).json()).run);
    assert.match([...runs].join(), /^p-[\w-]+$/);
    assert.deepEqual(await received.promise, Buffer.from("Köln €"));
    const refused = await post(Buffer.concat([Buffer.from(plan), Buffer.from([0xe9])]));
    assert.equal(refused.status, 400);
    assert.match(await refused.text(), /line 5 is not valid UTF-8/);
  },
);
