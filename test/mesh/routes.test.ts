// Every node has a zone of its own here, so none dials the address on which another listens unless that is advertised.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { it } from "node:test";
import { multiaddr } from "@multiformats/multiaddr";
import { Members } from "../../node/core/membership/members.ts";
import { isLinkToRelay, relaysAmong } from "../../node/core/membership/relays.ts";
import { parseAdvertise, withAdvertised } from "../../node/mesh/addresses.ts";
import { Random } from "../../sim/base/random.ts";
import { member } from "../core/support.ts";
import { until } from "../support/until.ts";
import { listenOn, startNode } from "./support.ts";

const swarmKey = Buffer.from(`/key/swarm/psk/1.0.0/\n/base16/\n${"ab".repeat(32)}`);

const start = (advertise, relays = []) =>
  startNode({ swarmKey, advertise: parseAdvertise(advertise) }, () => true, {
    zoneOf: (id) => id,
    relays: () => relays.map(({ record }) => record),
  });

it("dials a member at the name and port that it advertises", async () => {
  let forwarded = 0;
  await using gateway = await listenOn((socket) => {
    forwarded++;
    socket.pipe(connect(far.at).on("error", () => {})).pipe(socket);
  });
  await using far = await start(`localhost:${gateway.port}`);
  await using near = await start("none");
  near.mesh.hold([far.record]);
  await until("the link is up", () => near.links.has(far.mesh.self));
  assert.ok(forwarded > 0);
});

it("links two agents that only dial out through a relay, then through the next, and learns of an exit", async () => {
  await using first = await start("127.0.0.1");
  await using second = await start("127.0.0.1");
  const relays = [first];
  await using a = await start("none", relays);
  await using b = await start("none", relays);
  const count = (kind) => a.events.filter((event) => event === `${kind}:${b.mesh.self}`).length;
  a.mesh.hold([b.record]);
  await until("the first relay carries the link", () => a.links.has(b.mesh.self));
  // This is more than libp2p's default limit for a circuit.
  const request = randomBytes(300_000);
  await b.mesh.calls.serve(async (bytes) => bytes);
  assert.ok(request.equals(await a.mesh.calls.call(b.record, request)));

  relays.push(second);
  await first.mesh.stop();
  await until("the second relay carries it", () => count("down") > 0 && a.links.has(b.mesh.self));
  assert.equal(count("refused"), 0);

  // To `a`, this looks like a crash of `b`.
  a.mesh.hold([]);
  b.mesh.unlink(second.mesh.self);
  await until("the link is down", () => !a.links.has(b.mesh.self));
  await b.mesh.stop();
  await until("the relay has lost the member", () => {
    a.mesh.probe(b.record);
    return count("refused") > 0;
  });
});

it("takes the three oldest members with a public address as relays", () => {
  const members = new Members();
  const add = (id, advertise, fromMs, untilMs = Infinity) => {
    const addresses = withAdvertised(["/ip4/10.0.0.1/tcp/1"], advertise && parseAdvertise(advertise));
    members.merge(member(id, { addresses, fromMs, untilMs }));
  };
  add("plain", null, 0);
  add("office", "none", 0);
  add("gone", "gone.example", 0, 5);
  ["d", "c", "b", "a"].forEach((id, i) => add(id, `${id}.example`, i));
  assert.deepEqual(
    relaysAmong(members).map(({ id }) => id),
    ["d", "c", "b"],
  );
  const pairs = [
    ["office", "d"],
    ["d", "office"],
    ["office", "a"],
    ["plain", "d"],
  ];
  assert.deepEqual(
    pairs.map((pair) => isLinkToRelay(members, ...pair)),
    [true, true, false, false],
  );
});

it("turns any value of --advertise into valid addresses, or refuses it", () => {
  const addressesOf = (text) => withAdvertised(["/ip4/10.0.0.1/tcp/7"], parseAdvertise(text));
  assert.equal(addressesOf("[192.0.2.1]:9")[1], "/ip4/192.0.2.1/tcp/9");
  assert.equal(addressesOf("2001:db8::1")[1], "/ip6/2001:db8::1/tcp/7");
  for (const text of ["0.0.0.0:1", "[::]:1", "7400", ":1", "a:70000", "http://a:1", "1.2.3.400", "[$(IP)]:1"])
    assert.throws(() => parseAdvertise(text), { code: "CONFIG_INVALID" }, text);
  const random = new Random(1);
  const pieces = ["[", "]", ":", "::", "1", "1.2.3.4", "a", ".", "/", "%", " "];
  for (let i = 0; i < 2000; i++) {
    const text = Array.from({ length: 1 + random.below(6) }, () => random.pick(pieces)).join("");
    try {
      for (const address of addressesOf(text)) assert.ok(multiaddr(address).bytes.length > 0);
    } catch (error) {
      assert.equal(error.code, "CONFIG_INVALID", text);
    }
  }
});
