// When an agent leaves, passes its undelivered metrics pushes to a remaining member, which then sends them.

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import type { MemberRecord } from "../../core/records.ts";
import type { CallNetwork } from "../../mesh/network.ts";
import type { Push } from "../../outputs/remote-write/send-queue.ts";

/** A leaving agent hands over at most this many bytes of its newest pushes. This is half of an agent's push queue. */
const MAX_RELAYED_BYTES = 8 * 1024 * 1024;
/** A leaving agent tries `MAX_ATTEMPTS` members for `ATTEMPT_MS` each. Higher limits could delay the agent's exit. */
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
  /** Returns the other members that are not leaving. */
  members(): readonly MemberRecord[];
}

export class PushRelay {
  readonly #peers: RelayPeers;
  /** The hash of the remote write URL, which must match between the two agents. The URL itself may hold credentials. */
  readonly #receiver: string;

  constructor(peers: RelayPeers, url: string) {
    this.#peers = peers;
    this.#receiver = createHash("sha256").update(url).digest("hex");
  }

  /** Accepts pushes from leaving agents. `adopt` queues them, or returns false if this agent is leaving too. */
  serve(adopt: (pushes: readonly Push[]) => boolean): Promise<void> {
    return this.#peers.network.serve(async (request) => {
      const { receiver, pushes } = v.parse(REQUEST, JSON.parse(request.toString()));
      const decoded = pushes
        .map((push) => ({ ...push, bodies: mapBodies(push.bodies, (body) => Buffer.from(body, "base64")) }))
        .filter(({ bodies }) => Object.keys(bodies).length > 0);
      return Uint8Array.of(Number(receiver === this.#receiver && adopt(decoded)));
    });
  }

  /** Hands over the newest pushes, which matter most as counts are cumulative. Returns the pushes that nobody took. */
  async handOver(pushes: readonly Push[]): Promise<readonly Push[]> {
    let sizeBytes = 0;
    const sizeOf = ({ bodies }: Push): number => Object.values(bodies).reduce((sum, { length }) => sum + length, 0);
    const first = pushes.findLastIndex((push) => (sizeBytes += sizeOf(push)) > MAX_RELAYED_BYTES) + 1;
    if (first === pushes.length) return pushes;
    const encoded = pushes
      .slice(first)
      .map((push) => ({ ...push, bodies: mapBodies(push.bodies, (body) => Buffer.from(body).toString("base64")) }));
    const request = Buffer.from(JSON.stringify({ receiver: this.#receiver, pushes: encoded }));
    // Try members in random order, so that many leaving agents do not all fill the same member's queue.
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
