// Chooses the connections that carry gossipsub, which starts on a connection once libp2p's identify has run on it.
//
// Running identify on every connection would triple the streams that a new link must open, which is most of the work of
// forming a swarm. Runs also travel over all links, so gossipsub needs only enough peers to be connected.

import type { Connection } from "@libp2p/interface";
import type { Host } from "./host.ts";

/** Agents that each choose two random others are almost surely connected (Fenner and Frieze, 1982). */
const CHOSEN_PEERS = 2;

export function keepTopicPeers(host: Host): void {
  const chosen = new Set<Connection>();
  const choose = (): void => {
    for (const connection of chosen) if (connection.status !== "open") chosen.delete(connection);
    // Prefer the newest connections, because the oldest lead to seeds and will soon be closed.
    for (const connection of host.getConnections().toReversed()) {
      if (chosen.size >= CHOSEN_PEERS) return;
      if (connection.status !== "open" || chosen.has(connection)) continue;
      chosen.add(connection);
      host.services.identify.identify(connection).catch(() => chosen.delete(connection));
    }
  };
  host.addEventListener("connection:open", choose);
  host.addEventListener("connection:close", choose);
  choose();
}
