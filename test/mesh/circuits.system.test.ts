// libp2p allows 64 outbound streams of one protocol on a connection, and each circuit is such a stream to the relay.

import assert from "node:assert/strict";
import { it } from "node:test";
import { multiaddr } from "@multiformats/multiaddr";
import { Circuits } from "../../node/mesh/circuits.ts";
import { createHost } from "../../node/mesh/host.ts";

const CIRCUITS = 66;

it("one agent reaches more than 64 others through one relay", async (t) => {
  const start = async (listen = []) => {
    const host = await createHost(listen, null, { identifiesAll: false });
    t.after(() => host.stop());
    return host;
  };
  const relay = await start(["/ip4/127.0.0.1/tcp/0"]);
  await new Circuits(relay).serve();
  const [address] = relay.getMultiaddrs();
  const near = await start();
  await new Circuits(near).enable();
  for (let i = 0; i < CIRCUITS; i++) {
    const far = await start();
    await new Circuits(far).reserve(await far.dial(address));
    await near.dial(multiaddr(`${address}/p2p-circuit/p2p/${far.peerId}`));
  }
  assert.equal(near.getConnections().length, CIRCUITS + 1);
});
