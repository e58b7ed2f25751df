// Tests k6/x/tcp by what its servers receive.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { REQUESTS } from "../../../../node/metrics/series/series.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { freePort } from "../../../support/free-port.ts";
import { until } from "../../../support/until.ts";
import { load } from "./support.ts";

async function listening(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: server.address().port, [Symbol.dispose]: () => server.close() };
}

const countOf = (script, metric) => script.rows(metric).reduce((sum, row) => sum + row.sum, 0);

test("k6/x/tcp keeps its iteration going until the socket closes, and closes that of a failed one", async () => {
  const connections = [];
  const serve = (socket) => {
    const connection = { text: "", isClosed: false };
    connections.push(connection);
    socket.on("close", () => (connection.isClosed = true));
    socket.on("data", (bytes) => {
      connection.text += bytes;
      if (connection.text.endsWith("?")) socket.write("yes");
      if (connection.text.endsWith("!")) socket.end();
    });
  };
  using plain = await listening(createServer(serve));
  using secure = await listening(createTlsServer({ key: KEY, cert: CERTIFICATE }, serve));
  using script = await load(`import { Socket } from "k6/x/tcp";
    export const options = { insecureSkipTLSVerify: true };
    export default async function () {
      const socket = new Socket();
      const show = ({ name, method }) => console.log(name, method, socket.ready_state);
      if (__ITER === 1) return socket.connect(${await freePort()}, "127.0.0.1").catch(show);
      if (__ITER === 0) {
        socket.on("close", () => console.log("too late"));
        await socket.connect("${plain.port}", "127.0.0.1");
        await socket.write("left open");
        throw new Error("failed");
      }
      socket.on("data", (data) => {
        sleep(0.001);
        console.log(String.fromCharCode(...data), socket.bytes_written, socket.bytes_read, socket.remote_ip);
        socket.setTimeout(5);
      });
      socket.on("timeout", () => socket.setTimeout(0).write("!"));
      socket.on("close", () => console.log("closed", socket.connected));
      await socket.connect({ host: "127.0.0.1", port: ${secure.port}, tls: true });
      await socket.write("6x", { encoding: "hex" }).catch(show);
      await socket.write("6f", { encoding: "hex" });
      socket.write(new Uint8Array([107, 63]).buffer);
    }`);
  for (let i = 0; i < 3; i++) await script.iterate();
  await until("both have closed", () => connections.every(({ isClosed }) => isClosed));
  assert.deepEqual(
    connections.map(({ text }) => text),
    ["left open", "ok?!"],
  );
  assert.deepEqual(
    script.logs.filter((line) => !/^(?:TCP error|.*failed)/.test(line)),
    ["TCPError connect disconnected", "TCPError write open", "yes 3 3 127.0.0.1", "closed false"],
  );
  assert.deepEqual(
    ["tcp_sockets", "tcp_writes", "tcp_errors"].map((name) => countOf(script, name)),
    [2, 4, 2],
  );
  const bytesOf = (key) => script.rows(REQUESTS).reduce((sum, row) => sum + row[key], 0);
  assert.deepEqual([bytesOf("bytesSent"), bytesOf("bytesReceived")], [13, 3]);
});
