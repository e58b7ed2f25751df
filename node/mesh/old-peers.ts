// Refuses agents that are older than the last release, because they would divide the load of a run by other rules.

import type { Frame } from "../core/frame.ts";
import { levelOf, PROTOCOL_LEVEL } from "../core/view/levels.ts";
import type { Links } from "./links.ts";
import type { Logger } from "./logger.ts";

/** The maximum number of refused agents that are remembered. One that is forgotten is refused and logged again. */
const MAX_PEERS = 4096;

export interface OldPeersOptions {
  readonly links: Pick<Links, "close">;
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
    const { links, log, isMember } = this.#options;
    if (!this.#refused.has(peer)) {
      const record = frame.members?.find(({ id }) => id === peer);
      if (record === undefined || levelOf(record) >= PROTOCOL_LEVEL - 1 || isMember(peer)) return false;
      if (this.#refused.size >= MAX_PEERS) this.#refused.clear();
      this.#refused.add(peer);
      log.warn(
        { peer, peerName: record.name, addresses: record.addresses, protocolLevel: levelOf(record) },
        "refused an agent that is too old to share a swarm with this one; upgrade it one minor version at a time",
      );
    } else if (isMember(peer)) return false;
    void links.close(peer);
    return true;
  }
}
