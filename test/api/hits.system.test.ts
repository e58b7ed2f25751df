// Tests POST /tests and GET /stats by what the target received and responded.

import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { it, type TestContext } from "node:test";
import { type AgentConfig, startAgent } from "../../node/api/start.ts";
import { configOf } from "../agent/support.ts";
import { startTarget } from "../engine/support.ts";
import { measure } from "../support/measure.ts";
import { until } from "../support/until.ts";

async function agentOf(t: TestContext, config: Partial<AgentConfig>) {
  const served = await startAgent(configOf(config));
  t.after(() => served.leave());
  const call = async (path: string, init = {}) => {
    const response = await fetch(served.apiUrl + path, init);
    const text = await response.text();
    return { status: response.status, type: response.headers.get("content-type"), text, json: JSON.parse(text) };
  };
  return { agent: served.agent, call };
}

it("workers is echoed and never lowers the rate, however slow the target is", (t) =>
  measure(async (timed) => {
    // The target holds every response, so a limit on the requests in flight would let only that many through.
    const held: ServerResponse[] = [];
    await using target = await startTarget((_, response) => held.push(response));
    const { agent, call } = await agentOf(t, { targetUrl: `${target.url}/hit` });
    const parameters = { hits_per_sec: 20, duration_sec: 1, workers: 2 };
    const { status, json } = await call("/tests", { method: "POST", body: JSON.stringify(parameters) });
    assert.deepEqual([status, json.parameters], [202, parameters]);
    const dropped = async () => (await agent.results.summary(json.test_id)).iterations.dropped;
    const due = async () => Object.values(await dropped()).reduce((sum, count) => sum + count, target.seen.length);
    await until("all arrivals are due", async () => (await due()) >= 20);
    for (const response of held) response.end();
    const reasons = await dropped();
    timed(() => assert.equal(target.seen.length, 20, JSON.stringify(reasons)));
  }));

it("GET /stats relays the target's JSON, and explains every other response", async (t) => {
  await using other = await startTarget();
  let respond: (response: ServerResponse) => unknown;
  await using target = await startTarget((_, response) => respond(response));
  const { call } = await agentOf(t, { targetUrl: `${target.url}/api/hit?key=1` });
  const body = '{"total_hits": 9007199254740993}';
  respond = (response) => response.writeHead(200, { "content-type": "text/html" }).end(body);
  const { status, type, text } = await call("/stats?ignored=1");
  assert.deepEqual([status, type, text, target.seen], [200, "application/json; charset=utf-8", body, ["/stats"]]);
  respond = (response) => response.end('{\r\n\t"name": "\u202e\u009b"}');
  const escaped = await call("/stats");
  assert.deepEqual(escaped.json, { name: "\u202e\u009b" });
  assert.doesNotMatch(escaped.text, /[\u202e\u009b]/);
  for (const [handler, status, error] of [
    [(response) => response.writeHead(404).end("{}"), 502, /the status is 404$/],
    [(response) => response.writeHead(302, { location: other.url }).end(), 502, /redirects are not followed/],
    [(response) => response.end("<script></script>"), 502, /not JSON/],
    [(response) => response.write(Buffer.alloc(2 ** 20 + 1, " ")), 502, /larger than 1 MiB/],
    [(response) => response.destroy(), 502, /socket hang up/],
    [(response) => response.write("{"), 504, /within 3000 ms/],
  ] satisfies [typeof respond, number, RegExp][]) {
    respond = handler;
    const result = await call("/stats");
    assert.equal(result.status, status, result.text);
    assert.match(result.json.error, error);
    assert.match(result.json.hint, /--target-url/);
  }
  assert.deepEqual(other.seen, []);
});

it("GET /stats sends nothing without a target that the agent allows", async (t) => {
  await using target = await startTarget();
  const { port } = new URL(target.url);
  for (const [config, status, message] of [
    [{}, 400, /no target is configured for \/stats.*--target-url/],
    [{ targetUrl: target.url, allowTargets: ["127.0.0.2"] }, 403, /does not allow.*--allow-target/],
    [{ targetUrl: `http://localhost:${port}`, allowTargets: ["127.0.0.2"] }, 403, /does not allow/],
    [{ targetUrl: `http://user:secret@127.0.0.1:${port}` }, 400, /^(?!.*secret).*must not contain credentials/],
  ] satisfies [Partial<AgentConfig>, number, RegExp][]) {
    const result = await (await agentOf(t, config)).call("/stats");
    assert.equal(result.status, status, result.text);
    assert.match(result.text, message);
  }
  assert.deepEqual(target.seen, []);
});
