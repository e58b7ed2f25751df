// Tests TCP, TLS and UDP by what a sink receives.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { it } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { loadswarm } from "../../../support/cli.ts";
import { failuresOf, type Swarm, until } from "../swarm.ts";

/** Starts a sink that never replies. `sizes` has the size of each line or datagram. */
async function startSink(scheme, port = 0, tls = {}) {
  const sizes = [];
  const sockets = new Set();
  const onConnection = (socket) => {
    let rest = "";
    sockets.add(socket.on("error", () => {}));
    socket.on("data", (bytes) => {
      const lines = (rest + bytes).split("\n");
      rest = lines.pop();
      sizes.push(...lines.map((line) => line.length + 1));
    });
  };
  const server =
    scheme === "udp"
      ? createSocket("udp4", (bytes) => sizes.push(bytes.length)).bind(port, "127.0.0.1")
      : (scheme === "tls"
          ? createTlsServer({ key: KEY, cert: CERTIFICATE, ...tls }, onConnection)
          : createServer(onConnection)
        ).listen(port, "127.0.0.1");
  await once(server, "listening");
  let isOpen = true;
  const close = () => {
    for (const socket of sockets) socket.destroy();
    if (isOpen) server.close();
    isOpen = false;
  };
  const bound = server.address().port;
  return { sizes, sockets, close, port: bound, url: `${scheme}://127.0.0.1:${bound}`, [Symbol.dispose]: close };
}

const plan = (name, target, scenario) => ({ name, target, tls: { insecure: true }, scenarios: { s: scenario } });
const twice = (step) => ({ executor: "per-vu-iterations", vus: 2, iterations: 2, flow: [step] });

export default (swarm: Swarm, rateSwarm: Swarm) => {
  for (const scheme of ["tcp", "tls", "udp"]) {
    it(`${scheme}: the sink of a one-line test counts what the swarm reports, and each message has its size`, async () => {
      using sink = await startSink(scheme);
      const flags = "--connections 6 --rate-per-connection 5 --payload-size 333 --duration 2s --insecure --json -";
      const { stdout, stderr } = await loadswarm("publish", sink.url, "--to", rateSwarm.apiUrl, ...flags.split(" "));
      assert.notEqual(stdout, "", stderr);
      const { requests, iterations, agents, metrics } = JSON.parse(stdout);
      assert.deepEqual([iterations.scheduled, requests.failed, agents.reported], [60, 0, 3]);
      await until(() => sink.sizes.length >= requests.total, "the sink has all messages");
      assert.ok(requests.total > 0);
      assert.deepEqual(sink.sizes, Array(requests.total).fill(333));
      // A VU that moves to another agent opens a new connection there.
      assert.ok(sink.sockets.size <= 6 + (metrics.vus_moved?.count ?? 0), `${sink.sockets.size} connections`);
    });

    it(`${scheme}: errors are counted while the sink is gone, and messages arrive when it is back`, async () => {
      using sink = await startSink(scheme);
      const load = { executor: "constant-arrival-rate", rate: 30, connections: 3, duration: "forever" };
      const run = await rateSwarm.publish(
        plan(`${scheme}-killed`, sink.url, { ...load, flow: [{ send: { size: 10 } }] }),
      );
      await until(() => sink.sizes.length > 5, "messages arrive");
      sink.close();
      const refused = "refused: ECONNREFUSED: connection refused";
      await until(async () => failuresOf(await rateSwarm.summary(run)).includes(refused), "errors are counted");
      using again = await startSink(scheme, sink.port);
      await until(() => again.sizes.length > 5, "messages arrive again");
      assert.equal((await rateSwarm.stop(run)).state, "finished");
    });

    it(`${scheme}: a step that awaits a reply times out if none comes`, async () => {
      using sink = await startSink(scheme);
      // The sink shares its thread with the other cases, so a handshake can take seconds.
      const step = { send: "PING\n", expect: { body: "PONG" }, timeout: "8s" };
      const summary = await swarm.run(plan(`${scheme}-silent`, sink.url, twice(step)));
      assert.deepEqual([summary.requests.failed, sink.sizes.length], [4, 4]);
      assert.deepEqual(failuresOf(summary), ["timeout: timed out waiting for the response"]);
    });
  }

  it("tls: a sink that demands a client certificate refuses every message", async () => {
    using sink = await startSink("tls", 0, { requestCert: true, maxVersion: "TLSv1.2" });
    const summary = await swarm.run(plan("tls-login", sink.url, twice({ send: "x\n" })));
    assert.deepEqual([summary.requests.failed, sink.sizes], [4, []]);
    assert.match(failuresOf(summary).join(), /^tls: .*handshake failure/);
  });
};
