// Tests `format: lines` of the step `sse` by what a real server received and sent.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { loadPlanText } from "../../../node/loader/files/plan-file.ts";
import { MAX_EVENT_CHARS } from "../../../node/protocols/sse/event-parser.ts";
import { LineParser } from "../../../node/protocols/sse/line-parser.ts";
import { runFlow } from "../ws/support.ts";

it("each line is an event, also the last one without a line feed, unless the body is cut off", async (t) => {
  const requests = [];
  const server = createServer(async (request, response) => {
    requests.push([request.method, request.headers.accept]);
    response.writeHead(request.url === "/missing" ? 404 : 200, { "content-type": "application/x-ndjson" });
    response.write("\n");
    await setTimeout(100);
    response.write('{"n":1}\r\n\n{"n":2}\n{"n":3}', () =>
      request.url === "/cut" ? response.destroy() : response.end(),
    );
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const run = (...steps) =>
    runFlow(
      `http://127.0.0.1:${server.address().port}`,
      steps.map((step) => ({ sse: "/", format: "lines", ...step })),
    );
  const { failures, checks, total, rows } = await run(
    { json: { q: 1 }, read: "all", expect: { body: { eq: '{"n":1}\n{"n":2}\n{"n":3}' } } },
    { until: { json: { "$.n": 3 } }, headers: { accept: "application/json" } },
    { until: { count: 2 }, expect: { json: { "$.n": 2 } } },
  );
  assert.deepEqual([failures, checks, total("sse_events")], [[], [true, true], 8]);
  assert.deepEqual(requests.slice(0, 2), [
    ["POST", undefined],
    ["GET", "application/json"],
  ]);
  assert.ok(rows("sse_time_to_first_event").every(({ sketch }) => sketch.min >= 95));
  const failed = await run({ sse: "/cut" }, { sse: "/missing" }, { until: { count: 4 } });
  assert.deepEqual(failed.failures.map((text) => /^1 (\w+)/.exec(text)[1]).sort(), ["reset", "reset", "status"]);
  assert.equal(failed.total("sse_events"), 5);
});

it("the lines are the same wherever the bytes are split, and their length is limited", () => {
  const bytes = Buffer.from("\ufeffZürich\r\n \r\n\n東京 \n😀");
  for (let i = 0; i <= bytes.length; i++)
    for (let j = i; j <= bytes.length; j++) {
      const parser = new LineParser();
      const events = [[0, i], [i, j], [j]].flatMap((range) => parser.read(bytes.subarray(...range)));
      assert.equal([...events, ...parser.end()].map(({ data }) => data).join("|"), "Zürich|東京 |😀");
    }
  const parser = new LineParser();
  parser.read(Buffer.alloc(MAX_EVENT_CHARS, "a"));
  assert.equal(parser.isTooLarge, false);
  assert.deepEqual([parser.read(Buffer.from("a\n")), parser.isTooLarge], [[], true]);
});

it("a line has no type to wait for", () => {
  const load = (step) => {
    const scenarios = { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ sse: "/", ...step }] } };
    const text = JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios });
    return loadPlanText(text, { name: "p", folder: "." });
  };
  assert.throws(
    () => load({ format: "lines", until: { event: "done" } }),
    ({ faults }) => /a line has no type/.test(faults[0].message),
  );
});
