// Tests the cases in which HTTP/2 response headers are accepted although the RFC is stricter.

import assert from "node:assert/strict";
import { it } from "node:test";
import { clientOf, listen } from "../h1/servers.ts";
import { responding, data, END_HEADERS, head, request2 } from "./servers.ts";

it("whitespace around a header value is trimmed and is not an error", async () => {
  const respond = (stream: number): Buffer =>
    Buffer.concat([head(stream, END_HEADERS, "x-policy", "\tself; "), data(stream, "ok")]);
  await using target = await listen(responding(respond));
  using client = clientOf();
  const exchange = await client.settle(request2(target.origin));
  assert.deepEqual([exchange.error, exchange.header("x-policy")], [null, "self;"]);
});
