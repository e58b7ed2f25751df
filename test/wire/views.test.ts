// What agents say to agree on a view: small on the wire, and nothing impossible gets in.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Suspicion, Ballot, Commit, Frame, Heartbeat, PeerStatus, ViewMember } from "../../node/core/frame.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { everybody, FRAMES, positions, PEER_STATUS, WINDOW } from "./frames.ts";

describe("sizes", () => {
  const bare = encodeFrame({ peerStatus: PEER_STATUS }).length;
  /** Bytes of one roll call in a frame with a standing. */
  const heartbeat = (present: Uint32Array, window: number) =>
    encodeFrame({ peerStatus: PEER_STATUS, heartbeats: [{ view: 41, window, excluded: positions(), present }] })
      .length - bare;

  it("a roll call of 200 agents takes 25 bytes and a few", () => {
    assert.equal(heartbeat(everybody(200), WINDOW), 25 + 6);
    assert.equal(heartbeat(everybody(200), WINDOW - 14), 25 + 6 + 2);
  });

  it("one of 3,000 takes 375 bytes and a few", () => {
    assert.equal(heartbeat(everybody(3000), WINDOW), 375 + 8);
  });

  it("one in which a single member of 3,000 has been heard takes a few bytes", () => {
    assert.equal(heartbeat(positions(2999), WINDOW), 8);
  });
});

it("rank 1, which the first release sends while a run waits for agents, is read as 0", () => {
  const bytes = encodeFrame({ peerStatus: { ...PEER_STATUS, rank: 1 as never } });
  assert.equal(decodeFrame(bytes).peerStatus?.rank, 0);
});

describe("what is impossible about views is refused", () => {
  const [heartbeat] = FRAMES["agreement"]!.heartbeats!;
  const [ballot] = FRAMES["agreement"]!.ballots!;
  const [suspicion] = FRAMES["agreement"]!.suspicions!;
  const { chain } = FRAMES["agreement"]!;
  const peerStatus = (more: object): Frame => ({ peerStatus: { ...PEER_STATUS, ...more } as PeerStatus });
  const called = (more: Partial<Heartbeat>): Frame => ({
    peerStatus: PEER_STATUS,
    heartbeats: [{ ...heartbeat!, ...more }],
  });
  const balloted = (more: Partial<Ballot>): Frame => ({ peerStatus: PEER_STATUS, ballots: [{ ...ballot!, ...more }] });
  const changed = (more: Partial<Ballot["change"]>) => balloted({ change: { ...ballot!.change, ...more } });
  const suspected = (more: object): Frame => ({ suspicions: [{ ...suspicion!, ...more } as Suspicion] });
  const committed = (more: Partial<Commit>): Frame => ({ commits: [{ ...chain!.commits[0]!, ...more }] });
  const based = (...members: ViewMember[]): Frame => ({ chain: { commits: [], base: { ...chain!.base, members } } });
  const [first, second] = chain!.base.members as [ViewMember, ViewMember];

  const cases: readonly [string, Frame, RegExp][] = [
    ["a standing in no lineage", peerStatus({ lineage: "" }), /lineage/],
    ["a lineage of a kilobyte", peerStatus({ lineage: "x".repeat(1024) }), /lineage/],
    ["a birth that is not a number", peerStatus({ bornMs: NaN }), /bornMs/],
    ["a birth in infinity", peerStatus({ bornMs: Infinity }), /bornMs/],
    ["a fourth rank", peerStatus({ rank: 3 }), /rank/],
    ["a view number beyond 2^53", peerStatus({ view: 2 ** 60 }), /view/],
    ["a frame sent in infinity", peerStatus({ sentAtMs: Infinity }), /sentAtMs/],
    ["a rest beyond 2^53", peerStatus({ idleFrom: 2 ** 60 }), /idleFrom/],
    ["a frame sent before time", peerStatus({ sentAtMs: -1 }), /sentAtMs/],
    ["a roll call beyond all windows", called({ window: 2 ** 40 + 1 }), /window/],
    ["a roll call before all windows", called({ window: -(2 ** 40) - 1 }), /window/],
    ["a roll call of a position too many", called({ present: positions(16_384) }), /present/],
    ["a roll call of a full view too large", called({ present: everybody(16_392) }), /present/],
    ["a ballot beyond all windows", balloted({ ballot: 2 ** 41 }), /ballot/],
    ["a change beyond all windows", changed({ fromWindow: 2 ** 41 }), /fromWindow/],
    ["a member removed that cannot be", changed({ removed: [16_384] }), /removed/],
    ["members removed twice", changed({ removed: [3, 3] }), /removed/],
    ["members added in no order", changed({ added: [second, first] }), /ascend/],
    ["a member added twice", changed({ added: [first, first] }), /ascend/],
    [
      "members reweighed in no order",
      changed({
        reweighed: [
          { position: 2, weight: 1 },
          { position: 1, weight: 1 },
        ],
      }),
      /ascend/,
    ],
    ["a member reweighed to nothing", changed({ reweighed: [{ position: 2, weight: 0 }] }), /weight/],
    ["a reweighed position too many", changed({ reweighed: [{ position: 16_384, weight: 1 }] }), /position/],
    ["an accusation of nobody", suspected({ target: 16_384 }), /target/],
    ["an accusation by nobody", suspected({ observer: 16_384 }), /observer/],
    ["an accusation of a fourth kind", suspected({ kind: "odd" }), /kind/],
    ["a version beyond 2^53", suspected({ version: 2 ** 60 }), /version/],
    ["an echo that is not a number", { echo: { sentAtMs: NaN, heldMs: 0 } }, /sentAtMs/],
    ["an echo held for ever", { echo: { sentAtMs: 1, heldMs: Infinity } }, /heldMs/],
    ["a commit beyond 2^53", committed({ number: 2 ** 60 }), /number/],
    ["a view whose members are in no order", based(second, first), /ascend/],
    ["a view with a member twice", based(first, first), /ascend/],
    ["a view member without an id", based({ ...first, id: "" }), /id/],
    ["a view member without a weight", based({ ...first, weight: 0 }), /weight/],
    ["a view member with a billionfold weight", based({ ...first, weight: 102_401 }), /weight/],
    ["a view member from beyond all windows", based({ ...first, fromWindow: 2 ** 41 }), /fromWindow/],
  ];
  for (const [name, frame, message] of cases) {
    it(name, () => assert.throws(() => decodeFrame(encodeFrame(frame)), { code: "WIRE_INVALID", message }));
  }

  for (const [name, bytes, message] of [
    ["a ballot without a change", [0x52, 0x00], /change/],
    ["a commit without a change", [0x6a, 0x00], /change/],
    ["a chain without a base", [0x72, 0x00], /base/],
  ] as const) {
    it(name, () => assert.throws(() => decodeFrame(Uint8Array.from(bytes)), { code: "WIRE_INVALID", message }));
  }
});
