// Tests NATS against a real server, by what that server has stored and passed on.

import assert from "node:assert/strict";
import { it } from "node:test";
import { nkeys } from "@nats-io/transport-node";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { Nats, natsMissing } from "../../../support/servers/nats.ts";
import * as shared from "../brokers.ts";

const { assertErrors, runAlone, times } = shared;
const login = { nats: LOGIN };

async function countsOnThreeAgents(nats, swarm) {
  await nats.create("swarm");
  const publish = { publish: "swarm.{{ vu }}", ack: "jetstream" };
  shared.assertDelivered(
    await shared.runOnSwarm(swarm, "nats", nats, publish, { subscribe: "swarm.*" }, login),
    3 * 120,
  );
  assert.equal(await nats.count("swarm"), 120);
}

async function acknowledges(nats) {
  await nats.create("stored");
  await using client = await nats.client();
  const seen = [];
  client.subscribe("seen.>", { callback: (_, m) => seen.push([m.subject, m.string(), m.headers?.get("x-n")]) });
  client.subscribe("ask", { callback: (_, m) => m.respond(JSON.stringify({ echo: m.string() })) });
  await client.flush();
  const summary = await runAlone(nats, {
    target: [nats.url, nats.tlsUrl, `nats+tls://other.test:${nats.port}`],
    tls: { ca: nats.certificate },
    hosts: { "other.test": "127.0.0.1" },
    scenarios: {
      levels: times(
        2,
        [
          { publish: "seen.none", message: "é", headers: { "x-n": "n{{ iterationInTest }}" } },
          { publish: "seen.flush", message: { hex: "6869" }, ack: "flush" },
          { publish: "ask", message: "hi", ack: "reply", capture: { echo: { json: "$.echo" } } },
          { publish: "seen.echo", message: "{{ echo }}", ack: "flush" },
          { publish: "stored", ack: "jetstream", to: nats.tlsUrl },
          { publish: "nobody", ack: "reply", name: "no responder" },
          { publish: "nowhere", ack: "jetstream", name: "no stream" },
          { publish: "stored", ack: "jetstream", headers: { "Nats-Expected-Stream": "x" }, name: "not stored" },
          { publish: "forbidden.a", ack: "flush", name: "forbidden" },
          { publish: "seen.large", size: 2_000_000, name: "large" },
          { set: { odd: "a b" } },
          { publish: "seen.{{ odd }}", name: "space" },
        ],
        login,
      ),
      login: times(1, [{ publish: "seen.login", name: "login" }], { nats: shared.WRONG_LOGIN }),
      name: times(1, [{ publish: "seen.name", to: `nats+tls://other.test:${nats.port}`, name: "name" }], login),
      listen: times(1, [{ subscribe: "forbidden.b", name: "listen" }], login),
    },
  });
  assertErrors(summary, {
    "no responder": /^refused: 503: no subscriber answers/,
    "no stream": /^refused: 503: no JetStream stream/,
    "not stored": /^refused: JetStream 10060: expected stream does not match$/,
    forbidden: /^refused: -ERR: Permissions Violation for Publish to \*$/,
    large: /^other: not sent: payload max_payload size exceeded$/,
    space: /^other: not sent: the subject has a space/,
    login: /^refused: -ERR: Authorization Violation$/,
    name: /^tls: ERR_TLS_CERT_ALTNAME_INVALID/,
    listen: /^refused: -ERR: Permissions Violation for Subscription to \*$/,
  });
  await client.flush();
  const round = (n) => [
    ["seen.none", "é", `n${n}`],
    ["seen.flush", "hi", undefined],
    ["seen.echo", "hi", undefined],
  ];
  assert.deepEqual(seen, [...round(0), ...round(1)]);
  assert.equal(await nats.count("stored"), 2);
}

async function runsOneLiner(nats) {
  await using client = await nats.client();
  const sizes = [];
  client.subscribe("devices", { callback: (_, { data }) => sizes.push(data.length) });
  await client.flush();
  await shared.runOneLiner(nats, `${nats.url}/devices`, "--ack", "flush", ...shared.LOGIN_FLAGS);
  await client.flush();
  assert.deepEqual(sizes, Array(20).fill(100));
}

async function logsInWithKeys(t) {
  const [user, stranger] = [nkeys.createUser(), nkeys.createUser()];
  const servers = await Promise.all([
    Nats.start(`users: [{ nkey: ${user.getPublicKey()} }]`),
    Nats.start("token: t0k"),
  ]);
  t.after(() => Promise.all(servers.map((server) => server.stop())));
  const attempt = (name, { url }, nats) => times(1, [{ publish: "a", ack: "flush", to: url, name }], { nats });
  const summary = await runAlone(servers[0], {
    target: servers.map(({ url }) => url),
    scenarios: {
      nkey: attempt("nkey", servers[0], { nKey: Buffer.from(user.getSeed()).toString() }),
      stranger: attempt("stranger", servers[0], { nKey: Buffer.from(stranger.getSeed()).toString() }),
      token: attempt("token", servers[1], { token: "t0k" }),
    },
  });
  assertErrors(summary, { stranger: /Authorization Violation/ });
  assert.equal(summary.requests.total, 3);
}

export default (swarm) => {
  it("NATS", shared.skipIf(natsMissing), async (t) => {
    const nats = await Nats.start();
    t.after(() => nats.stop());
    await t.test("stores and delivers what three agents count", () => countsOnThreeAgents(nats, swarm));
    await t.test("waits for each level of acknowledgement, and reports refusals", () => acknowledges(nats));
    await t.test("runs the one-liner with payloads of the exact size", () => runsOneLiner(nats));
    await t.test("logs in with an NKey or a token", logsInWithKeys);
    await t.test("reports a frozen and a killed server, and connects again", () =>
      shared.assertFaults(nats, { publish: "faults", ack: "flush" }, login, { restarts: true }),
    );
  });
};
