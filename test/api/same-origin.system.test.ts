// Tests which requests may command an agent. The headers are those that browsers send in each situation.

import assert from "node:assert/strict";
import { request } from "node:http";
import { after, before, it } from "node:test";
import { type ServedAgent, startAgent } from "../../node/api/start.ts";
import { configOf } from "../agent/support.ts";
import { startProxy } from "../mesh/support.ts";
import { loadswarm } from "../support/cli.ts";

const PLAN = JSON.stringify({
  name: "waits",
  target: "http://127.0.0.1:9",
  start: { minAgents: 2 },
  scenarios: { s: { executor: "constant-vus", vus: 1, duration: "1s", flow: [{ get: "/" }] } },
});
const FORM = { "content-type": "application/x-www-form-urlencoded" };
const NAVIGATION = { "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" };

let served: ServedAgent;
let url: string;
let port: number;

before(async () => {
  served = await startAgent(configOf());
  url = served.apiUrl!;
  port = Number(new URL(url).port);
});
after(() => served.leave());

function statusOf(method: string, url: string, headers: Record<string, string>) {
  return new Promise((resolve, reject) => {
    request(url, { method, headers, agent: false }, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .end();
  });
}

async function publish(): Promise<string> {
  const published = await served.agent.commands.publish(PLAN, null);
  assert.ok(published.ok);
  return published.run.spec.id;
}

const isStopped = (id: string) =>
  served.agent.results.runs().some(({ run, state }) => run === id && state === "stopped");

/** Asks the agent to stop a waiting run, and returns the status and whether the run was stopped. */
async function stop(headers: Record<string, string>, origin = url) {
  const run = await publish();
  return [await statusOf("POST", `${origin}/api/v1/stop`, headers), isStopped(run)];
}

for (const [what, headers] of [
  ["another site", () => ({ origin: "https://other.example" })],
  ["another port", () => ({ origin: `http://127.0.0.1:${port + 1}` })],
  ["the default port", () => ({ origin: "http://127.0.0.1" })],
  ["another name with the same port", () => ({ origin: `http://localhost:${port}` })],
  ["another loopback address", () => ({ origin: `http://127.0.0.2:${port}` })],
  ["a file or a sandbox", () => ({ origin: "null" })],
  ["a name that was rebound to loopback", () => ({ host: "other.example", origin: "http://other.example" })],
  ["the same site, without Origin", () => ({ "sec-fetch-site": "same-site" })],
  ["another site, without Origin", () => ({ "sec-fetch-site": "cross-site" })],
  ["another port that posts a form", () => ({ ...FORM, ...NAVIGATION, "sec-fetch-site": "same-site" })],
  ["another port that posts a form in an old browser", () => ({ ...FORM, referer: "http://127.0.0.1:3000/" })],
] as const) {
  it(`a page of ${what} cannot stop a run`, async () => assert.deepEqual(await stop(headers()), [403, false]));
}

for (const [what, headers] of [
  ["curl with -d", () => FORM],
  ["the agent's own page", () => ({ origin: url, referer: url, "sec-fetch-site": "same-origin" })],
  ["its page under the name localhost", () => ({ host: `LocalHost:${port}`, origin: `http://localhost:${port}` })],
  ["its page over IPv6", () => ({ host: `[::1]:${port}`, origin: `http://[::1]:${port}` })],
] as const) {
  it(`${what} can stop a run`, async () => assert.deepEqual(await stop(headers()), [200, true]));
}

it("pages and the command line work through a forwarded port with another number", async () => {
  await using proxy = await startProxy({ host: "127.0.0.1", port });
  const origin = `http://127.0.0.1:${proxy.at.port}`;
  assert.deepEqual(await stop({ origin: url }, origin), [403, false]);
  assert.deepEqual(await stop({ origin, "sec-fetch-site": "same-origin" }, origin), [200, true]);
  const run = await publish();
  const { code, stderr } = await loadswarm("stop", run, "--to", origin);
  assert.equal(code, 0, stderr);
  assert.ok(isStopped(run));
});

it("another origin may link to a page, but may not embed or fetch it", async () => {
  const get = (headers: Record<string, string>) => statusOf("GET", `${url}/`, headers);
  assert.equal(await get({ ...NAVIGATION, "sec-fetch-site": "none" }), 200);
  assert.equal(await get({ ...NAVIGATION, "sec-fetch-site": "cross-site", referer: "https://other.example/" }), 200);
  assert.equal(await get({ ...NAVIGATION, "sec-fetch-site": "same-site", "sec-fetch-dest": "iframe" }), 403);
  assert.equal(await get({ "sec-fetch-site": "same-site", "sec-fetch-mode": "no-cors" }), 403);
  assert.equal(await get({ ...NAVIGATION, host: "other.example" }), 403);
});
