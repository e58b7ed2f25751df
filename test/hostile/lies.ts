// Attacks in which a non-member linked to one agent sends well-formed but false frames. Each returns how many it sent.

import { setTimeout as sleep } from "node:timers/promises";
import type { MemberRecord, RunRecord } from "../../node/core/records.ts";
import { REPORT } from "../wire/frames.ts";
import type { Arena, Attack } from "./attack.ts";
import {
  fakeMembers,
  farFuture,
  foreignLineage,
  forgedFates,
  forgedRecords,
  forgedRuns,
  forgedViews,
  manyRuns,
  BAD_SIGNATURE,
  UNSIGNED,
} from "./forgeries.ts";
import type { HostilePeer } from "./peer.ts";

/** How long the peer stays linked after an attack. A view change, if the attack caused one, takes up to 3 s. */
const LINKED_MS = 4000;

/** Runs an attack from a peer that no agent has seen before. */
async function fromNewPeer(arena: Arena, attack: (peer: HostilePeer) => Promise<void>): Promise<number> {
  const peer = await arena.peer();
  try {
    await attack(peer);
    // The peer stays linked, because agents ignore frames from a link that has closed.
    await sleep(LINKED_MS);
    return peer.sent;
  } finally {
    await peer.stop();
  }
}

const living = (peer: HostilePeer): MemberRecord[] => {
  return [...peer.members.values()].filter(({ name }) => name.startsWith("agent-"));
};
const targetOf = (run: RunRecord): string => run.spec.plan.targets[0]!;

export const runOf = (arena: Arena, peer: HostilePeer): RunRecord => peer.runs.get(arena.swarm.run)!;

/** Sends altered member records with invalid or missing signatures. */
export const records: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    for (const record of forgedRecords(living(peer))) {
      const frame = { peerStatus: peer.peerStatus!, members: [record] };
      for (const authority of [BAD_SIGNATURE, UNSIGNED]) await peer.send(frame, authority);
    }
  });

/** Sends far-future times and windows, and votes on views that do not exist. */
export const times: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    for (const frame of farFuture(peer.peerStatus!)) await peer.send(frame);
  });

/** Sends membership messages that propose and commit a view with all members but one removed. */
export const views: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    for (const frame of forgedViews(peer)) await peer.send(frame);
  });

export const lineages: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    for (const rank of [2, 0] as const) await peer.send(foreignLineage(peer, rank));
  });

/** Sends records claiming that live members are gone or had shares at other times. */
export const fates: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    for (const record of forgedFates(living(peer)))
      await peer.send({ peerStatus: peer.peerStatus!, members: [record] });
  });

/** Sends reports of members that do not exist, 16 per frame. */
export const reports: Attack = (arena, frames) =>
  fromNewPeer(arena, async (peer) => {
    for (let i = 0; i < frames; i++) {
      const forged = Array.from({ length: 16 }, (_, j) => {
        return { since: 0, snapshot: { ...REPORT.snapshot, run: arena.swarm.run, member: `unknown-${i}-${j}` } };
      });
      await peer.send({ peerStatus: peer.peerStatus!, reports: forged });
    }
  });

/** Sends other plans for the swarm's run, and starts in the far future. */
export const runs: Attack = (arena) =>
  fromNewPeer(arena, async (peer) => {
    const run = runOf(arena, peer);
    for (const forged of forgedRuns(run, targetOf(run)))
      await peer.send({ peerStatus: peer.peerStatus!, runs: [forged] });
  });

/** Sends 20 runs per frame that wait for too many agents, lie in the far future, or have just ended. */
export const floodOfRuns: Attack = (arena, frames) =>
  fromNewPeer(arena, async (peer) => {
    const run = runOf(arena, peer);
    for (let i = 0; i < frames; i++) {
      const ids = Array.from({ length: 20 }, (_, j) => `flood-${i}-${j}`);
      await peer.send({ peerStatus: peer.peerStatus!, runs: manyRuns(run, targetOf(run), ids, i) });
    }
  });

/** Sends records of members that have no links, both with and without valid signatures. */
export const fakes: Attack = (arena, howMany) =>
  fromNewPeer(arena, async (peer) => {
    const { records: fake, authority } = await fakeMembers(howMany, peer.peerStatus!.view);
    for (let i = 0; i < fake.length; i += 500) {
      await peer.send({ peerStatus: peer.peerStatus!, members: fake.slice(i, i + 500) }, authority);
      await peer.send({ peerStatus: peer.peerStatus!, members: fake.slice(i, i + 500) }, UNSIGNED);
    }
  });
