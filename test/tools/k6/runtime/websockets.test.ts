// Tests what the oracle cannot compare with k6: how a script's WebSockets meet the lease, the guard and interruptions.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { RequestError } from "../../../../node/metrics/errors/outcome.ts";
import { REQUESTS } from "../../../../node/metrics/series/series.ts";
import { gateOf } from "../../../engine/support.ts";
import { startWebSocketServer } from "../../../support/servers/websocket.ts";
import { load } from "./support.ts";

/** Each source connects to `__ENV.URL`, and calls `opened(socket)`, `received(socket, text)` and `closed(code)`. */
const MODULES = {
  "k6/ws": `import ws from "k6/ws";
    export default function () {
      const { status } = ws.connect(__ENV.URL, (socket) => {
        socket.on("open", () => opened(socket));
        socket.on("message", (text) => received(socket, text));
        socket.on("close", closed);
      });
      if (status !== 101) closed(1006);
    }`,
  "k6/websockets": `import { WebSocket } from "k6/websockets";
    export default function () {
      const socket = new WebSocket(__ENV.URL);
      socket.onopen = () => opened(socket);
      socket.onmessage = ({ data }) => received(socket, data);
      socket.onclose = ({ code }) => closed(code);
    }`,
};

async function until(condition) {
  while (!condition()) await sleep(5);
}

for (const [name, source] of Object.entries(MODULES)) {
  const start = (URL, { opened = "", received = "", ...settings } = {}) =>
    load(
      `${source} let count = 0; function opened(socket) { ${opened} } function received(socket, text) { ${received} }
      function closed(code) { console.log("closed", code); }`,
      { env: { URL }, ...settings },
    );

  describe(name, () => {
    it("lets other VUs run during a burst of messages", async () => {
      using server = await startWebSocketServer();
      const burst = 'for (let i = 0; i < 200; i++) socket.send("a");';
      using script = await start(server.url, {
        opened: burst,
        received: 'console.log("got"); if (++count === 200) socket.close(4000);',
      });
      let [seen, most] = [0, 0];
      const ended = script.iterate();
      for (; seen < 200; seen = script.logs.length) {
        await setImmediate();
        most = Math.max(most, script.logs.length - seen);
      }
      await ended;
      assert.ok(most <= 40, String(most));
    });

    it("holds messages back while the lease has lapsed, and then sends them before it closes", async () => {
      using server = await startWebSocketServer();
      const lease = { isBack: false };
      const gate = gateOf(() => server.sessions.length === 0 || lease.isBack);
      using script = await start(server.url, {
        gate,
        opened: 'socket.send("a"); socket.send("b"); socket.close(4000);',
      });
      const ended = script.iterate();
      await until(() => gate.waiting > 0);
      await sleep(30);
      assert.deepEqual(server.messages(), []);
      lease.isBack = true;
      gate.release(10);
      await ended;
      assert.deepEqual([await server.closeCodes(), server.messages()], [[4000], ["a", "b"]]);
      const { bytesRead } = server.sessions[0].stream;
      assert.deepEqual(
        script.rows(REQUESTS).map(({ count, bytesSent }) => [count, bytesSent]),
        [[0, bytesRead]],
      );
    });

    it("closes the connection of an iteration that is interrupted or throws, and the VU goes on", async () => {
      using server = await startWebSocketServer();
      const received = "[() => sleep(60), () => null.x, () => socket.close(1000)][__ITER]();";
      using script = await start(server.url, { opened: 'socket.send("a");', received });
      const { iteration } = script.start();
      await until(() => script.rows("ws_msgs_received").length > 0);
      iteration.interrupt();
      await script.iterate();
      await script.iterate();
      assert.deepEqual(await server.closeCodes(), [1001, 1001, 1000]);
      assert.deepEqual(script.ledger(), { started: 3, completed: 2, interrupted: 1, dropped: 0 });
      assert.match(script.logs.join(), /TypeError.*main\.js.*closed 1000$/s);
    });

    it("gives a slow handler every message of a burst, in order", async () => {
      using server = await startWebSocketServer();
      using script = await start(`${server.url}/script`, {
        opened: "socket.send(JSON.stringify([...Array.from({ length: 3000 }, (_, i) => `${i}`.padEnd(99)), 4000]));",
        received: "if (Number(text) !== count++) console.log(text); if (count === 1) sleep(0.1);",
      });
      await script.iterate();
      assert.deepEqual([script.logs, script.rows("ws_msgs_received")[0].sum], [["closed 4000"], 3000]);
    });

    it("lists a killed server and a refused connection among the failures", async () => {
      using server = await startWebSocketServer();
      using script = await start(server.url, { opened: 'socket.send("a");' });
      const ended = script.iterate();
      await until(() => script.rows("ws_msgs_received").length > 0);
      server.kill();
      await ended;
      await script.iterate();
      assert.deepEqual(script.logs, ["closed 1006", name === "k6/ws" ? "closed 1006" : "closed undefined"]);
      assert.deepEqual(
        script
          .rows("failures")
          .map(({ kind }) => kind)
          .sort(),
        ["refused", "reset"],
      );
    });

    it("drops an iteration whose host the guard refuses", async (t) => {
      using server = await startWebSocketServer();
      using script = await start(server.url);
      t.mock.method(script.context.protocols.guard, "refusalOfHost", () => new RequestError("blocked", "not allowed"));
      await script.iterate();
      assert.deepEqual([server.handshakes, script.ledger().dropped], [[], 1]);
      assert.deepEqual(script.logs, ["The script sends to 127.0.0.1, which is refused: not allowed"]);
    });

    it("advises --allow-target by the refusal's code, whatever its words", async (t) => {
      using server = await startWebSocketServer();
      using script = await start(server.url);
      t.mock.method(
        script.context.protocols.guard,
        "refusalOfHost",
        () => new RequestError("blocked", "no", "NOT_ALLOWED"),
      );
      await script.iterate();
      assert.match(script.logs.join(), /allow it with --allow-target 127\.0\.0\.1$/);
    });
  });
}

it("k6/websockets sends a Blob, and reads one as a stream", async () => {
  using server = await startWebSocketServer();
  using script = await load(`import { Blob, WebSocket } from "k6/websockets";
    export default function () {
      const socket = new WebSocket("${server.url}");
      socket.onopen = () => socket.send(new Blob(["a", new Uint8Array([0, 98]).subarray(1)]));
      socket.onmessage = async ({ data }) => {
        console.log((await data.stream().getReader().read()).value.join());
        socket.close();
      };
    }`);
  await script.iterate();
  assert.deepEqual([server.messages(), script.logs], [[Buffer.from("ab")], ["97,98"]]);
});
