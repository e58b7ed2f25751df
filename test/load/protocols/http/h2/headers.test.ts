// What counts as the head of an answer, where clients are usually more lenient than the letter.

import assert from "node:assert/strict";
import { it } from "node:test";
import { clientOf, listen } from "../h1/servers.ts";
import { answering, data, END_HEADERS, head, request2 } from "./servers.ts";

it("whitespace around the value of a field is no part of it, and no fault", async () => {
  const answer = (stream: number): Buffer =>
    Buffer.concat([head(stream, END_HEADERS, "x-policy", "\tself; "), data(stream, "ok")]);
  await using target = await listen(answering(answer));
  using client = clientOf();
  const exchange = await client.settle(request2(target.origin));
  assert.deepEqual([exchange.error, exchange.header("x-policy")], [null, "self;"]);
});
