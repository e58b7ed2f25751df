// Tests from the target's side that every protocol uses all addresses of a name and follows them as they change.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, before, test } from "node:test";
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from "node:tls";
import { generate, parser } from "mqtt-packet";
import { AddressBook, RENEWAL_STEP_MS } from "../../node/net/address-book.ts";
import { DNS_REFRESH_MS } from "../../node/net/dns-cache.ts";
import { TargetGuard } from "../../node/net/guard.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { CLIENTS } from "../protocols/http/clients.ts";
import { clientOf, READY, requestTo } from "../protocols/http/h1/servers.ts";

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
async function setUp(t, [, scheme, settings, serverOf], answer, listening = [A, B, C]) {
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
  for (const address of listening) {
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
    const { send, during } = await setUp(t, protocol, ["127.0.0.9", "::1"], ["::1"]);
    assert.deepEqual(await during(() => send(0)), { "::1": 1 });
  });
}

/** Returns a pool that keeps `size` connections to a name, and reopens those that are renewed. */
function poolOf(t, size, answer) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const state = { answer, queries: 0, opened: 0, open: new Set() };
  const guard = new TargetGuard({ loopbackOnly: true }, (_, done) => {
    state.queries++;
    if (state.answer instanceof Error) done(state.answer, []);
    else if (state.answer !== "silent")
      done(
        null,
        state.answer.map((address) => ({ address, family: address.includes(":") ? 6 : 4 })),
      );
  });
  const book = new AddressBook("shop.test", guard, () => state.open);
  state.lookUp = () => new Promise((done) => book.lookup("shop.test", { all: true }, (e, all) => done(e ?? all)));
  state.pass = async (ms) => {
    for (let left = ms; left >= 0; left -= RENEWAL_STEP_MS) {
      if (left < ms) t.mock.timers.tick(RENEWAL_STEP_MS);
      for (; state.open.size < size; state.opened++) {
        const connection = { address: (await state.lookUp())[0].address, renew: () => state.open.delete(connection) };
        state.open.add(connection);
      }
    }
  };
  state.at = (address) => [...state.open].filter((each) => each.address === address).length;
  return state;
}

const failure = (code) => Object.assign(new Error(code), { code });

test("one lookup serves many connections, and IPv4 comes first", async (t) => {
  const pool = poolOf(t, 100, ["::1", A]);
  await pool.pass(0);
  assert.deepEqual([pool.queries, pool.at(A)], [1, 100]);
});

test("a new address gets its share, and no other connection moves", async (t) => {
  const pool = poolOf(t, 60, [A, B]);
  await pool.pass(0);
  pool.answer = [A, B, C];
  await pool.pass(2 * DNS_REFRESH_MS);
  assert.deepEqual([pool.at(A), pool.at(B), pool.at(C), pool.opened], [20, 20, 20, 80]);
});

test("answers that are changing subsets soon move no connection", async (t) => {
  const all = Array.from({ length: 20 }, (_, i) => `127.0.1.${i + 1}`);
  const subset = (turn) => Array.from({ length: 8 }, (_, i) => all[(turn * 7 + i * 3) % 20]);
  const pool = poolOf(t, 50, subset(0));
  for (let turn = 0; turn < 40; turn++) {
    pool.answer = subset(turn);
    await pool.pass(DNS_REFRESH_MS);
  }
  assert.ok(pool.opened <= 100, `${pool.opened} connections`);
});

test("new pods get their share although two pods have taken turns before", async (t) => {
  const pool = poolOf(t, 60, [A, B]);
  for (const answer of [
    [A, B],
    [A, C],
    [A, B],
    [A, B, C, "127.0.1.9"],
  ]) {
    pool.answer = answer;
    await pool.pass(3 * DNS_REFRESH_MS);
  }
  assert.deepEqual([A, B, C, "127.0.1.9"].map(pool.at), [15, 15, 15, 15]);
});

test("an answer outlives an outage of the resolver, but not by long the name", async (t) => {
  const pool = poolOf(t, 1, [A]);
  await pool.pass(0);
  for (const [answer, ms] of [
    [failure("EAI_AGAIN"), 600_000],
    [failure("ENOTFOUND"), 290_000],
  ]) {
    pool.answer = answer;
    await pool.pass(ms);
    assert.deepEqual(await pool.lookUp(), [{ address: A, family: 4 }]);
  }
  await pool.pass(20_000);
  assert.equal((await pool.lookUp()).code, "ENOTFOUND");
});

test("a name that was out of use is asked for first, and its old answer serves if the resolver is silent", async (t) => {
  const pool = poolOf(t, 0, [A]);
  await pool.lookUp();
  await pool.pass(60_000);
  assert.equal(pool.queries, 2);
  pool.answer = [B];
  assert.equal((await pool.lookUp())[0].address, B);
  await pool.pass(60_000);
  pool.answer = "silent";
  const [[{ address }]] = await Promise.all([pool.lookUp(), pool.pass(1000)]);
  assert.equal(address, B);
});
