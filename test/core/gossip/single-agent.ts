// Provides one agent's side of its links for the gossip tests.

import type { Effect } from "../../../node/core/events.ts";
import type { Frame, PeerStatus } from "../../../node/core/frame.ts";
import { Gossip } from "../../../node/core/gossip/gossip.ts";
import { TimeSync } from "../../../node/core/gossip/time-sync.ts";
import { windowOf } from "../../../node/core/limits.ts";
import { Membership } from "../../../node/core/membership/membership.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { change, commitOf } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";

/** This fixture is the gossip of agent `a`. The ids passed to the constructor are the other members of its view. */
export class GossipFixture {
  readonly out = new Outbox();
  readonly membership = new Membership(member("a", { incarnation: 0, fromMs: Infinity }), this.out, NOW);
  readonly time = new TimeSync();
  readonly gossip: Gossip;
  activity: PeerStatus["rank"] = 0;
  runsDigest = 0;
  nowMs = NOW;
  readonly stateSentTo: string[] = [];

  constructor(others = "") {
    const { agreement } = this.membership;
    if (others !== "") {
      this.membership.take(
        [...others].map((id) => member(id)),
        this.nowMs,
      );
      agreement.take(
        { commits: [commitOf(agreement.view, change(agreement.view, "", others, { fromWindow: windowOf(NOW) }))] },
        NOW,
      );
    }
    this.gossip = new Gossip(this.out, this.membership, this.time, {
      activity: () => this.activity,
      runsDigest: () => this.runsDigest,
      lineageRunsDigest: () => this.runsDigest,
      sendState: (peer) => this.stateSentTo.push(peer),
      takeClocks: () => [],
    });
    this.membership.turn(NOW, NOW, true);
    this.membership.takeUpdates();
    agreement.takeUpdates();
    this.out.take();
  }

  link(...peers: string[]): this {
    for (const peer of peers) {
      this.out.links.add(peer);
      this.gossip.linkUp(peer, this.nowMs);
    }
    this.out.take();
    return this;
  }

  peerStatus(more: Partial<PeerStatus> = {}): PeerStatus {
    return { ...this.gossip.peerStatus(this.nowMs), ...more };
  }

  /** Delivers a frame and returns whether it belongs to this agent's lineage. */
  hear(from: string, frame: Frame): boolean {
    const peer = this.gossip.peer(from)!;
    const isSameLineage = this.gossip.received(peer, frame, this.nowMs) === "ownLineage";
    if (frame.peerStatus !== undefined) this.gossip.compare(peer, this.nowMs);
    return isSameLineage;
  }

  sent(to?: string): Frame[] {
    return frames(this.out.take(), to);
  }

  turn(ms = 0): Effect[] {
    this.nowMs += ms;
    this.gossip.turn(this.nowMs, 0);
    return this.out.take();
  }
}

export function frames(effects: readonly Effect[], to?: string): Frame[] {
  return effects.flatMap((one) => (one.kind === "send" && (to === undefined || one.to === to) ? [one.frame] : []));
}

export const pulls = (all: readonly Frame[]) => all.filter((frame) => frame.pull === true).length;
