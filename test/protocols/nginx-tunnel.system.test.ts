// Tests a run's `proxy` setting against a real nginx.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";
import { until } from "../support/until.ts";
import { driversOf, network, startProxy } from "./support.ts";

test(
  "nginx is reached with both HTTP versions through a tunnel, and the exchange describes the connection",
  { skip: process.env["CI"] === undefined && (nginxMissing ?? false) },
  async (t) => {
    const { send } = driversOf(t);
    const nginx = await Nginx.start({ key: KEY, certificate: CERTIFICATE, requestsPerConnection: 2 });
    t.after(() => nginx.stop());
    const proxy = await startProxy(t);
    const request = { http: { version: "auto" }, network: network({ tls: { ca: CERTIFICATE }, proxy: proxy.url }) };
    for (const [origin, statusLine] of [
      [nginx.h2, "HTTP/2.0 200"],
      [nginx.https, "HTTP/1.1 200 OK"],
    ]) {
      for (let i = 0; i < 3; i++) {
        const exchange = await send(origin, request);
        const { address, port, protocol, tlsVersion, cipherSuite } = exchange.peer;
        assert.deepEqual(
          [exchange.statusLine(), address, port, protocol],
          [statusLine, "127.0.0.1", proxy.port, statusLine.slice(0, 8)],
        );
        assert.match(`${tlsVersion} ${cipherSuite}`, /^TLSv1\.[23] TLS_/);
      }
    }
    // nginx logs a request after it has sent the response.
    await until("nginx has logged all requests", () => nginx.log().length >= 6);
    assert.deepEqual(
      nginx.log().map(({ protocol }) => protocol),
      [...Array(3).fill("HTTP/2.0"), ...Array(3).fill("HTTP/1.1")],
    );
  },
);
