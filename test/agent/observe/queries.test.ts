// Tests how the answers of a Prometheus server are read.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { ask } from "../../../node/agent/observe/queries.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import { HttpDriver } from "../../../node/protocols/http/driver.ts";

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
    const driver = new HttpDriver(new TargetGuard({ loopbackOnly: true }));
    const prometheus = { url: `http://127.0.0.1:${server.address().port}`, queries: { a: "up" } };
    const asked = ask(prometheus, 1500, { driver, secrets: {} }, new AbortController().signal);
    assert.deepEqual(await asked.finally(() => driver.close()), [["a", expected]]);
    assert.deepEqual(urls, ["/api/v1/query?query=up&time=1.500&nocache=1"]);
  });
