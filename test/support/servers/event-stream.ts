// Starts a server of server-sent events on loopback, which counts what it sends.

import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

/**
 * The query says what a stream does: it waits `first` ms, sends `events` events `gap` ms apart, the last of which has
 * the type "done", and `then` ends, drops its connection or stays open. `/login` needs the token "right".
 */
export async function startEventServer({ http2 = false } = {}) {
  const requests = [];
  const streams = new Set();
  const counts = { events: 0 };
  async function serve(request, response) {
    const { method, url, headers } = request;
    const { pathname, searchParams: query } = new URL(url, "http://server");
    const closed = once(response, "close");
    requests.push({ method, url, headers, body: await text(request), port: request.socket.remotePort, closed });
    if (pathname === "/hang") return;
    if (pathname === "/page") return response.end("a page");
    if (pathname === "/moved") return response.writeHead(302, { location: "/?events=1" }).end("data: no event\n\n");
    if (pathname === "/login" && headers.authorization !== "Bearer right") return response.writeHead(401).end("no way");
    response.writeHead(200, { "content-type": "text/event-stream; charset=utf-8" }).write(": open\n\n");
    const events = Number(query.get("events"));
    for (let n = 1; n <= events; n++) {
      await sleep(Number(query.get(n === 1 ? "first" : "gap")));
      response.write(`${n === events ? "event: done\n" : ""}id: ${n}\ndata: {"n":${n}}\n\n`);
      counts.events++;
    }
    if (query.get("then") === "drop") setTimeout(() => request.socket.destroy(), 20);
    else if (query.get("then") !== "stay") response.end();
  }
  const server = (http2 ? createHttp2Server : createServer)((...args) => serve(...args).catch(() => {}));
  server.on("connection", (stream) => streams.add(stream));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    requests,
    counts,
    [Symbol.dispose]() {
      server.close();
      for (const stream of streams) stream.destroy();
    },
  };
}
