// Tests how the answers of a Prometheus server are read.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { PrometheusClient } from "../../../node/agent/observe/queries.ts";

const vector = (...values) => ({ resultType: "vector", result: values.map((value) => ({ value: [1, value] })) });

for (const [name, body, expected] of [
  ["infinity", { data: vector("+Inf") }, Infinity],
  ["no series", { data: vector() }, "gives no series"],
  ["a warning", { data: vector("1"), warnings: ["b is away"] }, "got only a partial answer: b is away"],
  [
    "isPartial",
    { data: vector("1"), isPartial: true },
    "got only a partial answer: a part of the store did not respond",
  ],
  ["mere hints", { data: vector("1"), isPartial: false, warnings: ["PromQL info: x"], infos: ["y"] }, 1],
])
  it(`an answer with ${name} gives ${expected}`, async () => {
    const urls = [];
    await using server = createServer((request, response) => {
      urls.push(request.url);
      response.end(JSON.stringify({ status: "success", ...body }));
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const prometheus = { url: `http://127.0.0.1:${server.address().port}`, queries: { a: "up" } };
    const client = new PrometheusClient(prometheus, { guard: { loopbackOnly: true }, readSecrets: async () => ({}) });
    const asked = client.ask(prometheus.queries, 1500, new AbortController().signal);
    assert.deepEqual(await asked.finally(() => client.close()), [["a", expected]]);
    assert.deepEqual(urls, ["/api/v1/query?query=up&time=1.500&nocache=1"]);
  });
