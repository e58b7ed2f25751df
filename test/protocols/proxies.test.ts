// Tests a plan's `proxies`: which targets they apply to, and the proxies that speak TLS or SOCKS5.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, createServer as createTcpServer } from "node:net";
import { test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { readProxies } from "../../node/loader/proxy-variables.ts";
import { proxiedSchemeOf } from "../../node/net/proxy-choice.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { describeRequest, driversOf, network, seenIn, started, startProxy } from "./support.ts";

test("the exceptions have the meaning that NO_PROXY has in Go", () => {
  for (const [except, direct, proxied] of [
    ["Shop.test", "shop.test www.shop.test:81", "myshop.test app.localhost"],
    [".shop.test, *.cdn.test", "www.shop.test a.cdn.test", "shop.test cdn.test"],
    ["shop.test:80,[fd00::1]:81", "shop.test [fd00::1]:81", "shop.test:81 [fd00::1]"],
    ["10.0.0.0/8,192.168.0.1,fd00::/8", "10.1.2.3 192.168.0.1 [fd00::2]", "192.168.0.11 10.test"],
    [",:80,0.1,10.0.0.0/99", "localhost 127.0.0.9 [::1]", "10.0.0.1 shop.test"],
    ["a,*", "shop.test 10.0.0.1", ""],
  ]) {
    const hosts = `${direct} ${proxied}`.trim().split(" ");
    const proxies = { http: "http://proxy", except, loopback: false };
    const found = hosts.filter((host) => proxiedSchemeOf(proxies, new URL(`http://${host}`)) !== null);
    assert.equal(found.join(" "), proxied, except);
  }
});

test("the credentials of a variable stay out of the plan and of the messages", () => {
  const read = (value) => readProxies({ hasCode: true }, { http: "HTTP_PROXY" }, { HTTP_PROXY: value });
  const { proxies, logins, text } = read("ann:hunter2@proxy:3128");
  assert.deepEqual([proxies, text], [{ http: "http://proxy:3128" }, "HTTP_PROXY (http://proxy:3128)"]);
  assert.deepEqual(Object.values(logins).map(String), ["ann:hunter2"]);
  assert.throws(() => read("ftp://ann:hunter2@proxy"), { message: "HTTP_PROXY is not the URL of a proxy" });
});

test("a proxy is reached by TLS, and its certificate is verified", async (t) => {
  const [target, inner] = [await started(t, createServer(describeRequest)), await startProxy(t)];
  const front = createTlsServer({ key: KEY, cert: CERTIFICATE }, (socket) => {
    const back = connect(inner.port, "127.0.0.1").on("error", () => {});
    socket
      .on("error", () => {})
      .pipe(back)
      .pipe(socket);
  });
  const http = `https://127.0.0.1:${(await started(t, front)).port}`;
  const [{ send }, origin] = [driversOf(t), `http://127.0.0.1:${target.port}`];
  for (const tunnel of [false, true]) {
    const exchange = await send(origin, { network: network({ proxies: { http, tunnel }, tls: { ca: CERTIFICATE } }) });
    assert.equal(exchange.status, 200);
  }
  assert.match(
    seenIn(await send(origin, { network: network({ proxies: { http } }) })).failure,
    /^proxy: .*SELF_SIGNED/,
  );
  assert.deepEqual(inner.seen, [`GET ${origin}/`, `CONNECT 127.0.0.1:${target.port}`]);
});

test("a SOCKS5 proxy gets the credentials and the name of the target", async (t) => {
  const target = await started(t, createServer(describeRequest));
  const asked = [];
  const socks = createTcpServer(async (socket) => {
    const next = async () => (await once(socket, "data"))[0];
    await next();
    socket.write(Buffer.of(5, 2));
    if ((await next()).toString() !== "\x01\x03ann\x05right") return void socket.end(Buffer.of(1, 1));
    socket.write(Buffer.of(1, 0));
    const request = await next();
    asked.push(request.subarray(5, -2).toString());
    socket.write(Buffer.of(5, 0, 0, 1, 127, 0, 0, 1, 0, 80));
    socket.pipe(connect(request.readUInt16BE(request.length - 2), "127.0.0.1").on("error", () => {})).pipe(socket);
  });
  const [{ port }, { send }] = [await started(t, socks), driversOf(t, "shop.test")];
  const get = (password) =>
    send(`http://shop.test:${target.port}`, {
      network: network({ proxies: { http: `socks5://ann:${password}@127.0.0.1:${port}` } }),
    });
  assert.equal((await get("right")).status, 200);
  assert.equal(seenIn(await get("wrong")).failure, "proxy: SOCKS5 wants other credentials");
  assert.deepEqual(asked, ["shop.test"]);
});
