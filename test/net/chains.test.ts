// Tests that our sockets accept and refuse the certificate chains that plain Node does, although they describe a server's
// certificate only once.

import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { it } from "node:test";
import { connect, createSecureContext, createServer, TLSSocket } from "node:tls";
import { Worker } from "node:worker_threads";
import { TargetGuard } from "../../node/net/guard.ts";
import { certificateIn, sessionOf } from "../../node/net/session-certificate.ts";
import { endpointOf, openSocket } from "../../node/net/socket.ts";
import { started } from "../protocols/support.ts";
import { issued } from "../support/certificates.ts";
import { forSeeds, Random } from "../support/random.ts";
import { until } from "../support/until.ts";

const HOUR_MS = 3_600_000;
const [root, otherRoot] = [issued("root"), issued("other root")];
const intermediate = issued("intermediate", { by: root });
const outdated = issued("outdated", { by: root, untilMs: Date.now() - HOUR_MS });

const pairOf = (leaf, ...rest) => ({
  key: leaf.key.export({ type: "pkcs8", format: "pem" }),
  cert: [leaf, ...rest].map(({ pem }) => pem).join(""),
});
const leafOf = (more) => issued("server", { by: intermediate, isServer: true, ...more });
const good = leafOf();

/** Several chains have the same first certificate, so that knowing it must not be enough. */
const CHAINS = {
  good: pairOf(good, intermediate),
  renewed: pairOf(leafOf(), intermediate),
  incomplete: pairOf(good),
  "wrong intermediate": pairOf(good, issued("intermediate", { by: root })),
  expired: pairOf(leafOf({ untilMs: Date.now() - HOUR_MS }), intermediate),
  "not yet valid": pairOf(leafOf({ fromMs: Date.now() + HOUR_MS }), intermediate),
  "expired intermediate": pairOf(leafOf({ by: outdated }), outdated),
  "wrong name": pairOf(leafOf({ host: "elsewhere" }), intermediate),
  "self-signed": pairOf(leafOf({ by: undefined })),
  "other authority": pairOf(leafOf({ by: otherRoot })),
};

async function serve(t, options) {
  const server = createServer(options, (socket) => socket.on("error", () => {}).end("."));
  return { server, port: (await started(t, server)).port };
}

/** Returns what came of a connection: an error's code, or whether its session was resumed. */
async function outcomeOf(socket) {
  try {
    await once(socket, "data");
    return socket.isSessionReused() ? "resumed" : "accepted";
  } catch (error) {
    return error.code;
  } finally {
    socket.destroy();
  }
}

/** Returns our client and plain Node's, each as a function that makes one connection. */
function clientsOf(port, trust, resumesSessions = false) {
  const network = { context: createSecureContext(trust), resumesSessions };
  const guard = new TargetGuard({ allow: ["127.0.0.1"] });
  const route = { serverName: "localhost", network };
  const endpoint = endpointOf(new URL(`https://127.0.0.1:${port}`), guard, () => [], route);
  let session;
  const plain = () =>
    connect({ host: "127.0.0.1", port, servername: "localhost", ...trust, session }).on("session", (latest) => {
      if (resumesSessions) session = latest;
    });
  return { ours: () => outcomeOf(openSocket(endpoint, null)), plain: () => outcomeOf(plain()) };
}

