// Refuses agents that are too old to join, and says so in the logs of both sides.

import type { Frame } from "../core/frame.ts";
import { encodeFrame } from "../wire/codec.ts";
import { refusalFrame, tooOldLevel } from "../wire/too-old.ts";
import type { Links } from "./links.ts";
import type { Logger } from "./logger.ts";

/** The maximum number of refused agents that are remembered. One that is forgotten is refused and logged again. */
const MAX_PEERS = 4096;

export interface OldPeersOptions {
  readonly self: string;
  readonly links: Pick<Links, "send" | "close">;
  readonly log: Logger;
  isMember(peer: string): boolean;
}

export class OldPeers {
  readonly #options: OldPeersOptions;
  readonly #refused = new Set<string>();

  constructor(options: OldPeersOptions) {
    this.#options = options;
  }

  /**
   * Closes the link and returns true if this frame or an earlier one shows that the peer is too old. A member is never
   * refused: agents of the previous release may have admitted it, and the quorum may depend on it.
   */
  refuses(peer: string, frame: Frame = {}): boolean {
    const { self, links, log, isMember } = this.#options;
    if (!this.#refused.has(peer)) {
      const protocolLevel = tooOldLevel(frame, peer);
      if (protocolLevel === null || isMember(peer)) return false;
      if (this.#refused.size >= MAX_PEERS) this.#refused.clear();
      this.#refused.add(peer);
      const { name, addresses } = frame.members!.find(({ id }) => id === peer)!;
      log.warn(
        { peer, peerName: name, addresses, protocolLevel },
        "refused an agent that is too old to share a swarm with this one; upgrade it one minor version at a time",
      );
    } else if (isMember(peer)) return false;
    links.send(peer, encodeFrame(refusalFrame(self)));
    void links.close(peer);
    return true;
  }
}
