// Tests what the standard variables and a base path change about an export.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { Collector } from "../../../node/outputs/otlp/collector.ts";
import { resourceOf } from "../../../node/outputs/otlp/resource.ts";

async function serve(t, handle) {
  const server = createServer(handle).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

it("the service name outranks the resource attributes, and an invalid list is dropped with a warning", () => {
  const env = { OTEL_SERVICE_NAME: "s", OTEL_RESOURCE_ATTRIBUTES: "service.name=x, team = a%2Cb" };
  assert.deepEqual(resourceOf(env, assert.fail), { "service.name": "s", team: "a,b" });
  const warnings = [];
  for (const list of ["a=1,b", "a=%"])
    assert.deepEqual(
      resourceOf({ OTEL_RESOURCE_ATTRIBUTES: list }, (text) => warnings.push(text)),
      {},
    );
  assert.equal(warnings.length, 2);
});

it("a collector that does not know the appended path gets the path as it was given", async (t) => {
  const paths = [];
  const url = await serve(t, (request, response) => {
    paths.push(request.url);
    response.writeHead(request.url === "/own" ? 200 : 404).end();
  });
  const collector = new Collector(`${url}/own/v1/metrics`, "test", {}, true, "/own");
  t.after(() => collector.close());
  await collector.post(Buffer.from("a"));
  await collector.post(Buffer.from("b"));
  assert.deepEqual(paths, ["/own/v1/metrics", "/own", "/own"]);
});

it("an export ends after the timeout of the variable", { timeout: 9000 }, async (t) => {
  const env = { OTEL_EXPORTER_OTLP_TIMEOUT: "60000", OTEL_EXPORTER_OTLP_METRICS_TIMEOUT: "20" };
  const collector = new Collector(await serve(t, () => {}), "test", env);
  t.after(() => collector.close());
  await assert.rejects(collector.post(Buffer.from("a")), { name: "TimeoutError" });
});
