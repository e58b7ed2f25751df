// Tests the mesh with real libp2p on loopback: links, swarm keys, gossip, and peers that are absent or misbehave.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createServer, type Socket } from "node:net";
import { describe, it } from "node:test";
import { peerIdFromString } from "@libp2p/peer-id";
import { multiaddr } from "@multiformats/multiaddr";
import { createHost } from "../../node/mesh/host.ts";
import { Links } from "../../node/mesh/links.ts";
import { MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { member } from "../core/support.ts";
import { freePort } from "../support/free-port.ts";
import { until } from "../support/until.ts";
import { RUN } from "../wire/frames.ts";
import { type Node, startNode, startProxy } from "./support.ts";

const swarmKey = () => new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}`);

const linked = (a: Node, b: Node) =>
  until("linked both ways", () => a.links.has(b.mesh.self) && b.links.has(a.mesh.self));

const query = (id: number) => ({ query: { id, run: "r", have: [] } });
const queryIdsOf = (node: Node) =>
  node.frames.flatMap(({ frame }) => (frame.query === undefined ? [] : [frame.query.id]));

describe("links", () => {
  it("go both ways, and frames arrive in order", async () => {
    await using a = await startNode();
    await using b = await startNode({ join: [a.at] });
    await linked(a, b);
    for (let i = 0; i < 100; i++) {
      a.mesh.send(b.record, query(i));
      b.mesh.send(a.record, query(1000 + i));
    }
    await until("all frames are there", () => queryIdsOf(a).length === 100 && queryIdsOf(b).length === 100);
    assert.deepEqual(
      queryIdsOf(b),
      Array.from({ length: 100 }, (_, i) => i),
    );
    assert.deepEqual(
      queryIdsOf(a),
      Array.from({ length: 100 }, (_, i) => 1000 + i),
    );
    assert.ok(b.frames.every(({ from }) => from === a.mesh.self));
  });

  for (const key of [null, swarmKey()]) {
    it(`deliver the last frames of a peer that has gone, although a write to it fails first (${key ? "with" : "no"} key)`, async () => {
      await using a = await startNode({ swarmKey: key }, () => true);
      await using proxy = await startProxy(a.at);
      await using b = await startNode({ swarmKey: key, join: [proxy.at] });
      await linked(a, b);
      // The next write must be the frame, so all that a new link exchanges has to be over.
      await until("both are in the gossip mesh", () => [a, b].every(({ mesh }) => mesh.counters().gossip.mesh === 1));
      for (const [from, to] of [
        [a, b],
        [b, a],
      ]) {
        from.mesh.send(to.record, query(6));
        await until("an earlier frame is there", () => queryIdsOf(to).includes(6));
      }
      // Nothing is read between these steps, as in a process that was stopped meanwhile.
      proxy.resetAfterNextWrite(() => {
        for (let i = 0; i < 3; i++) a.mesh.send(b.record, query(i));
      });
      b.mesh.send(a.record, query(7));
      await until("the link is down", () => a.events.includes(`down:${b.mesh.self}`));
      await until("the frame is there", () => queryIdsOf(a).includes(7));
    });
  }

  it("a frame for a member without a link waits for the dial, even one that is already in progress", async () => {
    await using a = await startNode();
    await using b = await startNode();
    a.mesh.probe(b.record);
    for (let i = 0; i < 3; i++) a.mesh.send(b.record, query(i));
    await until("all frames are there", () => queryIdsOf(b).length === 3);
    assert.deepEqual(queryIdsOf(b), [0, 1, 2]);
  });

  it("frames for a peer that accepts the connection but not the frame stream are dropped and counted", async () => {
    const other = await createHost(["/ip4/127.0.0.1/tcp/0"], null);
    await using a = await startNode();
    try {
      a.mesh.send({ id: other.peerId.toString(), addresses: other.getMultiaddrs().map(String) }, query(1));
      await until("dropped", () => a.mesh.counters().framesDropped === 1);
    } finally {
      await other.stop();
    }
  });

  it("a peer is not charged for time in which the receiver was stopped while processing its frame", async (t) => {
    await using a = await startNode();
    await using b = await startNode({ join: [a.at] });
    await linked(a, b);
    const now = performance.now.bind(performance);
    let stoppedMs = 0;
    t.mock.method(performance, "now", () => now() + stoppedMs);
    a.frames.push = (one) => {
      stoppedMs = 8000;
      return Array.prototype.push.call(a.frames, one);
    };
    for (const id of [1, 2]) {
      b.mesh.send(a.record, query(id));
      await until(`frame ${id}`, () => queryIdsOf(a).includes(id));
    }
  });

  it("two agents that dial each other simultaneously keep one connection", async () => {
    for (let round = 0; round < 3; round++) {
      const hosts = await Promise.all([0, 1].map(() => createHost(["/ip4/127.0.0.1/tcp/0"], null)));
      const up = hosts.map(() => new Set<string>());
      try {
        for (const [i, host] of hosts.entries()) {
          const events = { up: (peer: string) => up[i]!.add(peer), down: (peer: string) => up[i]!.delete(peer) };
          await new Links(host, {
            ...events,
            enter: () => null,
            frame: async () => {},
            waitMs: () => 0,
            discardsUnread: () => false,
            malformed() {},
          }).start();
        }
        const [a, b] = hosts;
        await Promise.allSettled([a!.dial(b!.getMultiaddrs()), b!.dial(a!.getMultiaddrs())]);
        const one = () =>
          hosts.every((host) => host.getConnections().length === 1) && up.every((links) => links.size === 1);
        await until("one connection per pair", one);
        const [mine, theirs] = hosts.map((host) => host.getConnections()[0]!);
        assert.notEqual(mine!.direction, theirs!.direction, "both kept the same one");
      } finally {
        await Promise.all(hosts.map((host) => host.stop()));
      }
    }
  });

  it("when a process exits, its link goes down and a new dial is refused", async () => {
    await using a = await startNode();
    const b = await startNode({ join: [a.at] });
    await linked(a, b);
    await b.mesh.stop();
    await until("the link is down", () => !a.links.has(b.mesh.self));
    a.mesh.probe(b.record);
    await until("refused", () => a.events.includes(`refused:${b.mesh.self}`));
  });

  it("another peer at a member's address means that the member is gone", async () => {
    await using a = await startNode();
    await using b = await startNode();
    await using c = await startNode();
    a.mesh.probe({ id: c.mesh.self, addresses: b.mesh.addresses.map((address) => address.replace(/\/p2p\/.*/, "")) });
    await until("refused", () => a.events.includes(`refused:${c.mesh.self}`));
  });
});

describe("the swarm key", () => {
  const key = swarmKey();
  const cases: readonly [string, Uint8Array | null, boolean][] = [
    ["a peer with the same key is admitted", key, true],
    ["a peer with another key is rejected", swarmKey(), false],
    ["a peer without a key is rejected", null, false],
  ];
  for (const [name, other, letIn] of cases) {
    it(name, async () => {
      const guarded = await createHost(["/ip4/127.0.0.1/tcp/0"], key);
      const joiner = await createHost(["/ip4/127.0.0.1/tcp/0"], other);
      try {
        const dial = joiner.dial(guarded.getMultiaddrs(), { signal: AbortSignal.timeout(letIn ? 60_000 : 2000) });
        if (letIn) assert.equal((await dial).remotePeer.toString(), guarded.peerId.toString());
        else await assert.rejects(dial);
        await until("both ends agree", () => guarded.getConnections().length === (letIn ? 1 : 0));
      } finally {
        await Promise.all([guarded.stop(), joiner.stop()]);
      }
    });
  }
});

describe("joining", () => {
  it("an agent whose seed does not respond serves alone, logs the address, and links once an agent listens there", async () => {
    const at = { host: "127.0.0.1", port: await freePort() };
    await using a = await startNode({ join: [at] });
    await until("a warning", () => a.logged.some(({ level }) => level === 40));
    assert.match(
      a.logged.find(({ level }) => level === 40)!.msg,
      new RegExp(`no agent responds at 127.0.0.1:${at.port}`),
    );
    await using b = await startNode({ listen: at });
    await linked(a, b);
  });

  it("an agent's own address in its join list does no harm", async () => {
    const at = { host: "127.0.0.1", port: await freePort() };
    await using b = await startNode();
    await using a = await startNode({ listen: at, join: [at, b.at] });
    await linked(a, b);
    assert.ok(!a.links.has(a.mesh.self));
  });

  it("a seed that accepts the connection but stays silent does not block other seeds", async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => void sockets.push(socket));
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const port = (silent.address() as { port: number }).port;
    await using b = await startNode();
    {
      await using a = await startNode({ join: [{ host: "127.0.0.1", port }, b.at] });
      await linked(a, b);
      await until("the silent seed is dialled", () => sockets.length > 0);
    }
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => silent.close(resolve));
  });

  it("a name to listen on is resolved", async () => {
    await using a = await startNode({ listen: { host: "localhost", port: 0 } });
    assert.match(a.mesh.addresses[0]!, /^\/ip4\/127\.0\.0\.1\/|^\/ip6\/::1\//);
  });

  it("an agent that listens on [::] is also reachable over IPv4 and advertises that", async () => {
    const port = await freePort();
    await using a = await startNode({ listen: { host: "::", port } });
    await using b = await startNode({ join: [{ host: "127.0.0.1", port }] });
    await linked(a, b);
    assert.ok(
      a.mesh.addresses.some((address) => address.startsWith("/ip4/")),
      a.mesh.addresses.join(" "),
    );
  });

  const refused: readonly [
    string,
    () => Promise<{ host: string; port: number }> | { host: string; port: number },
    RegExp,
  ][] = [
    [
      "an address of another machine",
      () => ({ host: "192.0.2.1", port: 7700 }),
      /192\.0\.2\.1:7700: no such local address/,
    ],
    ["a name that does not resolve", () => ({ host: "x.invalid", port: 7700 }), /x\.invalid:7700/],
  ];
  for (const [name, listen, message] of refused) {
    it(`${name} cannot be listened on`, async () => {
      await assert.rejects(startNode({ listen: await listen() }), { code: "ADDRESS_IN_USE", message });
    });
  }

  it("the error for a port in use names the address and the --listen flag", async () => {
    await using a = await startNode();
    await assert.rejects(startNode({ listen: a.at }), {
      code: "ADDRESS_IN_USE",
      message: `cannot listen for agents on 127.0.0.1:${a.at.port}: the address is in use`,
      hint: /--listen/,
    });
  });
});

describe("gossip", () => {
  it("reaches a peer that is not linked to the author", async () => {
    await using b = await startNode();
    await using a = await startNode({ join: [b.at] });
    await using c = await startNode({ join: [b.at] });
    await linked(a, b);
    await linked(c, b);
    let tries = 0;
    // Each attempt is a new message, because b never forwards a message that it saw before it grafted c.
    const timer = setInterval(() => {
      a.mesh.broadcast({ runs: [{ ...RUN, control: { ...RUN.control, sequence: ++tries } }] });
    }, 200);
    try {
      await until("gossip at c", () => c.topics.length > 0);
    } finally {
      clearInterval(timer);
    }
    assert.equal(c.topics[0]!.runs![0]!.spec.id, RUN.spec.id);
    assert.ok(!c.links.has(a.mesh.self), "no link from a to c");
  });

  it("that arrives by two routes is delivered once, and duplicates and subscribers are counted", async () => {
    await using a = await startNode();
    await using b = await startNode({ join: [a.at] });
    await using c = await startNode({ join: [a.at, b.at] });
    await linked(a, b);
    await linked(a, c);
    await linked(b, c);
    const gossipOf = (node: Node) => node.mesh.counters().gossip;
    await until("all nodes are subscribed", () => [a, b, c].every((node) => gossipOf(node).listeners === 2));
    await until("all nodes are in the gossip mesh", () => [a, b, c].every((node) => gossipOf(node).mesh === 2));
    let sent = 0;
    const again = () => gossipOf(b).duplicates + gossipOf(c).duplicates;
    // A peer skips a message that it knows the receiver has, so it can take several tries until two copies cross.
    while (again() === 0 && sent < 50) {
      a.mesh.broadcast({ runs: [{ ...RUN, control: { ...RUN.control, sequence: ++sent } }] });
      await until("both have it", () => b.topics.length === sent && c.topics.length === sent);
    }
    assert.ok(again() > 0, `${sent} messages, none came twice`);
    assert.deepEqual([b.topics.length, c.topics.length], [sent, sent]);
    assert.equal(gossipOf(a).duplicates, 0);
  });
});

describe("a misbehaving peer", () => {
  const payloads: readonly [string, Uint8Array][] = [
    ["that announces a frame larger than the limit", varint(MAX_FRAME_BYTES + 1)],
    ["that sends an invalid frame", new Uint8Array([3, 0xff, 0xff, 0xff])],
  ];
  for (const [name, bytes] of payloads) {
    it(`${name} does not stop the receiver from serving other peers`, async () => {
      await using a = await startNode();
      await using friend = await startNode({ join: [a.at] });
      await linked(a, friend);
      const bad = await createHost(["/ip4/127.0.0.1/tcp/0"], null);
      try {
        await bad.handle("/loadswarm/frames/1", () => {});
        const connection = await bad.dial(a.mesh.addresses.map((address) => multiaddr(address)));
        const stream = await connection.newStream("/loadswarm/frames/1");
        stream.send(bytes);
        const isNoticed = () => a.mesh.counters().framesRefused > 0 || stream.status !== "open";
        await until("it was noticed", isNoticed);
      } finally {
        await bad.stop();
      }
      friend.mesh.send(a.record, query(7));
      await until("the friend's frame", () => queryIdsOf(a).includes(7));
      assert.deepEqual(
        a.frames.filter(({ from }) => from !== friend.mesh.self),
        [],
      );
    });
  }

  it("that sends only malformed frames is blocked, and other peers are not", async () => {
    await using a = await startNode();
    await using friend = await startNode({ join: [a.at] });
    await linked(a, friend);
    const bad = await createHost(["/ip4/127.0.0.1/tcp/0"], null);
    try {
      await bad.handle("/loadswarm/frames/1", () => {});
      const at = a.mesh.addresses.map((address) => multiaddr(address));
      const connection = await bad.dial(at);
      const stream = await connection.newStream("/loadswarm/frames/1");
      stream.send(Buffer.concat(new Array(20).fill(Uint8Array.of(3, 0xff, 0xff, 0xff))));
      await until("its connection is closed", () => connection.status !== "open");
      assert.equal(a.mesh.counters().peersRefused, 1);
      await bad.dial(at).then(
        (again) => until("the next one is closed", () => again.status !== "open"),
        () => {},
      );
      assert.ok(!a.links.has(bad.peerId.toString()));
    } finally {
      await bad.stop();
    }
    friend.mesh.send(a.record, query(8));
    await until("the friend's frame", () => queryIdsOf(a).includes(8));
  });

  it("cannot send a record that the member has not signed", async () => {
    await using a = await startNode();
    await using b = await startNode({ join: [a.at] });
    await linked(a, b);
    b.mesh.send(a.record, { members: [b.record, member("12D3KooWnobody")] });
    await until("its own record", () => a.frames.some(({ frame }) => frame.members !== undefined));
    assert.deepEqual(
      a.frames.flatMap(({ frame }) => frame.members ?? []).map(({ id }) => id),
      [b.mesh.self],
    );
    const forged = { ...a.record, incarnation: a.record.incarnation + 1 };
    b.mesh.send(a.record, { members: [forged] });
    b.mesh.send(a.record, query(9));
    await until("the frame after it", () => queryIdsOf(a).includes(9));
    assert.equal(a.frames.flatMap(({ frame }) => frame.members ?? []).length, 1);
  });

  it("with an invalid id or address is not dialled and does no harm", async () => {
    await using a = await startNode();
    a.mesh.probe({ id: "not a peer id", addresses: ["/ip4/127.0.0.1/tcp/1"] });
    a.mesh.send({ id: peerIdFromString(a.mesh.self).toString(), addresses: ["not an address"] }, query(1));
    await until("both were given up", () => a.logged.filter(({ msg }) => msg === "member not reached").length === 2);
    assert.ok(!a.events.some((text) => text.startsWith("refused")));
  });
});

function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return Uint8Array.from([...bytes, rest]);
    bytes.push((rest % 128) + 128);
  }
}
