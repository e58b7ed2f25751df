// Tests the reason and the sample that each driver gives for a failure, against servers on loopback.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from "node:tls";
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { withoutValues } from "../../node/metrics/errors/error-details.ts";
import { SAMPLE_BYTES } from "../../node/protocols/http/limits.ts";
import { CERTIFICATE, EXPIRED_CERTIFICATE, KEY } from "../engine/certificate.ts";
import { freePort } from "../support/free-port.ts";
import { timeOutWhen } from "../support/held-clock.ts";
import { CLIENTS } from "./http/clients.ts";
import { clientOf, listen, onRequest, requestTo, responding } from "./http/h1/servers.ts";
import * as h2 from "./http/h2/servers.ts";

async function settled(origin, more = {}, policy = undefined, resolve = undefined) {
  using client = clientOf(policy, resolve);
  return await client.settle(requestTo(origin, { keepBody: false, ...more }));
}

async function errorAt(...all) {
  const exchange = await settled(...all);
  return `${exchange.error}, ${exchange.reason()}`;
}

const publish = (mqtt = {}) => ({
  body: "x",
  message: { awaitsReply: true, mqtt: { topic: "a", qos: 1, retain: false, ...mqtt } },
});
const ASK = { body: "x\n", message: { awaitsReply: true } };

const STREAMS = [
  ...CLIENTS.map(({ name, http }) => ({ name, plain: "http", secure: "https", more: { http } })),
  { name: "TCP", plain: "tcp", secure: "tls", more: ASK },
  { name: "MQTT", plain: "mqtt", secure: "mqtts", more: publish() },
];

