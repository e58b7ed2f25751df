import assert from "node:assert/strict";
import { it } from "node:test";
import { cachedName, DNS_REFRESH_MS } from "../../node/net/dns-cache.ts";

it("a new name waits behind one refresh at most, and every name is still refreshed", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => 0);
  const queue = [];
  const guard = { lookup: (host, _, done) => queue.push({ host, done }) };
  const answer = () => {
    const { host, done } = queue.shift();
    done(null, [{ address: "127.0.0.1", family: 4 }]);
    return host;
  };
  const connect = (host) => cachedName(guard, host).resolve({ hasConnections: () => true, onChange() {} }, () => {});
  for (const host of ["a", "b", "c"]) connect(host);
  while (queue.length > 0) answer();
  t.mock.timers.tick(DNS_REFRESH_MS);
  connect("new");
  const order = [];
  while (queue.length > 0) order.push(answer());
  assert.deepEqual(order, ["a", "new", "b", "c"]);
});
