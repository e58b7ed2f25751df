// Tests that a thread loads the HTTP/2 client only when a request needs it.
// Process: its own, because no other test may have loaded that client.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";
import type { Exchange } from "../../../../node/protocols/contract/driver.ts";
import { responding, ok, request2 } from "./servers.ts";

test("the HTTP/2 client is loaded on first use and not before", async () => {
  const loaded: string[] = [];
  const hooks = registerHooks({
    load: (url, context, next) => {
      loaded.push(url);
      return next(url, context);
    },
  });
  const isLoaded = (): boolean => loaded.some((url) => url.endsWith("/node/protocols/http/h2/client.ts"));
  const { clientOf, listen, OK, responding: respondingHttp1, requestTo } = await import("../h1/servers.ts");
  await using http1 = await listen(respondingHttp1(OK));
  await using http2 = await listen(responding((stream) => ok(stream)));
  using client = clientOf();
  const statusOf = ({ status }: Exchange): number => status;
  assert.equal(statusOf(await client.settle(requestTo(http1.origin))), 200);
  assert.equal(isLoaded(), false);
  assert.equal(statusOf(await client.settle(request2(http2.origin))), 200);
  assert.equal(isLoaded(), true);
  hooks.deregister();
});
