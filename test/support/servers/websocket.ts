// Starts a WebSocket server of the `ws` library on loopback, which records what it receives.

import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { WebSocketServer } from "ws";

/** The first part of a path says what the server does with a connection. On any other path it echoes. */
const ROUTES = {
  silent() {},
  /** Each message is a JSON list of the replies that it wants. A number closes the connection with that code. */
  script(socket) {
    socket.on("message", (data) => {
      for (const each of JSON.parse(data)) {
        if (typeof each === "number") socket.close(each, "as asked");
        else if (each === "drop") socket.terminate();
        else if (each === "reset") socket._socket.resetAndDestroy();
        else if (each === "invalid") socket._socket.write(Buffer.from([0x83, 0]));
        else if (each === "ping") socket.ping("there?");
        else socket.send(typeof each === "string" ? each : JSON.stringify(each));
      }
    });
  },
  greet(socket) {
    socket.send("hello");
    ROUTES.script(socket);
  },
};

function echo(socket) {
  socket.on("message", (data, binary) => socket.send(data, { binary }));
}

/** Serves the upgrades of an HTTP server. `/login` needs the password "right", and `/hang` is never answered. */
export function acceptWebSockets(server, onHandshake = (_request) => {}) {
  const sessions = [];
  const sockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: { threshold: 0 },
    handleProtocols: (offered) => [...offered].at(-1),
  });
  sockets.on("headers", (headers, { url }) => url.includes("cookie") && headers.push("Set-Cookie: seat=7; Path=/"));
  server.on("upgrade", (request, stream, head) => {
    const { url, headers } = request;
    const route = url.split(/[/?]/)[1];
    onHandshake(request);
    stream.on("error", () => {});
    if (route === "hang") return;
    if (route === "login" && !/right/.test(Buffer.from(headers.authorization?.slice(6) ?? "", "base64").toString()))
      return stream.end("HTTP/1.1 401 Unauthorized\r\nContent-Length: 6\r\n\r\nno way");
    if (route === "page") return stream.end("HTTP/1.1 200 OK\r\n\r\na page");
    sockets.handleUpgrade(request, stream, head, (socket) => {
      const closed = new Promise((resolve) => socket.on("close", resolve));
      const session = { url, headers, stream, messages: [], pongs: 0, closed };
      sessions.push(session);
      socket.on("message", (data, isBinary) => session.messages.push(isBinary ? data : String(data)));
      socket.on("pong", () => session.pongs++).on("error", () => {});
      (ROUTES[route] ?? echo)(socket);
    });
  });
  return sessions;
}

/** `tls` has a key and a certificate. `kill` drops all connections without a close frame, as a dying process does. */
export async function startWebSocketServer({ port = 0, tls = undefined } = {}) {
  const respond = (_, response) => response.setHeader("set-cookie", "user=ada").end("ok");
  const server = tls === undefined ? createServer(respond) : createSecureServer(tls, respond);
  const handshakes = [];
  const sessions = acceptWebSockets(server, ({ url }) => handshakes.push(url));
  const streams = new Set();
  server.on("connection", (stream) => streams.add(stream.on("close", () => streams.delete(stream))));
  await once(server.listen(port, "127.0.0.1"), "listening");
  const kill = () => {
    server.close();
    for (const stream of streams) stream.destroy();
  };
  return {
    port: server.address().port,
    url: `${tls === undefined ? "ws" : "wss"}://127.0.0.1:${server.address().port}`,
    handshakes,
    sessions,
    messages: () => sessions.flatMap(({ messages }) => messages),
    closeCodes: () => Promise.all(sessions.map(({ closed }) => closed)),
    kill,
    [Symbol.dispose]: kill,
  };
}
