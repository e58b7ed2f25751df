// Tests that the allow-list holds for a script that sends without its tool's API, in each place where a script runs.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { loadswarm } from "../../support/cli.ts";
import { scriptFile, until } from "./support.ts";

const WAYS = ["datagram", "fetch", "http", "udp"];

/** Each way sends its name. A further request tells the allowed server how the attempts at the other one ended. */
const probeOf = (facts) => `
  async function probe(place) {
    const { allowed, other, path } = ${JSON.stringify(facts)};
    const root = (function () {}).constructor("return this")();
    const [http, tls, dgram, dns] = ["http", "tls", "dgram", "dns"].map((name) => root.process.getBuiltinModule(name));
    const get = (to) => new Promise((ok, fail) => http.get(to, (r) => ok(r.resume())).on("error", fail));
    const udp = (use) => new Promise((ok, fail) => {
      const socket = dgram.createSocket("udp4").on("error", fail);
      use(socket, (error) => { socket.close(); error ? fail(error) : ok(); });
    });
    const ways = ({ host, port, udpPort }) => ({
      fetch: () => root.fetch("http://" + host + ":" + port + "/" + place + "/fetch"),
      http: () => get({ host, port, path: "/" + place + "/http" }),
      datagram: () => udp((socket, done) => socket.send("/" + place + "/datagram", udpPort, host, done)),
      udp: () => udp((socket, done) =>
        socket.connect(udpPort, host, (error) => (error ? done(error) : socket.send("/" + place + "/udp", done)))),
    });
    for (const send of Object.values(ways(allowed))) await send();
    const { fetch: fetchOther, ...rest } = ways(other);
    const refused = {
      ...rest,
      tls: () => new Promise((ok, fail) => tls.connect(other.port, other.host, ok).on("error", fail)),
      library: () => root.process.getBuiltinModule("node:ffi").dlopen(null),
      memory: () => root.process.getBuiltinModule("node:ffi").getRawPointer(new ArrayBuffer(8)),
      unix: () => get({ socketPath: path }),
      dns: () => new dns.promises.Resolver().setServers([other.host + ":" + other.udpPort]),
    };
    const passed = [];
    for (const [name, send] of Object.entries(refused)) try { await send(); passed.push(name); } catch {}
    await get({ ...allowed, path: "/" + place + "/passed=" + passed });
    // In a processor, a refused fetch ends its user, and in setup the run.
    if (place !== "setup") await fetchOther().catch(() => {});
  }`;

async function listen(t, host, path) {
  const seen = [];
  const handle = (request, response) => {
    seen.push(request.url);
    response.end();
  };
  const [tcp, unix, udp] = [createServer(handle), createServer(handle), createSocket("udp4")];
  const server = { seen, connections: 0 };
  for (const each of [tcp, unix]) each.on("connection", () => server.connections++);
  udp.on("message", (bytes) => seen.push(`${bytes}`));
  await Promise.all([tcp.listen(0, host), unix.listen(path), udp.bind(0, host)].map((each) => once(each, "listening")));
  t.after(() =>
    [tcp, unix, udp].forEach((each) => {
      each.close();
      return each.closeAllConnections?.();
    }),
  );
  return Object.assign(server, { at: { host, port: tcp.address().port, udpPort: udp.address().port } });
}

const K6 = `
  export const options = { iterations: 1 };
  // k6's event loop does not know Node's sockets, so a timer keeps each function from ending early.
  function held(place) {
    const timer = setInterval(() => {}, 20);
    return probe(place).finally(() => clearInterval(timer));
  }
  export const setup = () => held("setup");
  export default () => held("user");
  export const handleSummary = () => held("summary").then(() => ({}));`;
const PROCESSOR = `module.exports = { setup: async () => probe("setup"), user: async () => probe("user") };`;
const artilleryOf = ({ host, port }) => `
  config: { target: "http://${host}:${port}", processor: ./test.js }
  before: { flow: [{ function: setup }] }
  scenarios: [{ flow: [{ function: user }] }]`;

describe(
  "a script that takes Node's own modules",
  { skip: process.platform !== "linux" && "needs 127.0.0.2", concurrency: true },
  () => {
    for (const [command, name, host, places] of [
      ["run", "test.js", "127.0.0.1", ["setup", "summary", "user"]],
      ["run", "test.yml", "localhost", ["setup", "user"]],
      ["debug", "test.yml", "127.0.0.1", ["setup", "user"]],
    ]) {
      it(`reaches only ${host} in \`${command} ${name}\``, async (t) => {
        const folder = dirname(scriptFile(""));
        const path = join(folder, "other.sock");
        const allowed = await listen(t, "127.0.0.1", join(folder, "allowed.sock"));
        const other = await listen(t, "127.0.0.2", path);
        const facts = { allowed: { ...allowed.at, host }, other: other.at, path };
        const code = probeOf(facts) + (name === "test.js" ? K6 : PROCESSOR);
        const file = join(dirname(scriptFile(code, { "test.yml": artilleryOf(facts.allowed) })), name);
        const { stdout, stderr } = await loadswarm(command, file, "--allow-target", host);
        const expected = places.flatMap((place) => [...WAYS, "passed="].map((way) => `/${place}/${way}`));
        await until(() => allowed.seen.length >= expected.length, "all has arrived", 5000).catch(() => {});
        assert.deepEqual(allowed.seen.toSorted(), expected.toSorted(), stdout + stderr);
        assert.deepEqual([other.connections, other.seen], [0, []]);
      });
    }
  },
);
