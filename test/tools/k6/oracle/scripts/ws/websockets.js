// The sockets of k6/websockets run in the event loop, and hold their iteration open.
import { Blob, WebSocket } from "k6/experimental/websockets";
import http from "k6/http";
import { report } from "../lib/report.js";

const HOST = `127.0.0.1:${__ENV.PORT}`;
const next = (socket, type) => new Promise((resolve) => (socket[`on${type}`] = resolve));

export default async function () {
  const socket = new WebSocket(`ws://${HOST}/echo`, ["v1", "v2"], { headers: { "x-app": "chat" } });
  const seen = [socket.readyState];
  try {
    socket.send("too early");
  } catch (error) {
    seen.push(error.message);
  }
  socket.binaryType = "arraybuffer";
  socket.addEventListener("message", () => seen.push(http.get(`http://${HOST}/in-listener`).status));
  await next(socket, "open");
  seen.push(socket.readyState, socket.protocol, socket.url);
  socket.send("grüße");
  socket.send(new Uint8Array([1, 2]));
  const { type, data, origin, target } = await next(socket, "message");
  seen.push(type, data, origin, target === socket, [...new Uint8Array((await next(socket, "message")).data)]);
  socket.binaryType = "blob";
  socket.send(await new Blob(["a", new Uint8Array([98])]).arrayBuffer());
  const blob = (await next(socket, "message")).data;
  seen.push(blob.size, await blob.text(), await blob.slice(1).text());
  socket.ping();
  seen.push((await next(socket, "pong")).type);
  socket.close();
  seen.push(socket.readyState, (await next(socket, "close")).type, socket.readyState);
  report(seen);

  const failing = (path, then) => {
    const other = new WebSocket(`ws://${HOST}/${path}`);
    other.addEventListener("open", () => other.send("[4003]"));
    other.addEventListener("error", (event) => report(event.error));
    other.addEventListener("close", then);
  };
  failing("login", () => failing("script", () => report("closed")));
}
