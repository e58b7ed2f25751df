// Tests k6's variables for the connection of remote write, by what a receiver and a proxy get.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { it } from "node:test";
import { createHttpPost } from "../../../../node/outputs/remote-write/http-post.ts";
import { remoteWriteSettings } from "../../../../node/tools/k6/command/remote-write.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";

async function portOf(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return server.address().port;
}

/** Resolves to the status of one push, or to "failed". */
async function push(variables) {
  const env = Object.fromEntries(Object.entries(variables).map(([name, value]) => [`K6_PROMETHEUS_RW_${name}`, value]));
  const { receiver } = remoteWriteSettings({ env, stderr: { write: assert.fail } });
  const { post, close } = createHttpPost({ ...receiver, userAgent: "test" });
  const response = await post(new Uint8Array(1), "1.0", new AbortController().signal).catch(() => null);
  await close();
  return response?.status ?? "failed";
}

it("a push goes through k6's proxy, also to loopback", async (t) => {
  const proxy = await portOf(
    t,
    createServer((_, response) => response.writeHead(202).end()),
  );
  const receiver = await portOf(
    t,
    createServer((_, response) => response.end()),
  );
  assert.equal(await push({ SERVER_URL: `http://127.0.0.1:${receiver}/`, PROXY: `http://127.0.0.1:${proxy}` }), 202);
  await assert.rejects(push({ PROXY: "ftp://proxy" }), /K6_PROMETHEUS_RW_PROXY is not the URL/);
});

it("a receiver below the minimum version of TLS gets no push", async (t) => {
  const server = createSecureServer({ cert: CERTIFICATE, key: KEY, maxVersion: "TLSv1.2" }, (_, to) => to.end());
  const common = { SERVER_URL: `https://127.0.0.1:${await portOf(t, server)}/`, INSECURE_SKIP_TLS_VERIFY: "true" };
  assert.equal(await push({ ...common, TLS_MINIMUM_VERSION: "1.2" }), 200);
  assert.equal(await push({ ...common, TLS_MINIMUM_VERSION: "1.3" }), "failed");
  await assert.rejects(push({ ...common, TLS_MINIMUM_VERSION: "1.0" }), /TLS_MINIMUM_VERSION/);
});
