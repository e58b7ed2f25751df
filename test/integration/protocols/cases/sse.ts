// Tests event streams against a real server, by what it counted.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startEventServer } from "../../../support/servers/event-stream.ts";
import { failuresOf, type Swarm, until } from "../swarm.ts";

const times = (iterations, step) => ({ a: { executor: "per-vu-iterations", vus: 6, iterations, flow: [step] } });

export default (swarm: Swarm) => {
  it("counts the streams and events that the server counts", async () => {
    using server = await startEventServer();
    const summary = await swarm.run({
      name: "sse-count",
      target: server.url,
      scenarios: times(3, { sse: "/?events=4&first=30&gap=5&then=stay", until: { event: "done" } }),
      thresholds: { sse_time_to_first_event: ["min>=29"], sse_events: ["count==72"] },
    });
    const { metrics, agents, requests, verdict } = summary;
    assert.deepEqual([failuresOf(summary), agents.reported, verdict], [[], 3, "pass"]);
    assert.deepEqual([server.requests.length, requests.total, server.counts.events], [18, 18, 72]);
    assert.deepEqual([metrics.sse_time_to_first_event.count, metrics.sse_time_between_events.count], [18, 54]);
  });

  it("fails the streams of a server that is killed", async () => {
    const server = await startEventServer();
    const scenarios = times(2, { sse: "/?events=1&then=stay", timeout: "2m" });
    const ended = swarm.run({ name: "sse-killed", target: server.url, scenarios });
    await until(() => server.counts.events === 6, "all streams are open").finally(() => server[Symbol.dispose]());
    const { errors } = await ended;
    assert.deepEqual(Object.fromEntries(errors.map(({ kind, count }) => [kind, count])), { refused: 6, reset: 6 });
  });
};
