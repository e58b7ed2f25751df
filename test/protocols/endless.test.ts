// Tests that one connection holds a bounded amount of what a target sends without end, or never reads.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createHttpsServer } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { dirname } from "node:path";
import { it } from "node:test";
import { WebSocketServer } from "ws";
import { WriteBacklog } from "../../node/net/write-backlog.ts";
import { framed } from "../../node/protocols/grpc/framing.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { TEST_PROTO } from "../support/servers/grpc.ts";
import { until } from "../support/until.ts";
import { load } from "../tools/k6/runtime/support.ts";
import { started } from "./support.ts";
import { runFlow } from "./ws/support.ts";

const MIB = 2 ** 20;
const TEXT = Buffer.alloc(MIB / 4, "x");
/** These are more than the kernel's buffers hold. */
const MESSAGES = 200;

const READERS = {
  WebSocket: {
    serve(pour) {
      const server = createHttpsServer({ key: KEY, cert: CERTIFICATE });
      new WebSocketServer({ server }).on("connection", (socket) =>
        pour(
          (done) => socket.send(TEXT, done),
          () => socket.close(1000),
        ),
      );
      return server;
    },
    source: `import ws from "k6/ws";
      export default () => ws.connect("wss://" + __ENV.AT, (socket) => socket.on("binaryMessage", take));`,
  },
  "gRPC stream": {
    serve: (pour) =>
      createHttp2Server((_, response) => {
        const message = framed(Buffer.concat([Buffer.of(0x0a, 0x80, 0x80, 0x10), TEXT]));
        response.addTrailers({ "grpc-status": "0" });
        pour(
          (done) => response.write(message, done),
          () => response.end(),
        );
      }),
    source: `import { Client, Stream } from "k6/net/grpc";
      const client = new Client();
      client.load([${JSON.stringify(dirname(TEST_PROTO))}], "test.proto");
      export default function () {
        client.connect(__ENV.AT, { plaintext: true });
        const stream = new Stream(client, "test.Test/Count");
        stream.on("data", take);
        stream.write({});
      }`,
  },
};

for (const [name, { serve, source }] of Object.entries(READERS))
  it(`a script's ${name} stops reading while a handler blocks, and loses no message`, async (t) => {
    let [sent, quietChecks, blocked] = [0, 0, null];
    const pour = (write, end) => {
      quietChecks = 0;
      if (sent++ < MESSAGES) write(() => pour(write, end));
      else end();
    };
    const target = await started(t, serve(pour));
    const blocker = await started(
      t,
      createServer((_, response) => (blocked = response)),
    );
    using script = await load(
      `${source} let count = 0;
      function take() {
        if (++count === 1) http.get("http://127.0.0.1:${blocker.port}");
        if (count === ${MESSAGES - 8}) sleep(0.05);
        if (count >= ${MESSAGES}) console.log(count);
      }`,
      { env: { AT: `127.0.0.1:${target.port}` }, planned: { tls: { insecure: true } } },
    );
    const ended = script.iterate();
    await until("the target can write no more", () => blocked !== null && ++quietChecks > 10);
    const sentMeanwhile = sent;
    blocked.end();
    await ended;
    assert.deepEqual([script.logs, script.rows("failures")], [[String(MESSAGES)], []]);
    assert.ok(sentMeanwhile < MESSAGES, "the client read everything");
  });

it("a burst of writes is limited at once", () => {
  assert.equal(new WriteBacklog().errorAt(100 * MIB), null);
  assert.equal(new WriteBacklog().errorAt(129 * MIB).kind, "generator");
});

it("a Redis reply without end closes its connection", async (t) => {
  const server = createTcpServer((socket) =>
    socket
      .on("error", () => {})
      .once("data", () => {
        socket.write("$500000000\r\n");
        for (let i = 0; i < 4 * 65; i++) socket.write(TEXT);
        socket.end();
      }),
  );
  const { failures } = await runFlow(`redis://127.0.0.1:${(await started(t, server)).port}`, [{ redis: "PING" }]);
  assert.deepEqual(failures, ["1 too_large: the reply is larger than 64 MiB"]);
});
