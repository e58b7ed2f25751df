// Tests links under network faults: deliberate closes, silently dead connections, one-sided resets, unreachable
// members.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { multiaddr } from "@multiformats/multiaddr";
import type { Frame } from "../../node/core/frame.ts";
import { createHost } from "../../node/mesh/host.ts";
import { encodeFrame } from "../../node/wire/codec.ts";
import { until } from "../support/until.ts";
import { RUN } from "../wire/frames.ts";
import { listenOn, type Node, startNode, startSilence, startProxy } from "./support.ts";

const linked = (a: Node, b: Node) =>
  until("linked both ways", () => a.links.has(b.mesh.self) && b.links.has(a.mesh.self));
const query = (id: number): Frame => ({ query: { id, run: "r", have: [] } });
const queryIdsOf = (node: Node) =>
  node.frames.flatMap(({ frame }) => (frame.query === undefined ? [] : [frame.query.id]));
const countEvents = (node: Node, what: string) => node.events.filter((one) => one === what).length;

/** A frame of about one megabyte. */
const MEGABYTE: Frame = { runs: [{ ...RUN, spec: { ...RUN.spec, document: "x".repeat(1_000_000) } }] };

/** Sends a frame repeatedly from one node to another, and resolves when it has arrived. */
async function reaches(from: Node, to: Node, id: number): Promise<void> {
  const timer = setInterval(() => from.mesh.send({ id: to.mesh.self, addresses: [] }, query(id)), 50);
  try {
    await until(`frame ${id}`, () => queryIdsOf(to).includes(id));
  } finally {
    clearInterval(timer);
  }
}

describe("a link closed on purpose", { concurrency: true }, () => {
  it("delivers the queued frames and then goes down on both sides", async () => {
    await using a = await startNode();
    await using b = await startNode({ join: [a.at] });
    await linked(a, b);
    for (let i = 0; i < 200; i++) b.mesh.send(a.record, query(i));
    b.mesh.unlink(a.mesh.self);
    await until(
      "down on both sides",
      () => countEvents(a, `down:${b.mesh.self}`) > 0 && countEvents(b, `down:${a.mesh.self}`) > 0,
    );
    assert.deepEqual(
      queryIdsOf(a),
      Array.from({ length: 200 }, (_, i) => i),
    );
    assert.equal(b.mesh.counters().framesDropped, 0);
  });

  it("is a no-op for a missing link or an invalid peer id", async () => {
    await using a = await startNode();
    for (const peer of ["not a peer id", a.mesh.self, ""]) a.mesh.unlink(peer);
    await using b = await startNode({ join: [a.at] });
    await linked(a, b);
    assert.deepEqual(a.events, [`up:${b.mesh.self}`]);
  });

  it("can be dialled again immediately", async () => {
    await using a = await startNode();
    await using b = await startNode();
    b.mesh.hold([a.record]);
    await linked(a, b);
    b.mesh.unlink(a.mesh.self);
    b.mesh.probe(a.record);
    await until("up again", () => countEvents(b, `up:${a.mesh.self}`) === 2 && a.links.has(b.mesh.self));
    await reaches(b, a, 1);
    assert.deepEqual(b.events, [`up:${a.mesh.self}`, `down:${a.mesh.self}`, `up:${a.mesh.self}`]);
  });
});

it("an agent that gets no CPU time gives up the frames of a non-member that has gone", async () => {
  await using a = await startNode();
  const b = await startNode({ join: [a.at] });
  await linked(a, b);
  a.frames.push = (one) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    return Array.prototype.push.call(a.frames, one);
  };
  for (let i = 0; i < 900; i++) b.mesh.send(a.record, query(i));
  await b.mesh.stop();
  for (let read = -1; read < a.frames.length; await sleep(500)) read = a.frames.length;
  assert.ok(a.frames.length > 0 && a.frames.length < 900, `${a.frames.length} frames were read`);
});

it("a pause while a peer's gossip is handled does not hold back that peer's heartbeats and stops", async () => {
  await using a = await startNode({}, () => true);
  await using b = await startNode({ join: [a.at] });
  await linked(a, b);
  await until("b knows that a listens", () => b.mesh.counters().gossip.listeners === 1);
  a.topics.push = (one) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4000);
    return Array.prototype.push.call(a.topics, one);
  };
  b.mesh.broadcast({ runs: [RUN] });
  await until("a has handled the gossip", () => a.topics.length > 0);
  for (const id of [1, 2]) b.mesh.send(a.record, query(id));
  // If the pause counted as b's work, the second frame would wait for 25 s.
  await until("both frames are read", () => queryIdsOf(a).includes(2), 15_000);
});