for (const maxVersion of ["TLSv1.2", "TLSv1.3"]) {
  it(`a chain that is replaced between connections is judged as by Node, with ${maxVersion}`, async (t) => {
    const { server, port } = await serve(t, CHAINS.good);
    const clients = [
      clientsOf(port, { ca: root.pem }),
      clientsOf(port, { ca: otherRoot.pem }),
      clientsOf(port, { ca: root.pem, ...pairOf(leafOf(), intermediate) }, true),
    ];
    const random = new Random(1);
    const names = Object.keys(CHAINS).flatMap((name) => ["good", name, random.pick(Object.keys(CHAINS))]);
    const outcomes = new Set();
    for (const name of names) {
      server.setSecureContext({ ...CHAINS[name], maxVersion });
      server.requestCert = random.next() < 0.5;
      server.rejectUnauthorized = false;
      for (const { ours, plain } of [...clients, clients[2]]) {
        const [outcome, expected] = await Promise.all([ours(), plain()]);
        assert.equal(outcome, expected, name);
        outcomes.add(outcome);
      }
    }
    for (const outcome of ["accepted", "resumed", "CERT_HAS_EXPIRED", "ERR_TLS_CERT_ALTNAME_INVALID"])
      assert.ok(outcomes.has(outcome), outcome);
  });

  it(`100 connections describe the certificate once and parse no chain again, with ${maxVersion}`, async (t) => {
    const { port } = await serve(t, { ...CHAINS.good, maxVersion });
    const { ours } = clientsOf(port, { ca: root.pem });
    const calls = ["getPeerCertificate", "getPeerX509Certificate"].map((name) =>
      t.mock.method(TLSSocket.prototype, name),
    );
    for (let i = 0; i < 100; i++) assert.equal(await ours(), "accepted");
    assert.deepEqual(
      calls.map(({ mock }) => mock.callCount()),
      [1, 0],
    );
  });
}

it("a certificate that expires between connections is refused from then on", async (t) => {
  const { server, port } = await serve(t, CHAINS.good);
  const { ours, plain } = clientsOf(port, { ca: root.pem });
  let untilMs;
  let first;
  // On a busy machine the certificate may expire before its first use.
  do {
    untilMs = 1000 * Math.ceil(Date.now() / 1000 + 0.2);
    server.setSecureContext(pairOf(leafOf({ untilMs }), intermediate));
    first = await ours();
  } while (first === "CERT_HAS_EXPIRED" && Date.now() >= untilMs);
  assert.equal(first, "accepted");
  await until("the expiry", () => Date.now() > untilMs + 1100);
  assert.deepEqual([await ours(), await plain()], ["CERT_HAS_EXPIRED", "CERT_HAS_EXPIRED"]);
});

it("a session's certificate is found by its field, and damaged bytes give nothing outside them", async (t) => {
  const { port } = await serve(t, CHAINS.good);
  const socket = connect({ host: "127.0.0.1", port, ca: root.pem });
  await once(socket, "secureConnect");
  const session = sessionOf(socket);
  socket.destroy();
  assert.deepEqual(certificateIn(session), good.raw);
  // The content of the first field looks like the field of a certificate.
  assert.deepEqual(certificateIn(Buffer.from("30080403a30101a30102", "hex")), Buffer.from([2]));
  assert.equal(certificateIn(undefined), null);
  forSeeds(2000, (random) => {
    assert.equal(certificateIn(session.subarray(0, random.integer(0, session.length - 1))), null);
    const damaged = Buffer.from(session);
    damaged[random.integer(0, 150)] = random.pick([0x80, 0x84, 0xa3, 0xff, random.integer(0, 255)]);
    const found = certificateIn(damaged);
    assert.ok(found === null || damaged.includes(found));
  });
});

// This can fail if OpenSSL calls JavaScript through `node:ffi`, which aborts the process when the thread ends in that call.
it("a thread that is ended among its handshakes does not end the process", async (t) => {
  const { server, port } = await serve(t, CHAINS.good);
  const moduleOf = (name) => JSON.stringify(join(import.meta.dirname, `../../node/net/${name}.ts`));
  const code = `
    const { endpointOf, openSocket } = require(${moduleOf("socket")});
    const { TargetGuard } = require(${moduleOf("guard")});
    const context = require("node:tls").createSecureContext({ ca: ${JSON.stringify(root.pem)} });
    const guard = new TargetGuard({ allow: ["127.0.0.1"] });
    const endpoint = endpointOf(new URL("https://127.0.0.1:${port}"), guard, () => [], { network: { context, resumesSessions: false } });
    const next = () => openSocket(endpoint, null).on("secureConnect", function () { this.destroy(); next(); });
    for (let i = 0; i < 16; i++) next();`;
  let connections = 0;
  server.on("connection", () => connections++);
  for (let round = 0; round < 3; round++) {
    const [worker, before] = [new Worker(code, { eval: true }), connections];
    await until("handshakes", () => connections > before + 32);
    assert.equal(await worker.terminate(), 1);
  }
});
