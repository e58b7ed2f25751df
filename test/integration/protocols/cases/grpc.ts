// Tests gRPC on three agents by what the official server for Python has counted.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { loadswarm } from "../../../support/cli.ts";
import { protosFor, skip, startGrpc, TEST_PROTO } from "../../../support/servers/grpc.ts";
import { failuresOf, type Swarm, until } from "../swarm.ts";

const plan = (name, target, load, flow, protos = protosFor("Echo", "Count", "Chat")) => ({
  name: `grpc-${name}`,
  target,
  protos,
  scenarios: { s: { ...load, flow } },
});

export default (swarm: Swarm) => {
  it("grpc: the server counts the calls and messages that the swarm reports", { skip }, async () => {
    using server = await startGrpc({ reflection: "v1" });
    const flow = [
      { grpc: "test.Test/Echo", message: { number: "{{ vu }}" } },
      { grpc: "test.Test/Count", message: { number: 3 }, expect: { messages: 3 } },
      { grpc: "test.Test/Chat", stream: { repeat: 2, awaitReply: true } },
    ];
    const load = { executor: "per-vu-iterations", vus: 6, iterations: 5 };
    const summary = await swarm.run(plan("count", server.origin, load, flow, { reflect: true }));
    const { requests, metrics, agents, iterations } = summary;
    const { calls, sent, received, reflections } = await server.counts();
    assert.deepEqual([failuresOf(summary), agents.reported], [[], 3]);
    assert.ok(
      iterations.completed === 30 && reflections <= 3,
      `${iterations.completed} iterations, ${reflections} reflections`,
    );
    assert.deepEqual([calls, sent], [requests.total, metrics.grpc_streams_msgs_received.count]);
    // The server does not count the request of Count as a message of a stream.
    assert.equal(received + iterations.completed, metrics.grpc_streams_msgs_sent.count);
  });

  it("grpc: a refused login and a server that never replies are failures with their reasons", { skip }, async () => {
    using server = await startGrpc();
    const flow = [
      { grpc: "test.Test/Echo", auth: { bearer: "expired" } },
      { grpc: "test.Test/Chat", metadata: { sleep: 60 }, timeout: "5s" },
    ];
    const load = { executor: "per-vu-iterations", vus: 3, iterations: 1 };
    const summary = await swarm.run(plan("refused", server.origin, load, flow));
    assert.deepEqual([summary.requests.total, summary.requests.failed, (await server.counts()).calls], [6, 6, 6]);
    // The server knows the deadline too, and may be the first to end the call.
    const others = failuresOf(summary).filter((line) => !/^timeout: |DEADLINE_EXCEEDED|CANCEL/.test(line));
    assert.deepEqual(others, ["status: UNAUTHENTICATED: wrong token"]);
  });

  it("grpc: open streams fail when the server is killed, and later calls are refused", { skip }, async () => {
    using server = await startGrpc();
    const flow = [
      { grpc: "test.Test/Chat", stream: { repeat: 1000, interval: "50ms" }, timeout: "2m" },
      { think: "200ms" },
    ];
    const run = await swarm.publish(
      plan("killed", server.origin, { executor: "constant-vus", vus: 3, duration: "2m" }, flow),
    );
    await until(async () => (await server.counts()).received > 10, "messages arrive");
    server.kill();
    const isRefused = (line) => line.startsWith("refused: ECONNREFUSED");
    await until(async () => failuresOf(await swarm.summary(run)).some(isRefused), "errors are counted");
    const summary = await swarm.stop(run);
    assert.ok(
      failuresOf(summary).some((line) => line.startsWith("reset: ")),
      failuresOf(summary).join(),
    );
    assert.equal(summary.requests.failed, summary.requests.total);
  });

  it("grpc: a script's .proto files travel to its sandbox, and thresholds have k6's meaning", { skip }, async (t) => {
    using server = await startGrpc({ reflection: "v1" });
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-grpc-script-"));
    t.after(() => rmSync(folder, { recursive: true }));
    mkdirSync(join(folder, "api"));
    copyFileSync(TEST_PROTO, join(folder, "api/test.proto"));
    const thresholds = { "grpc_req_duration{status:0,method:Echo}": ["max>0"], http_reqs: ["count==0"] };
    writeFileSync(
      join(folder, "main.js"),
      `import { Client, Stream } from "k6/net/grpc";
      export const options = ${JSON.stringify({ vus: 2, iterations: 6, thresholds })};
      const [loaded, reflected] = [new Client(), new Client()];
      loaded.load(["none", "api"], "test.proto");
      export default function () {
        loaded.connect("${server.address}", { plaintext: true });
        reflected.connect("${server.address}", { plaintext: true, reflect: true });
        const { message } = loaded.invoke("test.Test/Echo", { number: 4 });
        new Stream(reflected, "test.Test/Count").write(message);
      }`,
    );
    const { stdout, stderr, code } = await loadswarm("run", join(folder, "main.js"), "--workers", "1", "--json", "-");
    assert.equal(code, 0, stderr);
    const { metrics } = JSON.parse(stdout);
    const { calls, sent } = await server.counts();
    assert.deepEqual([calls, sent], [12, 24]);
    assert.deepEqual([metrics.grpc_req_duration.count, metrics.grpc_streams_msgs_received.count], [12, 24]);
  });
};
