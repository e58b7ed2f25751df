// A script that sends the same request with each HTTP client, and a server that says which of them it has heard from.

import { once } from "node:events";
import { symlinkSync } from "node:fs";
import { createSecureServer } from "node:http2";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { project } from "./line-client.ts";

const INSTALLED = fileURLToPath(new URL("../../node_modules", import.meta.url));

/** Each name ends in the version of HTTP that the client speaks with `webServer`, which offers both on different ports. */
export const CLIENTS = ["k6", "fetch", "axios", "got", "undici"].flatMap((name) => [`${name}-1`, `${name}-2`]);
export const RAW = "socket-1";

/** `send(client, origin, path)` resolves to the status. Each VU has its own connections. */
const SEND = `import http from "k6/http"; import axios from "axios"; import got from "got"; import { Agent, request } from "undici";
  import https from "node:https"; import tls from "node:tls";
  const ca = ${JSON.stringify(CERTIFICATE)};
  const [agent, dispatcher] = [new https.Agent({ ca, keepAlive: true }), new Agent({ connect: { ca }, allowH2: true })];
  const SENDERS = {
    k6: async (url) => http.get(url).status,
    fetch: (url) => fetch(url).then((response) => response.text().then(() => response.status)),
    axios: async (url, isH2) => {
      const own = isH2 ? { httpVersion: 2, http2Options: { ca } } : { httpsAgent: agent };
      return (await axios.get(url, { ...own, proxy: false, validateStatus: null })).status;
    },
    got: async (url, http2) => {
      const options = { http2, https: { certificateAuthority: ca }, throwHttpErrors: false, retry: { limit: 0 } };
      return (await got(url, http2 ? options : { ...options, agent: { https: agent } })).statusCode;
    },
    undici: (url) => request(url, { dispatcher }).then(({ statusCode, body }) => body.text().then(() => statusCode)),
    socket: (url) => new Promise((resolve, reject) => {
      const { hostname, port, pathname } = new URL(url);
      const socket = tls.connect({ host: hostname, port: Number(port), ca }).on("error", reject);
      socket.on("data", (data) => resolve(Number(String(data).split(" ")[1]))).on("close", () => resolve(0));
      socket.write("GET " + pathname + " HTTP/1.1\\r\\nhost: shop\\r\\nconnection: close\\r\\n\\r\\n");
    }),
  };
  function send(client, origins, path = "ok") {
    const [name, version] = client.split("-");
    return SENDERS[name](origins[version - 1] + "/" + client + "/" + path, version === "2");
  }`;

/** Returns the path of a script that has `send` and then `source`. */
export function scriptWithClients(source) {
  const file = project({ "main.js": `${SEND}\n${source}` });
  for (const name of ["axios", "got", "undici"])
    symlinkSync(join(INSTALLED, name), join(dirname(file), "node_modules", name));
  return file;
}

/** A path that ends in a number gets that status, "reset" ends the connection, and "hang" gets no answer. */
export async function webServer() {
  const [seen, sockets] = [[], new Set()];
  const state = { accepted: 0 };
  const answer = (request, response) => {
    const [, client, path] = request.url.split("/");
    seen.push({ client, path, version: request.httpVersionMajor });
    if (path === "reset") return void [...sockets].find(isOf(request))?.resetAndDestroy();
    if (path !== "hang") response.writeHead(Number(path) || 200, { "content-type": "text/plain" }).end("an answer");
  };
  const servers = ["http/1.1", "h2"].map((protocol) =>
    createSecureServer({ cert: CERTIFICATE, key: KEY, allowHTTP1: true, ALPNCallback: choose(protocol) }, answer)
      .on("connection", (socket) => (state.accepted += sockets.add(socket) && 1))
      .listen(0, "127.0.0.1"),
  );
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => server.address().port);
  return Object.assign(state, {
    seen,
    ports,
    originsAt: (host) => ports.map((port) => `https://${host}:${port}`),
    /** Lists the clients that were heard, with the version that each has spoken. */
    clients: () => seen.map(({ client, version }) => client.replace(/\d$/, version)).sort(),
    [Symbol.dispose]() {
      for (const server of servers) server.close();
      for (const socket of sockets) socket.destroy();
    },
  });
}

function isOf({ socket: { remotePort } }) {
  return (socket) => socket.remotePort === remotePort;
}

function choose(wanted) {
  return ({ protocols }) => (protocols.includes(wanted) ? wanted : protocols[0]);
}
