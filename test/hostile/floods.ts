// Attacks that send floods or malformed data. Each takes an approximate number of frames and returns how many it sent.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Frame } from "../../node/core/frame.ts";
import { FRAME_LISTS } from "../../node/core/limits.ts";
import { encodeFrame, MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { Random } from "../support/random.ts";
import { FRAMES as SAMPLES, REPORT } from "../wire/frames.ts";
import { mutated } from "../wire/mutations.ts";
import type { Arena, Attack } from "./attack.ts";
import { type HostilePeer, varint } from "./peer.ts";

/** The number of frames that one peer may send in a burst. */
const BATCH = 1000;
const READ_MS = 200;
/**
 * How long unfinished frames are held. An agent waits 10 s for each (node/mesh/large-frames.ts) and then reads the
 * next.
 */
const HOARD_MS = 30_000;
const random = new Random(1);
const valid = Object.values(SAMPLES).map((frame) => encodeFrame(frame));

/** Sends `frames` frames in bursts of BATCH, each from a new peer, rotating through the agents. */
async function fromNewPeers(arena: Arena, frames: number, make: (peer: HostilePeer) => Uint8Array): Promise<number> {
  let sent = 0;
  for (let batch = 0; sent < frames; batch++) {
    assert.ok(batch <= frames / 100, `only ${sent} of ${frames} frames went out`);
    const peer = await arena.peer(batch % arena.swarm.agents.length);
    for (let i = 0; i < BATCH && sent < frames; i += 100) {
      const some = Array.from({ length: 100 }, () => make(peer)).flatMap((bytes) => [varint(bytes.length), bytes]);
      if (!(await peer.sendRaw(Buffer.concat(some)))) break;
      sent += 100;
    }
    // The agent gets time to read, because unread data is discarded when a connection is aborted.
    await sleep(READ_MS);
    await peer.stop();
  }
  return sent;
}

export const malformed: Attack = (arena, frames) => fromNewPeers(arena, frames, () => mutated(random, valid));

export const replayed: Attack = (arena, frames) => fromNewPeers(arena, frames, (peer) => random.pick(peer.heard));

/** Floods the agents with queries, pulls and status updates, which the rate limits should delay. */
export const flooding: Attack = (arena, frames) => {
  const ask = (peer: HostilePeer): Frame => {
    const peerStatus = { ...peer.peerStatus!, digest: random.integer(0, 2 ** 31) };
    const query = { id: random.integer(0, 1000), run: arena.swarm.run, have: [] };
    const asks: Frame[] = [
      { peerStatus, pull: true },
      { peerStatus, query: query },
      { peerStatus, hello: true },
      { peerStatus },
    ];
    return random.pick(asks);
  };
  return fromNewPeers(arena, frames, (peer) => encodeFrame(ask(peer)));
};

/** Sends frames of the maximum size, and length prefixes that exceed it. */
export const oversized: Attack = async (arena, frames) => {
  let sent = 0;
  for (let round = 0; sent < frames; round++) {
    const peer = await arena.peer(round % arena.swarm.agents.length);
    const { peerStatus } = peer;
    const snapshot = { ...REPORT.snapshot, run: arena.swarm.run, member: peer.id, sequence: 1, points: [] };
    const large = [
      new Uint8Array(MAX_FRAME_BYTES),
      encodeFrame({ peerStatus: peerStatus!, reports: new Array(16).fill({ since: 0, snapshot }) }),
      encodeFrame({ peerStatus: peerStatus!, suspicions: suspicions(FRAME_LISTS.suspicions, peerStatus!.view) }),
    ];
    for (const frame of large) if (await peer.send(frame)) sent++;
    for (let i = 0; i < 15; i++) if (await peer.sendRaw(varint(MAX_FRAME_BYTES + 1 + i))) sent++;
    await peer.stop();
  }
  return sent;
};

/** Connects many peers at once, each of which sends all but the last byte of a maximum-size frame. */
export const hoarding: Attack = async (arena, frames) => {
  const peers = await Promise.all(Array.from({ length: frames }, () => arena.newPeer()));
  const unfinished = Buffer.concat([varint(MAX_FRAME_BYTES), new Uint8Array(MAX_FRAME_BYTES - 1)]);
  arena.keep(peers);
  await Promise.all(peers.map((peer) => peer.sendRaw(unfinished)));
  await sleep(HOARD_MS);
  return peers.length;
};

/** Floods the gossip topic with malformed and redundant messages. */
export const gossip: Attack = async (arena, frames) => {
  const junk = await arena.peer();
  const redundant = await arena.peer(1);
  for (let i = 0; i < frames / 2; i++) {
    await junk.gossip(mutated(random, valid));
    // This resends a known run with a different unknown field each time, so that gossipsub sees a new message.
    const [run] = redundant.runs.values();
    await redundant.gossip(Buffer.concat([encodeFrame({ runs: [run!] }), varint(8 * (1000 + i)), varint(i)]));
  }
  await Promise.all([junk.stop(), redundant.stop()]);
  return frames;
};

/** Connects many new peer ids that stay linked for as long as the agent allows. Each requests the complete state. */
export const identities: Attack = async (arena, frames) => {
  const peers: HostilePeer[] = [];
  for (let i = 0; i < frames; i++) {
    const peer = await arena.newPeer();
    peers.push(peer);
    await peer.send({ pull: true });
  }
  arena.keep(peers);
  return frames;
};

function suspicions(howMany: number, view: number): NonNullable<Frame["suspicions"]> {
  return Array.from({ length: howMany }, (_, version) => ({ view, target: 9, observer: 10, version, kind: "silent" }));
}
