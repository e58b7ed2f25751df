// Tests that agents started with an API find each other and respond alike, and that ports in use are reported.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:net";
import { after, before, describe, it } from "node:test";
import { type ServedAgent, startAgent } from "../../node/api/start.ts";
import { configOf } from "../agent/support.ts";
import "../../node/tools/table.ts";
import { freePort } from "../support/free-port.ts";
import { until } from "../support/until.ts";

async function get(url: string | null): Promise<any> {
  return (await fetch(url!)).json();
}

const untilTwo = (agent: ServedAgent) =>
  until("the agents find each other", async () => {
    const result = await get(`${agent.apiUrl}/api/v1/members`);
    return result.members.length === 2 && result.members.every(({ share }) => share === 0.5) && result;
  });

describe("two agents", () => {
  const agents: ServedAgent[] = [];

  before(async () => {
    agents.push(await startAgent(configOf({ name: "one", listen: "127.0.0.1:0" })));
    const [, , host, , port] = agents[0]!.agent.addresses[0]!.split("/");
    agents.push(
      await startAgent(configOf({ name: "two", zone: "z", listen: "127.0.0.1:0", join: [`${host}:${port}`] })),
    );
  });

  after(() => Promise.all(agents.map((agent) => agent.leave())));

  it("know each other's name, zone and API, and carry half each", async () => {
    const [a, b] = [await untilTwo(agents[0]!), await untilTwo(agents[1]!)];
    assert.deepEqual(a.members, b.members);
    assert.notEqual(a.self, b.self);
    const two = a.members.find((member: { name: string }) => member.name === "two");
    assert.deepEqual(two, {
      id: b.self,
      name: "two",
      zone: "z",
      state: "alive",
      weight: 1,
      share: 0.5,
      api: agents[1]!.apiUrl,
      protocolLevel: 10,
      outdated: false,
    });
  });

  it("share their runs, so that one can stop a run published to the other", async () => {
    const hits = { executor: "constant-arrival-rate", rate: 1, duration: "1s", flow: [{ get: "/" }] };
    const plan = JSON.stringify({
      name: "p",
      target: "http://127.0.0.1:9",
      start: { minAgents: 3 },
      scenarios: { hits },
    });
    const published = await fetch(`${agents[0]!.apiUrl}/api/v1/runs`, { method: "POST", body: plan });
    const { run, members } = (await published.json()) as { run: string; members: number };
    assert.equal(members, 2);
    await until("the other agent knows the run", async () =>
      (await get(`${agents[1]!.apiUrl}/api/v1/runs`)).runs.some((one) => one.run === run),
    );
    const stop = await fetch(`${agents[1]!.apiUrl}/api/v1/runs/${run}/stop`, { method: "POST" });
    assert.deepEqual((await stop.json()).stopped, [run]);
  });

  it("report a departure as an event, and the departed agent's API closes", async () => {
    const left = new Promise<string>((resolve) => {
      agents[0]!.agent.listen((event) => {
        if (event.type === "left") resolve(event.name);
      });
    });
    const two = agents.pop()!;
    await two.leave();
    assert.equal(await left, "two");
    await assert.rejects(fetch(`${two.apiUrl}/livez`));
  });
});

describe("a port in use", () => {
  let taken: Server;
  let at = "";

  before(async () => {
    taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
    at = `127.0.0.1:${(taken.address() as { port: number }).port}`;
  });

  after(() => new Promise((resolve) => taken.close(resolve)));

  it("by the API gives ADDRESS_IN_USE with a hint about --api", async () => {
    await assert.rejects(startAgent(configOf({ api: at })), {
      code: "ADDRESS_IN_USE",
      message: `cannot serve the API on ${at}: the address is in use`,
      hint: /--api/,
    });
  });

  it("by the peer listener gives ADDRESS_IN_USE, and the API is closed again", async () => {
    const api = `127.0.0.1:${await freePort()}`;
    await assert.rejects(startAgent(configOf({ api, listen: at })), {
      code: "ADDRESS_IN_USE",
      message: `cannot listen for agents on ${at}: the address is in use`,
      hint: /--listen/,
    });
    await assert.rejects(fetch(`http://${api}/livez`));
  });
});

describe("a separate health port", () => {
  it("serves probes and metrics, but no other route", async () => {
    const served = await startAgent(configOf({ health: "127.0.0.1:0" }));
    try {
      for (const path of ["/livez", "/readyz", "/healthz"])
        assert.equal((await get(`${served.healthUrl}${path}`)).ok, true, path);
      assert.match(
        await (await fetch(`${served.healthUrl}/metrics`)).text(),
        /^loadswarm_swarm_members\{state="alive"\} 1$/m,
      );
      const { paths } = await get(`${served.apiUrl}/api/v1/openapi.json`);
      const others = Object.keys(paths).filter((path) => !["/livez", "/readyz", "/healthz", "/metrics"].includes(path));
      assert.ok(others.length >= 8);
      for (const path of others) {
        for (const method of Object.keys(paths[path])) {
          const url = `${served.healthUrl}${path.replace("{run}", "x")}`;
          assert.equal((await fetch(url, { method: method.toUpperCase() })).status, 404, `${method} ${path}`);
        }
      }
    } finally {
      await served.leave();
    }
    await assert.rejects(fetch(`${served.healthUrl}/livez`));
  });

  it("fails the startup if it is in use, and the API is closed again", async () => {
    const first = await startAgent(configOf({ health: "127.0.0.1:0" }));
    const health = new URL(first.healthUrl!).host;
    try {
      await assert.rejects(startAgent(configOf({ health })), { code: "ADDRESS_IN_USE", hint: /--health/ });
    } finally {
      await first.leave();
    }
  });
});

describe("without an API", () => {
  it("an agent starts and leaves, and has no URL", async () => {
    const served = await startAgent(configOf({ api: null }));
    assert.equal(served.apiUrl, null);
    await served.leave();
  });
});
