// Tests a run's `tls`, `proxy` and `hosts` settings and the connections of single VUs, by what the servers saw.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:net";
import { describe, test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { mapped } from "../../node/net/hosts.ts";
import { dialledHostsOf } from "../../node/net/network.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { CLIENTS } from "./http/clients.ts";
import { describeRequest, digestOf, driversOf, network, seenIn, started, startProxy } from "./support.ts";

const SERVER = { key: KEY, cert: CERTIFICATE };
const ca = CERTIFICATE;
const LINE = { body: "hello\n", message: { awaitsReply: true } };

for (const { name, http, plain, secure } of CLIENTS) {
  /** Returns a function that sends a request with these settings, and returns what the server saw. */
  const clientOf = (t, ...allow: string[]) => {
    const { send } = driversOf(t, ...allow);
    return async (origin, settings, more = {}) =>
      seenIn(await send(origin, { http, network: network(settings), ...more }));
  };

  describe(`with ${name}`, () => {
    test("a certificate is accepted only with its CA or without verification, whatever other runs did", async (t) => {
      const get = clientOf(t);
      const { port } = await started(t, secure(SERVER, describeRequest));
      const origin = `https://127.0.0.1:${port}`;
      const insecure = await get(origin, { tls: { insecure: true } });
      const trusting = await get(origin, { tls: { ca } });
      assert.deepEqual([insecure.isResumed, trusting.isResumed], [false, false]);
      assert.notEqual(insecure.port, trusting.port);
      assert.equal((await get(origin, { tls: { ca } })).port, trusting.port);
      for (const settings of [{}, { tls: { resume: true } }])
        assert.match((await get(origin, settings)).failure, /^DEPTH_ZERO_SELF_SIGNED_CERT/);
    });

    test("the client certificate and the server name reach the target", async (t) => {
      const get = clientOf(t);
      const { port } = await started(
        t,
        secure({ ...SERVER, ca, requestCert: true, rejectUnauthorized: true }, describeRequest),
      );
      const origin = `https://127.0.0.1:${port}`;
      const seen = await get(origin, { tls: { ca, ...SERVER, serverName: "localhost" } });
      assert.deepEqual([seen.client, seen.serverName], ["localhost", "localhost"]);
      assert.ok((await get(origin, { tls: { ca } })).failure);
      assert.match((await get(origin, { tls: { ca, ...SERVER, serverName: "shop.test" } })).failure, /another host/);
    });

    test("sessions are resumed unless that is switched off", async (t) => {
      const { port, sockets } = await started(t, secure(SERVER, describeRequest));
      for (const resume of [true, false]) {
        const { send } = driversOf(t);
        const request = { http: { ...http, pool: "per-vu" }, network: network({ tls: { ca, resume } }) };
        const resumed = [];
        for (const vu of [0, 0, 1, 2])
          resumed.push(seenIn(await send(`https://127.0.0.1:${port}`, request, { vu })).isResumed);
        assert.deepEqual(resumed, [false, false, resume, resume]);
      }
      assert.equal(sockets.length, 6);
    });

    test("hosts changes the address, and neither the host header nor the name that is verified", async (t) => {
      const get = clientOf(t);
      const { port } = await started(t, secure(SERVER, describeRequest));
      const settings = { tls: { ca }, hosts: { "*": `127.0.0.1:${port}` } };
      const seen = await get("https://localhost", settings);
      assert.deepEqual([seen.host, seen.serverName], ["localhost", "localhost"]);
      for (const origin of ["https://shop.test", "https://127.0.0.2"])
        assert.match((await get(origin, settings)).failure, /another host/);
    });

    test("the address from hosts, the proxy and the target behind it must each be allowed", async (t) => {
      const get = clientOf(t, "shop.test");
      const refused = await started(t, plain(describeRequest), "127.0.0.2");
      const proxy = await startProxy(t);
      for (const [origin, settings] of [
        [`http://shop.test:${refused.port}`, { hosts: { "shop.test": "127.0.0.2" } }],
        [`http://shop.test:${refused.port}`, { hosts: { "shop.test": "127.0.0.2" }, proxy: proxy.url }],
        [proxy.url, { proxy: `http://127.0.0.2:${refused.port}` }],
        [proxy.url, { proxy: `http://other.test:${refused.port}` }],
        [`http://127.0.0.2:${refused.port}`, { proxy: proxy.url }],
        [`http://other.test:${refused.port}`, { proxy: proxy.url }],
        [`https://unknown.test:${refused.port}`, { proxy: proxy.url }],
      ])
        assert.match((await get(origin, settings)).failure, /--allow-target/, origin);
      assert.deepEqual([refused.sockets.length, proxy.sockets.length], [0, 0]);
    });

    test("requests pass through a proxy, which alone sees the credentials", async (t) => {
      const { send } = driversOf(t, "shop.test");
      const proxy = await startProxy(t, "ann:p@ss/w:rd");
      const open = await started(t, plain(describeRequest));
      const closed = await started(t, secure(SERVER, describeRequest));
      const url = `http://ann:{{ secret.proxy }}@127.0.0.1:${proxy.port}`;
      const body = Buffer.alloc(600_000, "xyz");
      const request = {
        method: "PUT",
        path: "/a?b",
        body,
        http,
        network: network({ proxy: url, tls: { ca } }, { proxy: "p@ss/w:rd" }),
      };
      const hosts = [`shop.test:${open.port}`, `localhost:${closed.port}`];
      for (const origin of [`http://${hosts[0]}`, `https://${hosts[1]}`].flatMap((each) => [each, each])) {
        const exchange = await send(origin, request);
        const { url: path, host, digest, proxyAuthorization } = seenIn(exchange);
        assert.deepEqual(
          [path, host, digest, proxyAuthorization],
          ["/a?b", new URL(origin).host, digestOf(body), undefined],
        );
        assert.ok(exchange.bytesSent > body.length && exchange.bytesReceived > 0);
      }
      const forwarded = name === "HTTP/2" ? [`CONNECT ${hosts[0]}`] : Array(2).fill(`PUT http://${hosts[0]}/a?b`);
      assert.deepEqual(proxy.seen, [...forwarded, `CONNECT ${hosts[1]}`]);
    });

    test("a failure says whether it is the proxy's or the target's", async (t) => {
      const get = clientOf(t);
      const { port } = await started(t, secure(SERVER, describeRequest));
      const fake = async (act) =>
        `http://127.0.0.1:${
          (
            await started(
              t,
              createServer((socket) => socket.once("data", () => act(socket))),
            )
          ).port
        }`;
      for (const [proxy, reason, timeoutMs = 20_000] of [
        [(await startProxy(t, "a:b")).url, /^proxy: CONNECT was answered with 407 Proxy Authentication Required$/],
        [await fake((socket) => socket.end()), /^proxy: closed without a response$/],
        [await fake((socket) => socket.write("SSH-2.0\r\n")), /^proxy: the response to CONNECT is not HTTP$/],
        [await fake((socket) => socket.write(`HTTP/1.1 200 ${"x".repeat(20_000)}`)), /is not HTTP$/],
        [await fake(() => {}), /^timed out .* the proxy/, 100],
        [(await startProxy(t)).url, /^DEPTH_ZERO_SELF_SIGNED_CERT/],
      ])
        assert.match((await get(`https://127.0.0.1:${port}`, { proxy }, { timeoutMs })).failure, reason);
    });

    test("a VU keeps its own connection until it leaves, or until its iteration ends", async (t) => {
      for (const pool of ["per-vu", "per-iteration"]) {
        const { send, protocols } = driversOf(t);
        const { port, sockets } = await started(t, plain(describeRequest));
        // Redirects put another sink between the VU and the client.
        const request = { http: { ...http, pool, redirects: { max: 1, origins: new Set() } } };
        const portOf = async (vu) => seenIn(await send(`http://127.0.0.1:${port}`, request, { vu })).port;
        const [first, other, again] = [await portOf(0), await portOf(1), await portOf(0)];
        assert.deepEqual([first === again, first === other], [true, false]);
        protocols.endIteration("run/0", 0);
        assert.equal((await portOf(0)) === first, pool === "per-vu");
        assert.equal(await portOf(1), other);
        protocols.forget("run/0", [1]);
        assert.notEqual(await portOf(1), other);
        protocols.end("run");
        await Promise.all(
          sockets.map((socket) => socket.closed || new Promise((closed) => socket.once("close", closed))),
        );
      }
    });
  });
}

test("messages use tls, hosts and the proxy too, and UDP is never sent past a proxy", async (t) => {
  const { send } = driversOf(t);
  const proxy = await startProxy(t);
  const server = createTlsServer({ ...SERVER, ca, requestCert: true }, (socket) =>
    socket.on("error", () => {}).on("data", () => socket.write(`${socket.getPeerCertificate().subject.CN}\n`)),
  );
  const { port } = await started(t, server);
  const settings = { tls: { ca, ...SERVER }, hosts: { localhost: `127.0.0.1:${port}` }, proxy: proxy.url };
  const message = { ...LINE, network: network(settings) };
  assert.equal(String((await send("tls://localhost:1", message, { protocol: "socket" })).body), "localhost");
  assert.deepEqual(proxy.seen, [`CONNECT 127.0.0.1:${port}`]);
  assert.match((await send("udp://localhost:1", message, { protocol: "socket" })).reason(), /^not sent: UDP cannot/);
});

test("bytes that follow the proxy's response belong to the target", async (t) => {
  const { send } = driversOf(t);
  const eager = createServer((socket) =>
    socket.once("data", () => socket.write("HTTP/1.1 100 Wait\r\n\r\nHTTP/1.0 200 OK\r\n\r\nwelcome\n")),
  );
  const { port } = await started(t, eager);
  const message = { ...LINE, network: network({ proxy: `http://127.0.0.1:${port}` }) };
  assert.equal(String((await send(`tcp://127.0.0.1:${port}`, message, { protocol: "socket" })).body), "welcome");
});

test("settings that cannot be used send nothing, and say which one it is", async (t) => {
  const { send } = driversOf(t);
  const { port, sockets } = await started(t, createServer());
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const pem = (more = {}) => privateKey.export({ type: "pkcs8", format: "pem", ...more });
  for (const [tls, reason] of [
    [{ ca: KEY }, "tls.ca has no certificate in PEM format"],
    [{ ca: ca.replace("MIIB", "AAAA") }, "tls.ca has a damaged certificate"],
    [{ cert: ca, key: ca }, "tls.key has no private key in PEM format"],
    [{ cert: ca, key: pem() }, "tls.key does not belong to the first certificate in tls.cert"],
    [{ cert: ca, key: pem({ cipher: "aes-128-cbc", passphrase: "x" }) }, "tls.key is protected by a passphrase"],
    [{ cert: ca, key: "{{ secret.key }}" }, "tls.key needs the secret key, which this agent lacks"],
  ])
    assert.equal(
      (await send(`https://127.0.0.1:${port}`, { network: network({ tls }) })).reason(),
      `not sent: ${reason}`,
    );
  assert.equal(sockets.length, 0);
  const files = { "me.pem": Uint8Array.from(Buffer.from(ca)).buffer };
  assert.equal(network({ tls: { cert: "me.pem", key: "{{ secret.key }}" } }, { key: KEY }, files).flaw, null);
});

test("the most specific entry of hosts applies", () => {
  const hosts = { "*.test": "127.0.0.2", "*.a.test": "127.0.0.3:81", "B.a.test": "::1", "b.a.test:443": "[::1]:8443" };
  for (const [host, port, expected] of [
    ["x.test", 80, "127.0.0.2 80"],
    ["x.a.test.", 80, "127.0.0.3 81"],
    ["b.a.test", 80, "::1 80"],
    ["b.a.test", 443, "::1 8443"],
    ["test", 80, "test 80"],
  ])
    assert.equal(Object.values(mapped(hosts, { host, port })).join(" "), expected);
  const plan = { targets: ["http://x.test:80", "tcp://localhost:1"], hosts, proxy: "http://u:{{ secret.p }}@[::1]:1" };
  assert.deepEqual(dialledHostsOf(plan), ["127.0.0.2", "localhost", "::1"]);
});
