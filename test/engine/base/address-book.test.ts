// Tests from the target's side that every protocol uses all addresses of a name and follows them as they change.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, before, test } from "node:test";
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from "node:tls";
import { generate, parser } from "mqtt-packet";
import { DNS_REFRESH_MS, RENEWAL_STEP_MS } from "../../../node/engine/base/address-book.ts";
import { CLIENTS } from "../../protocols/http/clients.ts";
import { clientOf, READY, requestTo } from "../../protocols/http/h1/servers.ts";
import { CERTIFICATE, KEY } from "../certificate.ts";

const [A, B, C] = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];
const VUS = 6;
const trusted = getCACertificates("default");
before(() => setDefaultCACertificates([...trusted, CERTIFICATE]));
after(() => setDefaultCACertificates(trusted));

const echo = (count) => (socket) =>
  socket
    .on("error", () => {})
    .on("data", (line) => {
      count();
      socket.write(line);
    });
const broker = (count) => (socket) => {
  const packets = parser().on("packet", ({ cmd, messageId }) => {
    if (cmd === "connect") socket.write(generate({ cmd: "connack", returnCode: 0 }));
    if (cmd !== "publish") return;
    count();
    socket.write(generate({ cmd: "puback", messageId }));
  });
  socket.on("error", () => {}).on("data", (bytes) => packets.parse(bytes));
};
function udpEcho(count) {
  const socket = createSocket("udp4");
  socket.on("message", (bytes, { port, address }) => {
    count();
    socket.send(bytes, port, address);
  });
  return Object.assign(socket, { listen: socket.bind });
}

const line = { body: "x\n", message: { awaitsReply: true } };
const publish = { body: "x", message: { awaitsReply: true, mqtt: { topic: "t", qos: 1, retain: false } } };
const PROTOCOLS = [
  ...CLIENTS.map(({ name, http, plain }) => [
    name,
    "http",
    { http },
    (count) =>
      plain((_, to) => {
        count();
        to.end();
      }),
  ]),
  ["TCP", "tcp", line, (count) => createServer(echo(count))],
  ["TLS", "tls", line, (count) => createTlsServer({ key: KEY, cert: CERTIFICATE }, echo(count))],
  ["UDP", "udp", line, udpEcho],
  ["MQTT", "mqtt", publish, (count) => createServer(broker(count))],
];

/** Starts a server on one port of each address, and a client whose resolver answers with `dns.answer`. */
async function setUp(t, [, scheme, settings, serverOf], answer) {
  let counts = {};
  let port = 0;
  const dns = { answer };
  const client = clientOf({ loopbackOnly: true }, (_, done) => {
    if (dns.answer instanceof Error) return done(dns.answer, []);
    // Like many name servers, this one rotates its answer.
    dns.answer.push(dns.answer.shift());
    done(
      null,
      dns.answer.map((address) => ({ address, family: address.includes(":") ? 6 : 4 })),
    );
  });
  t.after(() => client.close());
  for (const address of [A, B, C]) {
    const server = serverOf(() => (counts[address] = (counts[address] ?? 0) + 1));
    await once(server.listen(port, address), "listening");
    port = server.address().port;
    t.after(() => void server.close());
  }
  const send = async (vu, more = {}) => {
    const request = requestTo(`${scheme}://localhost:${port}`, { ...settings, timeoutMs: 600_000, ...more });
    const { error } = await new Promise((onSettled) => client.send(request, { ...READY, onSettled, vu }));
    assert.equal(error, null);
  };
  /** Runs the action and returns the number of requests that each address received during it. */
  const during = async (action) => {
    counts = {};
    await action();
    return counts;
  };
  return { dns, send, during };
}

for (const protocol of PROTOCOLS) {
  test(`${protocol[0]}: connections that are opened one after another are spread evenly`, async (t) => {
    const { send, during } = await setUp(t, protocol, [A, B, C]);
    const http = protocol[2].http;
    const counts = await during(async () => {
      for (let vu = 0; vu < VUS; vu++) await send(vu, http === undefined ? {} : { headers: ["connection", "close"] });
    });
    assert.deepEqual(counts, { [A]: 2, [B]: 2, [C]: 2 });
  });

  test(`${protocol[0]}: open connections follow DNS within 15 s, and no request fails`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const { dns, send, during } = await setUp(t, protocol, [A]);
    const sendAll = () => Promise.all(Array.from({ length: VUS }, (_, vu) => send(vu)));
    const pass = (ms) => {
      for (let i = 0; i < ms / RENEWAL_STEP_MS; i++) t.mock.timers.tick(RENEWAL_STEP_MS);
    };
    assert.deepEqual(await during(sendAll), { [A]: VUS });
    dns.answer = new Error("the resolver is down");
    pass(3 * DNS_REFRESH_MS);
    assert.deepEqual(await during(sendAll), { [A]: VUS });
    dns.answer = [A, B];
    // These requests are in flight while their connections are renewed.
    const inFlight = sendAll();
    pass(2 * DNS_REFRESH_MS);
    await inFlight;
    assert.deepEqual(await during(sendAll), { [A]: VUS / 2, [B]: VUS / 2 });
    dns.answer = [B];
    pass(3 * DNS_REFRESH_MS);
    assert.deepEqual(await during(sendAll), { [B]: VUS });
  });

  if (protocol[1] === "udp") continue;
  test(`${protocol[0]}: a name works if only its second family has a server`, async (t) => {
    const { dns, send, during } = await setUp(t, protocol, [A, "::1"]);
    assert.deepEqual(await during(() => send(0)), { [A]: 1 });
    assert.equal(dns.answer[0], "::1");
  });
}
