// Tests the tags of the requests that a processor sends inside `measure`.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Misses } from "../../../../node/engine/recording/misses.ts";
import { Session } from "../../../../node/engine/session/session.ts";
import { Scope } from "../../../../node/tools/artillery/runtime/test.ts";
import { load } from "../../k6/runtime/support.ts";

it("a request has the tag call while its measured call is open", async () => {
  // The script only supplies a plan and a place for the results.
  using run = await load("export default () => {};");
  const scope = new Scope({ bundle: { config: {} }, misses: new Misses() }, run.plan, run.context, null, false);
  const send = () => scope.endpointOf("GET", new URL("http://shop.test/orders/7")).operation.recordUnanswered(0, 0);
  const call = new Session(scope.context, 0).measure(scope.callsOf("read"));
  call.run(send);
  call.succeed();
  call.run(send);
  const requests = run.rows("http_reqs").filter(({ protocol }) => protocol === "http");
  assert.deepEqual(requests.map(({ call: name = "", unanswered }) => `${name} ${unanswered}`).sort(), [" 1", "read 1"]);
});
