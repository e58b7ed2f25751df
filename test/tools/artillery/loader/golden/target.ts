// A server that records what an Artillery file sends, in a form that is the same for every run of that file.

import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { WebSocketServer } from "ws";

/** These headers name the client, or frame the message. */
const IGNORED = /^(?:host|connection|content-length|transfer-encoding|sec-websocket-(?:key|version|extensions))$/;
const OWN_AGENT = /^(?:Artillery \(|got \(|loadswarm\/)/;
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g;
const ITEM = {
  id: 7,
  name: 'a "b" & c/d',
  ok: true,
  tags: ["x", "y"],
  owner: { "user-id": 3, mail: "a@b.test" },
  same: [{ n: 5 }, { n: 5 }],
  next: "/page/2?q=a%20b",
};
const PAGE = '<ul><li><a href="/one">1</a><li><a href="/two">2</a></ul><input name="csrf" value="K-42">';

/** Random values stand between `~`. Only their shape is kept. */
function masked(text, uuids) {
  return text
    .replace(UUID, (uuid) => `uuid${uuids.includes(uuid) ? uuids.indexOf(uuid) : uuids.push(uuid) - 1}`)
    .replace(/~([\w]+)~/g, (_, value) => `~${value.length} characters~`)
    .replace(/^00-(\w\w)[\da-f]{30}-[\da-f]{16}-/, "00-$1…-");
}

/** Forms are decoded, because `+` and `%20` mean the same there, and boundaries are random. */
async function bodyOf(bytes, type = "") {
  if (type.startsWith("application/x-www-form-urlencoded")) return JSON.stringify([...new URLSearchParams(`${bytes}`)]);
  if (!type.startsWith("multipart/")) return `${bytes}`;
  const form = await new Response(bytes, { headers: { "content-type": type } }).formData();
  const hashOf = async (file) =>
    createHash("sha1")
      .update(await file.bytes())
      .digest("hex");
  const parts = [...form].map(async ([name, part]) =>
    typeof part === "string" ? [name, part] : [name, part.name, part.type, await hashOf(part)],
  );
  return JSON.stringify(await Promise.all(parts));
}

function headerLines(headers) {
  return Object.entries(headers)
    .filter(([name, value]) => !IGNORED.test(name) && !(name === "user-agent" && OWN_AGENT.test(value)))
    .map(([name, value]) => `${name}: ${value.replace(/boundary=.*/, "boundary=…")}`)
    .toSorted();
}

async function respond(request, response, { pathname, searchParams }) {
  const json = (value, headers = {}) => {
    const zips = /gzip/.test(request.headers["accept-encoding"] ?? "");
    response.writeHead(200, {
      "content-type": "application/json",
      ...(zips && { "content-encoding": "gzip" }),
      ...headers,
    });
    response.end(zips ? gzipSync(JSON.stringify(value)) : JSON.stringify(value));
  };
  await sleep(Number(searchParams.get("delay") ?? 0));
  const route = pathname.split("/").at(-1);
  if (searchParams.has("set")) response.setHeader("set-cookie", searchParams.get("set"));
  if (route === "reset") request.socket.destroy();
  else if (route === "item") json(ITEM, { "x-token": "T-1", "x-cache": "Hit from edge" });
  else if (route === "odd") json({ zero: 0, no: false, empty: "", word: "false", list: [], box: { none: null } });
  else if (route === "login") json({ token: "S3" }, { "set-cookie": "sid=s1; Path=/" });
  else if (route === "secure") json({}, { "set-cookie": ["safe=1; Path=/; Secure", "plain=2; Path=/"] });
  else if (route === "page") response.writeHead(200, { "content-type": "text/html" }).end(PAGE);
  else if (route === "moved") response.writeHead(302, { location: "/arrived" }).end();
  else response.writeHead(Number(searchParams.get("status") ?? 200), { "content-type": "text/plain" }).end("fine");
}

/** `connections()` gives the requests of each connection. A request with `?pause=MS` says if that time had passed. */
export async function startTarget(tls = null) {
  const connections = new Map();
  const logOf = (socket) =>
    connections.get(socket) ?? connections.set(socket, { lines: [], uuids: [], atMs: 0 }).get(socket);
  const record = async (request, url) => {
    const log = logOf(request.socket);
    const pause = url.searchParams.get("pause");
    const waited = pause === null ? [] : [`waited: ${performance.now() - log.atMs >= Number(pause)}`];
    log.atMs = performance.now();
    const query = url.search === "" ? "" : ` ${JSON.stringify([...url.searchParams])}`;
    const body = request.headers.upgrade ? "" : await bodyOf(await buffer(request), request.headers["content-type"]);
    const parts = [`${request.method} ${url.pathname}${query}`, ...waited, ...headerLines(request.headers), body];
    const line = parts
      .filter((part) => part !== "")
      .map((part) => masked(part.replace(/^traceparent: /, ""), log.uuids));
    log.lines.push(line.join(" | "));
  };
  const handle = async (request, response) => {
    const url = new URL(`http://target${request.url}`);
    await record(request, url);
    await respond(request, response, url);
  };
  const server = tls === null ? createServer(handle) : createTlsServer(tls, handle);
  server.keepAliveTimeout = 60_000;
  new WebSocketServer({ server }).on("connection", (socket, request) => {
    const recorded = record(request, new URL(`http://target${request.url}`));
    socket.on("message", async (data) => {
      await recorded;
      logOf(request.socket).lines.push(`message ${masked(`${data}`, logOf(request.socket).uuids)}`);
      if (`${data}`.includes("ask")) socket.send(JSON.stringify(ITEM));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    host: `127.0.0.1:${server.address().port}`,
    connections: () => Array.from(connections.values(), ({ lines }) => lines),
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}
