// Tests that pushes and requests for credentials obey the proxy variables, with a proxy and receivers on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import * as http2 from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { it } from "node:test";
import { checkRemoteWrite } from "../../node/agent/config/remote-write-config.ts";
import { proxyFor, tunnel } from "../../node/common/push-proxy.ts";
import { Collector } from "../../node/outputs/otlp/collector.ts";
import { GrpcCollector } from "../../node/outputs/otlp/grpc-collector.ts";
import { tokenService } from "../../node/outputs/remote-write/cloud-credentials.ts";
import { createHttpPost } from "../../node/outputs/remote-write/http-post.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { temporaryFolder } from "../support/cli.ts";

it("chooses the proxy by the scheme and by NO_PROXY", () => {
  const env = { https_proxy: "secure:1", HTTP_PROXY: "http://plain:2" };
  const chosen = (url, NO_PROXY) => proxyFor(new URL(url), { ...env, NO_PROXY });
  assert.deepEqual([chosen("https://a.test"), chosen("http://a.test")], ["http://secure:1/", "http://plain:2/"]);
  for (const [list, direct, proxied] of [
    ["x, Shop.test", "https://eu.shop.test", "https://workshop.test"],
    [".svc", "http://prometheus.svc:9090", "http://svc"],
    ["*.shop.test", "https://eu.shop.test", "https://shop.test"],
    ["shop.test:443", "https://shop.test", "https://shop.test:8443"],
    ["10.0.0.0/8,11.0.0.0/99,11.0.0.0/", "http://10.2.3.4", "http://11.0.0.1"],
    ["fd01::/16", "http://[fd01::1]", "http://[fd02::1]"],
    ["[fd01::1]:81", "http://[fd01::1]:81", "http://[fd01::1]"],
    ["", "http://localhost:9090", "http://localhost.test"],
    ["", "http://169.254.1.1", "http://169.255.1.1"],
  ])
    assert.deepEqual([chosen(direct, list), chosen(proxied, list) !== null], [null, true], list);
  assert.equal(chosen("https://a.test", "*"), null);
});

it("refuses a proxy that it cannot use, without showing its password", () => {
  for (const HTTPS_PROXY of ["ftp://me:secret@host", "http://me:secret%@host", "http://me:secret@"]) {
    const isClear = ({ message, hint }) => /HTTPS_PROXY/.test(message) && !/secret/.test(message + hint);
    assert.throws(() => proxyFor(new URL("https://a.test"), { HTTPS_PROXY }), isClear);
  }
});

const CA_FILE = join(temporaryFolder(), "ca");
writeFileSync(CA_FILE, CERTIFICATE);
const BODY = Buffer.from("samples");
const otlp = (Kind) => async (url, env) => {
  const collector = new Kind(url, "test", { ...env, OTEL_EXPORTER_OTLP_CERTIFICATE: CA_FILE });
  await collector.post(BODY).finally(() => collector.close());
};
const SENDERS = {
  async "remote write"(url, env) {
    const unset = { user: null, passwordFile: null, tokenFile: null, certFile: null, keyFile: null, headers: [] };
    const config = { ...unset, url, intervalMs: 5000, protocol: "auto", histograms: "native", caFile: CA_FILE };
    const http = createHttpPost({ ...checkRemoteWrite(config, env).receiver, userAgent: "test" });
    await http.post(BODY, "1.0", AbortSignal.timeout(30_000)).finally(() => http.close());
  },
  "OTLP over HTTP": otlp(Collector),
  "OTLP over gRPC": otlp(GrpcCollector),
  "a request for credentials": (url, env) => tokenService(url, env, "", async () => ({ ca: CERTIFICATE }))({}),
};

for (const [name, send] of Object.entries(SENDERS)) {
  for (const scheme of ["https", "http"]) {
    it(`${name} goes through the proxy for ${scheme}`, async (t) => {
      const [seen, login] = [[], `Basic ${btoa("me:p@ss")}`];
      const respond = (request, response) => {
        seen.push("receiver");
        request.resume().on("end", () => response.writeHead(200, { "grpc-status": "0" }).end());
      };
      const receiver =
        scheme === "https"
          ? http2.createSecureServer({ key: KEY, cert: CERTIFICATE, allowHTTP1: true }, respond)
          : http2.createServer(respond);
      const note = ({ url, headers }) => seen.push([url.replace(/^http:..|\/.*/g, ""), headers["proxy-authorization"]]);
      const proxy = createServer((request, response) => {
        note(request);
        respond(request, response);
      });
      proxy.on("connect", (request, near) => {
        note(request);
        near.write("HTTP/1.1 200 OK\r\n\r\n");
        const far = connect(receiver.address().port, "127.0.0.1");
        for (const socket of [near, far]) socket.on("error", () => {});
        near.pipe(far).pipe(near);
      });
      for (const server of [receiver, proxy]) await once(server.listen(0, "127.0.0.1"), "listening");
      t.after(() => [receiver, proxy].forEach((server) => server.close()));
      // Only the proxy knows this name.
      const host = `${scheme === "https" ? "localhost" : "receiver.invalid"}:${receiver.address().port}`;
      const env = { [`${scheme}_proxy`]: `http://me:p%40ss@127.0.0.1:${proxy.address().port}` };
      await send(`${scheme}://${host}/push`, env);
      assert.deepEqual(seen, [[host, login], "receiver"]);
    });
  }
}

it("takes any 2xx response to CONNECT as an open tunnel", async (t) => {
  const proxy = createServer().on("connect", (_, socket) => socket.end("HTTP/1.1 201 Created\r\n\r\nhello"));
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const url = `http://127.0.0.1:${proxy.address().port}`;
  const socket = await tunnel(url, new URL(url), t.signal);
  assert.equal(Buffer.concat(await socket.toArray()).toString(), "hello");
});