describe("a silently dead connection", { concurrency: true }, () => {
  for (const [what, fill] of [
    ["with no data in flight", 0],
    ["with more data in flight than the kernel buffers", 12],
  ] as const) {
    it(`${what} is gone after an unlink, and the next one is used by both sides`, async () => {
      await using a = await startNode();
      await using proxy = await startProxy(a.at);
      await using b = await startNode({ join: [proxy.at] });
      await linked(a, b);
      proxy.partition();
      for (let i = 0; i < fill; i++) b.mesh.send(a.record, MEGABYTE);
      b.mesh.unlink(a.mesh.self);
      await until("down", () => !b.links.has(a.mesh.self));
      assert.ok(a.links.has(b.mesh.self), "the other side cannot know");
      b.mesh.hold([a.record]);
      await reaches(b, a, 1);
      await reaches(a, b, 2);
    });
  }

  it("that is reset on one side goes down there, and on the other side after an unlink", async () => {
    await using a = await startNode();
    await using proxy = await startProxy(a.at);
    await using b = await startNode({ join: [proxy.at] });
    await linked(a, b);
    proxy.partition("near");
    await until("down where it was reset", () => !b.links.has(a.mesh.self));
    assert.ok(a.links.has(b.mesh.self));
    a.mesh.unlink(b.mesh.self);
    await until("down on the silent side", () => !a.links.has(b.mesh.self));
  });
});

it("a member that neither accepts nor refuses a connection is not reported as refused", async () => {
  await using silent = await listenOn((socket) => socket.pause());
  await using ghost = await startNode();
  await using a = await startNode();
  a.mesh.hold([{ ...ghost.record, addresses: [`/ip4/127.0.0.1/tcp/${silent.port}`] }]);
  await until("given up", () => a.logged.some(({ msg }) => msg === "member not reached"));
  assert.deepEqual(a.events, []);
});

it("a member is linked even if only the last of its addresses responds", async () => {
  await using silence = await startSilence();
  await using a = await startNode();
  await using b = await startNode();
  const silent = `/ip4/127.0.0.1/tcp/${silence.port}`;
  // This is the same silent port in another notation, so that it counts as a second address.
  const mapped = `/ip6/::ffff:127.0.0.1/tcp/${silence.port}`;
  b.mesh.hold([{ ...a.record, addresses: [silent, mapped, ...a.record.addresses] }]);
  await linked(a, b);
});

describe("a peer that connects repeatedly", () => {
  /** Sends more frames than the limit lets through at once, and resets the connection while the rest are delayed. */
  async function sendAndVanish(a: Node): Promise<void> {
    const peer = await createHost([], null);
    try {
      await peer.handle("/loadswarm/frames/1", () => {});
      const stream = await peer.dialProtocol(multiaddr(a.mesh.addresses[0]), "/loadswarm/frames/1");
      const frame = encodeFrame(query(1));
      stream.send(Buffer.concat(Array.from({ length: 5000 }, () => Buffer.of(frame.length, ...frame))));
      await until("its frames are delayed", () => a.frames.length > 2000);
    } finally {
      for (const connection of peer.getConnections()) connection.abort(new Error("gone"));
      await peer.stop();
    }
    await until("the link is down", () => a.links.size === 0);
  }

  it("leaves no frames behind that are over its limit", async () => {
    await using a = await startNode();
    await sendAndVanish(a);
    await sleep(500);
    const read = a.frames.length;
    await sleep(500);
    assert.ok(read < 5000);
    assert.equal(a.frames.length, read);
  });

  it("has its last frames read if it was a member", async () => {
    await using a = await startNode({}, () => false, { wasMember: () => true });
    await sendAndVanish(a);
    const read = a.frames.length;
    await until("further frames are read", () => a.frames.length > read + 100);
  });

  it("gets at most two connections and does not disturb other peers", async () => {
    await using a = await startNode();
    await using friend = await startNode({ join: [a.at] });
    await linked(a, friend);
    const bad = await createHost(["/ip4/127.0.0.1/tcp/0"], null);
    try {
      await bad.handle("/loadswarm/frames/1", () => {});
      const place = multiaddr(`/ip4/127.0.0.1/tcp/${a.at.port}`);
      const dials = await Promise.allSettled(Array.from({ length: 20 }, () => bad.dial(place, { force: true })));
      assert.ok(dials.some(({ status }) => status === "fulfilled"));
      await reaches(friend, a, 7);
      await until("at most two connections are left", () => bad.getConnections().length <= 2);
      assert.equal(countEvents(a, `down:${friend.mesh.self}`), 0);
    } finally {
      await bad.stop();
    }
  });
});
