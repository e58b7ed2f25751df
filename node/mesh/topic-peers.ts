// Chooses the connections that carry gossipsub, which uses a connection once either end has identified the other.
//
// Doing that on every connection would triple the streams that a new link must open, and opening them is most of the
// work of forming a swarm. Runs also travel over all links, so the topic needs only enough peers to be connected.

import type { Connection } from "@libp2p/interface";
import type { Host } from "./host.ts";

/** Agents that each choose two random others are almost surely connected (Fenner and Frieze, 1982). */
const CHOSEN_PEERS = 2;

export function keepTopicPeers(host: Host): void {
  const chosen = new Set<Connection>();
  const choose = (): void => {
    for (const connection of chosen) if (connection.status !== "open") chosen.delete(connection);
    // The oldest connections lead to seeds, and will soon be closed.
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
