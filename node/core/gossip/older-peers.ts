// Hides a run from peers whose release is too old for its plan.
//
// An old peer drops the run's record, so its digests would never match ours, and both sides would pull each other's
// state every second while the run is kept. A digest is an XOR over runs, so hidden runs are removed from the digests
// that we send to the peer, and added to the digests that we receive from it.

import type { Effect, In } from "../events.ts";
import type { Frame, PeerStatus } from "../frame.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Runs } from "../runs/runs.ts";
import { canRun, levelOf, tooOldIn } from "../view/levels.ts";

export class OlderPeers {
  readonly #level: number;
  readonly #membership: Membership;
  readonly #runs: Runs;

  constructor(membership: Membership, runs: Runs) {
    this.#level = levelOf(membership.own());
    this.#membership = membership;
    this.#runs = runs;
  }

  /** Returns a frame as its sender would have written it if it knew the runs that are hidden from it. */
  incoming({ from, frame }: Extract<In, { kind: "frame" }>): Frame {
    if (frame.peerStatus === undefined) return frame;
    const hidden = this.#hiddenFrom(from);
    return hidden.length === 0 ? frame : { ...frame, peerStatus: this.#toggled(frame.peerStatus, hidden) };
  }

  /** Returns the effects with the runs removed that their receivers are too old to read. */
  outgoing(effects: Effect[]): Effect[] {
    const isAffected = (effect: Effect): boolean =>
      effect.kind === "broadcast" || (effect.kind === "send" && this.#olderPeer(effect.to) !== null);
    if (!effects.some(isAffected)) return effects;
    return effects.flatMap((effect) => {
      if (effect.kind === "broadcast") return this.#broadcast(effect.frame);
      return effect.kind === "send" ? this.#send(effect.to, effect.frame) : [effect];
    });
  }

  #send(to: MemberId, frame: Frame): Effect[] {
    const hidden = this.#hiddenFrom(to);
    if (hidden.length === 0) return [{ kind: "send", to, frame }];
    const { runs = [], peerStatus, ...rest } = frame;
    const shown = runs.filter((run) => !hidden.some(({ spec }) => spec.id === run.spec.id));
    const adapted = {
      ...rest,
      ...(shown.length === 0 ? {} : { runs: shown }),
      ...(peerStatus === undefined ? {} : { peerStatus: this.#toggled(peerStatus, hidden) }),
    };
    return Object.keys(adapted).length === 0 ? [] : [{ kind: "send", to, frame: adapted }];
  }

  /**
   * Old members do not forward a run that they cannot read, so a broadcast, such as a stop, may not reach everyone.
   * Instead, one member of each cut-off group gets the frame directly, and spreads it over its links.
   */
  #broadcast(frame: Frame): Effect[] {
    const { agreement } = this.#membership;
    const { view } = agreement;
    const reached = new Set((frame.runs ?? []).flatMap(({ spec }) => tooOldIn(view, spec)));
    if (reached.size === 0) return [{ kind: "broadcast", frame }];
    const effects: Effect[] = [];
    for (const id of view.ids) if (agreement.isExcluded(id)) reached.add(id);
    for (const first of [this.#membership.self, ...view.ids]) {
      if (reached.has(first)) continue;
      if (first !== this.#membership.self) effects.push({ kind: "send", to: first, frame });
      const group = new Set([first]);
      for (const id of group) {
        reached.add(id);
        for (const next of view.neighbourIdsOf(id)) if (!reached.has(next)) group.add(next);
      }
    }
    return effects;
  }

  /**
   * Returns the peer if its protocol level is lower than ours, and otherwise null. Also returns null for a newcomer
   * whose record has not arrived, because a newcomer needs the runs before it joins. If it is too old to read them, it
   * drops them once, which does no harm.
   */
  #olderPeer(id: MemberId): { readonly incarnation: number } | null {
    const { agreement, members } = this.#membership;
    const peer = agreement.view.memberOf(id) ?? members.get(id);
    return peer !== undefined && levelOf(peer) < this.#level ? peer : null;
  }

  #hiddenFrom(id: MemberId): RunRecord[] {
    const peer = this.#olderPeer(id);
    return peer === null ? [] : this.#runs.all().filter(({ spec }) => !canRun(peer, spec));
  }

  /** XORs the hidden runs into the digests of `status`, which adds them if they are absent and removes them otherwise. */
  #toggled(status: PeerStatus, hidden: readonly RunRecord[]): PeerStatus {
    const [all, ours] = this.#runs.digestsOf(hidden);
    return {
      ...status,
      digest: status.lineage === this.#runs.lineage ? (status.digest ^ ours) >>> 0 : status.digest,
      ...(status.runs === undefined ? {} : { runs: (status.runs ^ all) >>> 0 }),
    };
  }
}
