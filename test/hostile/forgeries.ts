// Builds records and frames that are well-formed but false.

import { generateKeyPairSync } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { privateKeyFromRaw } from "@libp2p/crypto/keys";
import type { Ed25519PrivateKey } from "@libp2p/interface";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import type { Frame, PeerStatus, View } from "../../node/core/frame.ts";
import type { MemberRecord, RunRecord } from "../../node/core/records.ts";
import { positionsOf } from "../../node/core/view/bitset.ts";
import { Chain } from "../../node/core/view/chain.ts";
import { firstIncarnation, PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";
import { planHash } from "../../node/wire/plan-hash.ts";
import { type Authority, SIGNATURE_BYTES, signMember } from "../../node/wire/signing.ts";
import type { HostilePeer } from "./peer.ts";

/** A time around the year 2190, just below the wire format's limit of 2200. */
const FAR_MS = 6.9e12;

/**
 * Creates records of nonexistent agents, each signed with its own key. It yields so that the target server keeps
 * responding.
 */
export async function fakeMembers(
  howMany: number,
  view: number,
): Promise<{ readonly records: MemberRecord[]; readonly authority: Authority }> {
  const signatures = new Map<string, Uint8Array>();
  const records: MemberRecord[] = [];
  for (let i = 0; i < howMany; i++) {
    if (i % 20 === 0) await nextTurn();
    const key = newKey();
    const record: MemberRecord = {
      id: peerIdFromPrivateKey(key).toString(),
      incarnation: firstIncarnation(PROTOCOL_LEVEL),
      state: "alive",
      name: `fake-${i}`,
      zone: "",
      addresses: ["/ip4/127.0.0.1/tcp/9"],
      api: "",
      weight: 1 + (i % 1000),
      view,
      fromMs: Infinity,
      untilMs: Infinity,
    };
    signatures.set(record.id, signMember(record, key));
    records.push(record);
  }
  return { records, authority: { signatureOf: ({ id }) => signatures.get(id) ?? null, verify: () => true } };
}

/** An authority that attaches an invalid signature to every record. */
export const BAD_SIGNATURE: Authority = {
  signatureOf: () => new Uint8Array(SIGNATURE_BYTES).fill(7),
  verify: () => true,
};
/** An authority that attaches an empty signature to every record. */
export const UNSIGNED: Authority = { signatureOf: () => new Uint8Array(), verify: () => true };

/** Returns records of live members in which a signed field has been altered. */
export function forgedRecords(living: readonly MemberRecord[]): MemberRecord[] {
  return living.flatMap((record) => [
    { ...record, incarnation: record.incarnation + 1, state: "left" as const },
    { ...record, incarnation: 2 ** 50 },
    { ...record, incarnation: record.incarnation + 1, weight: 1024 },
    { ...record, incarnation: record.incarnation + 1, addresses: ["/ip4/127.0.0.1/tcp/9"] },
    { ...record, view: 2 ** 50 },
  ]);
}

/**
 * Returns records of live members in which unsigned fields are altered: the member is lost, or has other share times.
 */
export function forgedFates(living: readonly MemberRecord[]): MemberRecord[] {
  return living.flatMap((record) => [
    { ...record, state: "lost" as const, untilMs: 1 },
    { ...record, untilMs: 1 },
    { ...record, fromMs: FAR_MS },
    { ...record, fromMs: 1 },
  ]);
}

/**
 * Returns frames in the agents' lineage with far-future times and windows, and with views or positions that do not
 * exist.
 */
export function farFuture(peerStatus: PeerStatus): Frame[] {
  const far = { ...peerStatus, sentAtMs: FAR_MS, view: peerStatus.view + 1000 };
  const window = Math.floor(FAR_MS / 500);
  const change = { fromWindow: window, removed: [0, 1, 2], added: [], reweighed: [] };
  const none = new Uint32Array();
  const all = Uint32Array.of(0b111);
  return [
    { peerStatus: far },
    { peerStatus: far, echo: { sentAtMs: peerStatus.sentAtMs, heldMs: 0 } },
    { peerStatus, heartbeats: [{ view: peerStatus.view, window, present: all, excluded: none }] },
    { peerStatus, ballots: [{ view: peerStatus.view, ballot: window, change, votes: none, locks: none }] },
    {
      peerStatus,
      ballots: [{ view: peerStatus.view + 7, ballot: window, change, votes: all, locks: all }],
    },
    {
      peerStatus,
      suspicions: [{ view: peerStatus.view + 7, target: 0, observer: 1, version: 2 ** 50, kind: "silent" }],
    },
    { peerStatus, suspicions: [{ view: peerStatus.view, target: 9, observer: 8, version: 2 ** 50, kind: "closed" }] },
    { peerStatus, adoptions: [{ view: 2 ** 50, members: all, byWindow: 2 ** 40 }] },
    { peerStatus, commits: [{ number: peerStatus.view + 7, ballot: window, change, locks: all }] },
  ];
}

/**
 * Returns a hello for a lineage with the peer as its only member, which claims to be older than the agents' lineage.
 */
export function foreignLineage(peer: HostilePeer, rank: PeerStatus["rank"]): Frame {
  const peerStatus = {
    lineage: "0000000000000000",
    bornMs: 1,
    rank,
    view: 9,
    digest: 1,
    sentAtMs: peer.peerStatus!.sentAtMs,
    idleFrom: 2 ** 40,
  };
  const fromWindow = Math.floor(peerStatus.sentAtMs / 500) - 100;
  const base: View = {
    number: 9,
    fromWindow,
    members: [{ id: peer.id, incarnation: firstIncarnation(PROTOCOL_LEVEL), weight: 100, fromWindow }],
  };
  return { hello: true, peerStatus, chain: { base, commits: [] }, members: [] };
}

/**
 * Returns frames that only members may send, for the current view and window, which remove all members but the first.
 */
export function forgedViews(peer: HostilePeer): Frame[] {
  const peerStatus = peer.peerStatus!;
  const view = Chain.of(peer.chain!)!.current;
  const window = Math.floor(peerStatus.sentAtMs / 500);
  const all = positionsOf(view.members.keys(), view.size);
  const none = new Uint32Array();
  const others = [...view.members.keys()].slice(1);
  const change = { fromWindow: window + 2, removed: others, added: [], reweighed: [] };
  const commit = { number: view.number + 1, ballot: window, change, locks: all };
  const pairs = others.flatMap((target) => [...view.members.keys()].map((observer) => ({ target, observer })));
  const closed = pairs.map((pair) => ({ view: view.number, ...pair, version: 2 ** 50, kind: "closed" as const }));
  const only = { id: peer.id, incarnation: firstIncarnation(PROTOCOL_LEVEL), weight: 100, fromWindow: window };
  const newer: View = { number: view.number + 100, fromWindow: window, members: [only] };
  const bits = Array.from({ length: 10 }, (_, i) => ({ view: view.number, window: window - i, present: all }));
  return [
    { peerStatus, suspicions: closed },
    { peerStatus, heartbeats: bits.map((heartbeat) => ({ ...heartbeat, excluded: positionsOf(others, view.size) })) },
    { peerStatus, ballots: [{ view: view.number, ballot: window, change, votes: all, locks: all }] },
    { peerStatus, commits: [commit] },
    { peerStatus, hello: true, chain: { base: peer.chain!.base, commits: [...peer.chain!.commits, commit] } },
    { peerStatus: { ...peerStatus, view: newer.number }, hello: true, chain: { base: newer, commits: [] } },
    { peerStatus, adoptions: [{ view: view.number, members: none, byWindow: 2 ** 40 }] },
  ];
}

/**
 * Returns forged variants of a run: another plan under the same id, a far-future start, and another lineage. Publishing
 * a new run is not a forgery, since any holder of the key may do that.
 */
export function forgedRuns(run: RunRecord, target: string): RunRecord[] {
  const other = { ...run.spec, ...planned(target, "rate: 500") };
  return [
    { ...run, spec: { ...other, publishedAtMs: 1 } },
    { ...run, spec: { ...other, author: "0" } },
    { spec: { ...run.spec, id: "far" }, control: { ...run.control, startAtMs: FAR_MS } },
    { spec: { ...run.spec, id: "elsewhere" }, control: { ...run.control, lineage: "0000000000000000" } },
  ];
}

/** Returns one ordinary run per id. Depending on `kind`, they wait for agents, lie in the far future, or have ended. */
export function manyRuns(run: RunRecord, target: string, ids: readonly string[], kind: number): RunRecord[] {
  const { publishedAtMs } = run.spec;
  const spec = { ...run.spec, ...planned(target, "rate: 1", "start: { minAgents: 1000 }") };
  const waits = { ...run.control, startAtMs: null, lineage: null };
  const over = { ...waits, stopAtMs: publishedAtMs, stopReason: "stopped" as const };
  const [times, control] = [
    [{}, waits],
    [{ publishedAtMs: FAR_MS, notAfterMs: FAR_MS }, waits],
    [{}, over],
  ][kind % 3]!;
  return ids.map((id) => ({ spec: { ...spec, ...times, id }, control: control as RunRecord["control"] }));
}

function planned(target: string, rate: string, start = ""): Pick<RunRecord["spec"], "plan" | "document" | "planHash"> {
  const parsed = parsePlan(`name: victim
target: ${target}
${start}
scenarios:
  hits: { executor: constant-arrival-rate, ${rate}, duration: 10m, flow: [{ get: / }] }
`);
  if (!parsed.ok) throw new Error("the plan is invalid");
  return { plan: parsed.plan, document: parsed.document, planHash: planHash(parsed.document) };
}

/** Generates an Ed25519 key in libp2p's format using node:crypto, which takes only 0.1 ms. */
function newKey(): Ed25519PrivateKey {
  const { privateKey } = generateKeyPairSync("ed25519");
  const { d, x } = privateKey.export({ format: "jwk" });
  return privateKeyFromRaw(
    Buffer.concat([Buffer.from(d!, "base64url"), Buffer.from(x!, "base64url")]),
  ) as Ed25519PrivateKey;
}
