// Tests that membership messages are small on the wire, and that invalid values in them are rejected.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Suspicion, Ballot, Commit, Frame, Heartbeat, PeerStatus, ViewMember } from "../../node/core/frame.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { allPositions, FRAMES, positions, PEER_STATUS, WINDOW } from "./frames.ts";

describe("sizes", () => {
  const bare = encodeFrame({ peerStatus: PEER_STATUS }).length;
  /** Returns the number of bytes that one heartbeat adds to a frame with a peer status. */
  const heartbeat = (present: Uint32Array, window: number) =>
    encodeFrame({ peerStatus: PEER_STATUS, heartbeats: [{ view: 41, window, excluded: positions(), present }] })
      .length - bare;

  it("a heartbeat of 200 agents takes 25 bytes plus a small overhead", () => {
    assert.equal(heartbeat(allPositions(200), WINDOW), 25 + 6);
    assert.equal(heartbeat(allPositions(200), WINDOW - 14), 25 + 6 + 2);
  });

  it("a heartbeat of 3,000 agents takes 375 bytes plus a small overhead", () => {
    assert.equal(heartbeat(allPositions(3000), WINDOW), 375 + 8);
  });

  it("a heartbeat of a single member out of 3,000 takes a few bytes", () => {
    assert.equal(heartbeat(positions(2999), WINDOW), 8);
  });
});

it("rank 1, which the first release sends while a run waits for agents, is read as 0", () => {
  const bytes = encodeFrame({ peerStatus: { ...PEER_STATUS, rank: 1 as never } });
  assert.equal(decodeFrame(bytes).peerStatus?.rank, 0);
});

describe("in membership messages, the decoder rejects", () => {
  const [heartbeat] = FRAMES["agreement"]!.heartbeats!;
  const [ballot] = FRAMES["agreement"]!.ballots!;
  const [suspicion] = FRAMES["agreement"]!.suspicions!;
  const { chain } = FRAMES["agreement"]!;
  const peerStatus = (more: object): Frame => ({ peerStatus: { ...PEER_STATUS, ...more } as PeerStatus });
  const withHeartbeat = (more: Partial<Heartbeat>): Frame => ({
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
    ["a peer status without a lineage", peerStatus({ lineage: "" }), /lineage/],
    ["a lineage of a kilobyte", peerStatus({ lineage: "x".repeat(1024) }), /lineage/],
    ["a founding time that is not a number", peerStatus({ bornMs: NaN }), /bornMs/],
    ["an infinite founding time", peerStatus({ bornMs: Infinity }), /bornMs/],
    ["an unknown rank", peerStatus({ rank: 3 }), /rank/],
    ["a view number beyond 2^53", peerStatus({ view: 2 ** 60 }), /view/],
    ["an infinite send time", peerStatus({ sentAtMs: Infinity }), /sentAtMs/],
    ["an idle window beyond 2^53", peerStatus({ idleFrom: 2 ** 60 }), /idleFrom/],
    ["a negative send time", peerStatus({ sentAtMs: -1 }), /sentAtMs/],
    ["a heartbeat window above the valid range", withHeartbeat({ window: 2 ** 40 + 1 }), /window/],
    ["a heartbeat window below the valid range", withHeartbeat({ window: -(2 ** 40) - 1 }), /window/],
    ["a heartbeat with a position out of range", withHeartbeat({ present: positions(16_384) }), /present/],
    ["a heartbeat of a view that is too large", withHeartbeat({ present: allPositions(16_392) }), /present/],
    ["a ballot window out of range", balloted({ ballot: 2 ** 41 }), /ballot/],
    ["a change window out of range", changed({ fromWindow: 2 ** 41 }), /fromWindow/],
    ["a removed position out of range", changed({ removed: [16_384] }), /removed/],
    ["members removed twice", changed({ removed: [3, 3] }), /removed/],
    ["added members that are not in order", changed({ added: [second, first] }), /ascend/],
    ["a member added twice", changed({ added: [first, first] }), /ascend/],
    [
      "reweighed members that are not in order",
      changed({
        reweighed: [
          { position: 2, weight: 1 },
          { position: 1, weight: 1 },
        ],
      }),
      /ascend/,
    ],
    ["a member reweighed to zero", changed({ reweighed: [{ position: 2, weight: 0 }] }), /weight/],
    ["a reweighed position out of range", changed({ reweighed: [{ position: 16_384, weight: 1 }] }), /position/],
    ["a suspicion whose target is out of range", suspected({ target: 16_384 }), /target/],
    ["a suspicion whose observer is out of range", suspected({ observer: 16_384 }), /observer/],
    ["a suspicion of an unknown kind", suspected({ kind: "odd" }), /kind/],
    ["a version beyond 2^53", suspected({ version: 2 ** 60 }), /version/],
    ["an echo that is not a number", { echo: { sentAtMs: NaN, heldMs: 0 } }, /sentAtMs/],
    ["an echo with an infinite hold time", { echo: { sentAtMs: 1, heldMs: Infinity } }, /heldMs/],
    ["a commit beyond 2^53", committed({ number: 2 ** 60 }), /number/],
    ["a view whose members are not in order", based(second, first), /ascend/],
    ["a view with a member twice", based(first, first), /ascend/],
    ["a view member without an id", based({ ...first, id: "" }), /id/],
    ["a view member without a weight", based({ ...first, weight: 0 }), /weight/],
    ["a view member with a weight above the maximum", based({ ...first, weight: 102_401 }), /weight/],
    ["a view member whose window is out of range", based({ ...first, fromWindow: 2 ** 41 }), /fromWindow/],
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

it("the terms of a swarm that is short of CPU survive the wire", () => {
  const heartbeat = {
    view: 1,
    window: WINDOW,
    excluded: positions(),
    present: positions(1),
    slowdown: 4,
    grantsLongLease: true,
  };
  const frame = { peerStatus: { ...PEER_STATUS, longLeaseUntil: WINDOW + 9 }, heartbeats: [heartbeat] };
  assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
});
