// Tests WebSocket steps against a server of the `ws` library, by what it counted.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startWebSocketServer } from "../../../support/servers/websocket.ts";
import { failuresOf, type Swarm, until } from "../swarm.ts";

export default (swarm: Swarm, rateSwarm: Swarm) => {
  it("counts the sessions and messages that the server counts", async () => {
    using server = await startWebSocketServer();
    const times = (flow) => ({ executor: "per-vu-iterations", vus: 6, iterations: 5, flow });
    const echo = { json: { vu: "{{ vu }}" }, wait: { json: { "$.vu": "{{ vu }}" } } };
    const summary = await swarm.run({
      name: "ws-count",
      target: server.url,
      scenarios: {
        each: times([{ ws: "/each" }, { ws: "/each", ...echo }, { ws: "/each", close: true }]),
        kept: times([{ ws: "/kept", keep: "vu", ...echo }]),
      },
      thresholds: { "ws_sessions{scenario:kept}": ["count==6"], ws_connecting: ["max<30000"] },
    });
    const { metrics, agents, verdict } = summary;
    assert.deepEqual([failuresOf(summary), agents.reported, verdict], [[], 3, "pass"]);
    assert.deepEqual([server.sessions.length, server.messages().length], [36, 60]);
    const counted = ["ws_sessions", "ws_session_duration", "ws_msgs_sent", "ws_msgs_received"];
    assert.deepEqual(
      counted.map((name) => metrics[name].count),
      [36, 36, 60, 60],
    );
    assert.deepEqual(new Set(await server.closeCodes()), new Set([1000]));
  });

  it("counts errors while a killed server is away, and reconnects", async () => {
    using first = await startWebSocketServer();
    const flow = [{ ws: "/", keep: "vu", size: 100, wait: true }];
    const devices = { executor: "constant-arrival-rate", rate: "30/s", connections: 6, duration: "2m", flow };
    const run = await rateSwarm.publish({ name: "ws-killed", target: first.url, scenarios: { devices } });
    await until(() => first.sessions.length >= 6, "all devices are connected");
    first.kill();
    const isRefused = async () => (await rateSwarm.summary(run)).failures.some(({ kind }) => kind === "refused");
    await until(isRefused, "a connection is refused");
    using second = await startWebSocketServer({ port: first.port });
    await until(() => second.sessions.filter(({ messages }) => messages.length > 0).length >= 6, "all are back");
    const summary = await rateSwarm.stop(run);
    assert.match(failuresOf(summary).join("\n"), /^refused: ECONNREFUSED.*(\nreset: .*)+$/);
    const { total, failed, unanswered } = summary.requests;
    const received = first.messages().length + second.messages().length;
    // Each connection may have had one message in flight when the server died.
    assert.ok(received >= total - failed && received <= total - failed + unanswered + 6, `${received} of ${total}`);
  });
};
