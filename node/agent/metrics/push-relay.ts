// Hands the pushes that a leaving agent could not deliver to a member that stays, and takes those of other leavers.

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import type { MemberRecord } from "../../core/records.ts";
import type { CallNetwork } from "../../mesh/network.ts";
import type { Push } from "../../outputs/remote-write/send-queue.ts";

/** A leaver hands over at most this many bytes of its newest pushes, which is half of what an agent queues. */
const MAX_RELAYED_BYTES = 8 * 1024 * 1024;
/** A leaver asks at most this many members, each for this long. More would delay its exit when its peers are gone too. */
const MAX_ATTEMPTS = 3;
const ATTEMPT_MS = 2000;

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const BODY = v.optional(v.string());
const REQUEST = v.object({
  receiver: v.string(),
  pushes: v.array(
    v.object({ atMs: v.number(), samples: COUNT, histograms: COUNT, bodies: v.object({ "1.0": BODY, "2.0": BODY }) }),
  ),
});

export interface RelayPeers {
  readonly network: CallNetwork;
  /** Returns the other members that stay. */
  members(): readonly MemberRecord[];
}

export class PushRelay {
  readonly #peers: RelayPeers;
  /** Only an agent with the same receiver takes pushes. The URL is hashed, because it may hold credentials. */
  readonly #receiver: string;

  constructor(peers: RelayPeers, url: string) {
    this.#peers = peers;
    this.#receiver = createHash("sha256").update(url).digest("hex");
  }

  /** `adopt` queues a leaver's pushes, and returns false if this agent is leaving too. */
  serve(adopt: (pushes: readonly Push[]) => boolean): Promise<void> {
    return this.#peers.network.serve(async (request) => {
      const { receiver, pushes } = v.parse(REQUEST, JSON.parse(request.toString()));
      const decoded = pushes
        .map((push) => ({ ...push, bodies: mapBodies(push.bodies, (body) => Buffer.from(body, "base64")) }))
        .filter(({ bodies }) => Object.keys(bodies).length > 0);
      return Uint8Array.of(Number(receiver === this.#receiver && adopt(decoded)));
    });
  }

  /** Resolves to the pushes that no member has taken. Counts are cumulative, so the newest matter most. */
  async handOver(pushes: readonly Push[]): Promise<readonly Push[]> {
    let sizeBytes = 0;
    const sizeOf = ({ bodies }: Push): number => Object.values(bodies).reduce((sum, { length }) => sum + length, 0);
    const first = pushes.findLastIndex((push) => (sizeBytes += sizeOf(push)) > MAX_RELAYED_BYTES) + 1;
    if (first === pushes.length) return pushes;
    const encoded = pushes
      .slice(first)
      .map((push) => ({ ...push, bodies: mapBodies(push.bodies, (body) => Buffer.from(body).toString("base64")) }));
    const request = Buffer.from(JSON.stringify({ receiver: this.#receiver, pushes: encoded }));
    // Members are tried in a random order, so that many leavers do not fill the queue of one.
    const members = this.#peers.members().map((member) => ({ member, rank: Math.random() }));
    for (const { member } of members.sort((a, b) => a.rank - b.rank).slice(0, MAX_ATTEMPTS)) {
      const call = this.#peers.network.call(member, request).catch(() => null);
      const response = await Promise.race([call, sleep(ATTEMPT_MS, null, { ref: false })]);
      if (response?.[0] === 1) return pushes.slice(0, first);
    }
    return pushes;
  }
}

function mapBodies<A, B>(bodies: Readonly<Record<string, A | undefined>>, map: (body: A) => B): Record<string, B> {
  return Object.fromEntries(
    Object.entries(bodies).flatMap(([key, body]) => (body === undefined ? [] : [[key, map(body)]])),
  );
}