describe("a connection that cannot be opened", () => {
  for (const { name, plain, secure, more } of STREAMS) {
    it(`names the errno or the guard's rule with ${name}`, async () => {
      const port = await freePort();
      assert.equal(await errorAt(`${plain}://127.0.0.1:${port}`, more), "refused, ECONNREFUSED: connection refused");
      const unknown = (host, done) => done(Object.assign(new Error(`getaddrinfo ${host}`), { code: "ENOTFOUND" }), []);
      assert.equal(
        await errorAt(`${plain}://shop.test:${port}`, more, undefined, unknown),
        "dns, ENOTFOUND: the host name does not resolve",
      );
      for (const host of ["127.0.0.1", "localhost"]) {
        assert.equal(
          await errorAt(`${plain}://${host}:${port}`, more, { allow: ["shop.test"] }),
          "blocked, the address is not allowed by --allow-target",
        );
      }
    });

    it(`names the TLS error with ${name}`, async (t) => {
      await using target = await listen(createTlsServer({ key: KEY, cert: CERTIFICATE }), secure, "localhost");
      await using old = await listen(createTlsServer({ key: KEY, cert: EXPIRED_CERTIFICATE }), secure, "localhost");
      await using noTls = await listen(
        createServer((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n")),
        secure,
      );
      assert.equal(await errorAt(target.origin, more), "tls, DEPTH_ZERO_SELF_SIGNED_CERT: self-signed certificate");
      assert.match(await errorAt(noTls.origin, more), /^tls, ERR_SSL_\w+: the target does not speak TLS on this port$/);
      const trusted = getCACertificates("default");
      t.after(() => setDefaultCACertificates(trusted));
      setDefaultCACertificates([CERTIFICATE, EXPIRED_CERTIFICATE]);
      assert.equal(await errorAt(old.origin, more), "tls, CERT_HAS_EXPIRED: certificate has expired");
      const here = (_, done) => done(null, [{ address: "127.0.0.1", family: 4 }]);
      assert.equal(
        await errorAt(`${secure}://shop.test:${target.port}`, more, undefined, here),
        "tls, ERR_TLS_CERT_ALTNAME_INVALID: the certificate is for another host name",
      );
    });

    it(`names the phase of a timeout with ${name}`, async () => {
      let greeted = 0;
      await using target = await listen(
        createServer((socket) => socket.once("data", () => greeted++)),
        secure,
      );
      const faults = await timeOutWhen(
        () => greeted === 2,
        200,
        (timeoutMs) =>
          Promise.all([
            errorAt(`${plain}://shop.test:${target.port}`, { ...more, timeoutMs }, undefined, () => {}),
            errorAt(target.origin, { ...more, timeoutMs }),
            errorAt(`${plain}://127.0.0.1:${target.port}`, { ...more, timeoutMs }),
          ]),
      );
      const awaited =
        { "HTTP/2": "the target's HTTP/2 settings", MQTT: "the broker's CONNACK" }[name] ?? "the response";
      const phases = ["resolving the host name", "in the TLS handshake", `waiting for ${awaited}`];
      assert.deepEqual(
        faults,
        phases.map((phase) => `timeout, timed out ${phase}`),
      );
    });
  }
});

for (const { name, http, plain } of CLIENTS) {
  describe(`a response through ${name}`, () => {
    it("has the standard phrase and a decompressed sample, even if no body is kept", async () => {
      const noise = Array.from({ length: 4000 }, (_, i) => createHash("sha1").update(`${i}`).digest("hex")).join("");
      const text = `out of stock ${noise}`;
      const bodies = {
        identity: text,
        gzip: gzipSync(text),
        deflate: deflateSync(text),
        br: brotliCompressSync(text.slice(0, 20_000)),
        zstd: zstdCompressSync(`out of stock ${" ".repeat(1_000_000)}`),
      };
      const server = plain(({ url }, response) => {
        const [, status, coding] = url.split("/");
        response.writeHead(Number(status), { "content-encoding": coding, "x-id": "7" }).end(bodies[coding]);
      });
      await using target = await listen(server);
      for (const coding of Object.keys(bodies)) {
        for (const keepBody of [false, true]) {
          const exchange = await settled(target.origin, { http, path: `/409/${coding}`, keepBody });
          assert.deepEqual(
            [exchange.reason(), String(exchange.sample()).slice(0, 12)],
            ["Conflict", "out of stock"],
            coding,
          );
          assert.ok(exchange.sample().length <= SAMPLE_BYTES);
        }
      }
      const success = await settled(target.origin, { http, path: "/200/identity" });
      assert.equal(success.sample().length, 0);
      assert.deepEqual(success.headers().slice(0, 4), ["content-encoding", "identity", "x-id", "7"]);
    });

    it("says why a redirect was not followed", async () => {
      const server = plain(({ url }, response) => {
        const location = { "/loop": "/loop", "/away": "http://shop.test/" }[url];
        response.writeHead(302, location === undefined ? {} : { location }).end();
      });
      await using target = await listen(server);
      const redirects = { max: 3, origins: new Set([target.origin]) };
      const at = (path) => errorAt(target.origin, { path, http: { ...http, redirects } });
      assert.equal(await at("/loop"), "protocol, too many redirects (more than 3)");
      assert.equal(await at("/away"), "blocked, redirect to an origin that is not a target of the plan");
      assert.equal(await at("/"), "protocol, redirect without a location header");
    });

    it("says that it timed out midway, or which header kept it from being sent", async () => {
      let isBegun = false;
      await using target = await listen(plain((_, response) => response.write("a", () => (isBegun = true))));
      const error = await timeOutWhen(
        () => isBegun,
        300,
        (timeoutMs) => errorAt(target.origin, { http, timeoutMs }),
      );
      assert.equal(error, "timeout, timed out reading the response");
      assert.match(await errorAt(target.origin, { http, headers: ["x-user", "Łukasz"] }), /^other, .*x-user/);
    });
  });
}

describe("a broken target", () => {
  const TLS_ALERT = Buffer.of(0x15, 3, 3, 0, 2, 2, 0x46);

  it("is described by what was malformed or by when it closed the connection", async () => {
    for (const [reply, own, undici = own] of [
      ["SSH-2.0-OpenSSH\r\n", "protocol, malformed response: no HTTP status line", /^protocol, malformed response: \w/],
      [
        "HTTP/1.1 200 OK\r\ncontent-length: x\r\n\r\n",
        "protocol, malformed response: invalid content-length",
        /Content-Length/,
      ],
      ["HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nab", "reset, connection closed during the response"],
      ["", "reset, new connection closed without a response"],
      [TLS_ALERT, "protocol, plain text was sent to a TLS port", /^protocol, malformed response: \w/],
    ]) {
      await using target = await listen(onRequest((socket) => socket.end(reply)));
      assert.equal(await errorAt(target.origin), own);
      const errorDetail = await errorAt(target.origin, { http: { client: "undici" } });
      assert[typeof undici === "string" ? "equal" : "match"](errorDetail, undici);
    }
  });

  it("is recognised as a TLS port from the error page of a web server", async () => {
    const page = "<title>400 The plain HTTP request was sent to HTTPS port</title>";
    await using target = await listen(responding(`HTTP/1.1 400 No\r\ncontent-length: ${page.length}\r\n\r\n${page}`));
    assert.equal(await errorAt(target.origin), "null, Bad Request: plain text was sent to a TLS port");
    assert.equal(await errorAt(target.origin, { http: { version: 2 } }), "version, plain text was sent to a TLS port");
  });

  it("is described by its HTTP/2 error code", async () => {
    for (const [respond, errorDetail] of [
      [(stream) => h2.reset(stream, 0xb), "reset, ENHANCE_YOUR_CALM: the target reset the HTTP/2 stream"],
      [(stream) => h2.reset(stream, 999), "reset, UNKNOWN_ERROR: the target reset the HTTP/2 stream"],
      [() => h2.goaway(0, 2), "reset, INTERNAL_ERROR: the target closed the HTTP/2 connection with GOAWAY"],
      [() => h2.frame(h2.PING, 0, 0), "protocol, FRAME_SIZE_ERROR: the target sent invalid HTTP/2 frames"],
      [(stream) => h2.data(stream, "x"), "protocol, malformed response: a body where none is allowed"],
    ]) {
      await using target = await listen(h2.responding(respond));
      assert.equal(await errorAt(target.origin, { http: { version: 2 } }), errorDetail);
    }
  });
});

describe("a message", () => {
  it("has the errno of UDP, and says if a TCP reply lacks its line feed", async () => {
    let isBegun = false;
    await using target = await listen(
      createServer((socket) => socket.on("data", () => socket.write("ok", () => (isBegun = true)))),
      "tcp",
    );
    const udp = `udp://127.0.0.1:${target.port}`;
    assert.equal(await errorAt(udp, ASK), "refused, ECONNREFUSED: connection refused");
    assert.equal(await errorAt(udp, { ...ASK, body: "x".repeat(70_000) }), "other, EMSGSIZE: message too long");
    assert.equal(
      await timeOutWhen(
        () => isBegun,
        300,
        (timeoutMs) => errorAt(target.origin, { ...ASK, timeoutMs }),
      ),
      "timeout, timed out waiting for the line feed that ends the reply",
    );
  });
});

it("a message from a target loses its values and keeps its words", () => {
  for (const [message, reason] of [
    ["no such user 4711", "no such user *"],
    ['user "alice" (a.b@shop.test) isn\'t known', "user * (*) isn't known"],
    ["order f47ac10b-58cc-4372-a567-0e02b2c3d479 of user-7, trace ab12cd34ef56ab", "order * of user-*, trace *"],
    ["dial 127.0.0.1:5432 at 2026-01-02T03:04:05Z\ntook 1.5s.", "dial * at * took *."],
    ["int32 is not utf8", "int32 is not utf8"],
    ["a ".repeat(100_000), `${"a ".repeat(49)}a…`],
  ]) {
    assert.equal(withoutValues(message), reason);
  }
});
