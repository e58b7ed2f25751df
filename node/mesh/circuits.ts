// Adds libp2p's circuit relay (v2) to a running host. Only a swarm that spans networks loads it.

import type { CircuitRelayServerComponents, CircuitRelayTransportComponents } from "@libp2p/circuit-relay-v2";
import { start, stop, type Connection, type PeerId, type Transport } from "@libp2p/interface";
import { type Host, MAX_CONNECTIONS } from "./host.ts";

type Components = CircuitRelayServerComponents & CircuitRelayTransportComponents;

/** We reserve through this internal store. The public way, `listen`, leaks a listener for each lost connection. */
interface CircuitTransport extends Transport {
  readonly reservationStore: {
    hasReservation(relay: PeerId): boolean;
    addRelay(relay: PeerId, type: "configured"): Promise<unknown>;
  };
}

/** A reservation outlives its agent by two hours, so a relay must have room for many generations of pods. */
const MAX_RESERVATIONS = 50_000;

export class Circuits {
  readonly #host: Host;
  #transport: Promise<CircuitTransport> | null = null;

  constructor(host: Host) {
    this.#host = host;
  }

  get #components(): Components {
    return this.#host.services.parts.components as Components;
  }

  /** Makes the host a relay. Only holders of the swarm key can connect, so a circuit has no limit of time or size. */
  async serve(): Promise<void> {
    const { circuitRelayServer } = await import("@libp2p/circuit-relay-v2");
    const reservations = { maxReservations: MAX_RESERVATIONS, applyDefaultLimit: false };
    const streams = {
      maxInboundHopStreams: MAX_CONNECTIONS,
      maxOutboundHopStreams: MAX_CONNECTIONS,
      maxOutboundStopStreams: MAX_CONNECTIONS,
    };
    await this.#run(circuitRelayServer({ reservations, ...streams })(this.#components));
  }

  /** Lets the host dial and accept relayed connections. */
  enable(): Promise<CircuitTransport> {
    return (this.#transport ??= import("@libp2p/circuit-relay-v2").then(async ({ circuitRelayTransport }) => {
      const transport = circuitRelayTransport({ reservationConcurrency: 3 })(this.#components) as CircuitTransport;
      // Raise libp2p's limit of 64 outbound streams, because each relayed connection takes one stream to the relay.
      const dial = transport.dial.bind(transport);
      transport.dial = (address, options) =>
        dial(address, Object.assign({ maxOutboundStreams: MAX_CONNECTIONS }, options));
      await this.#run(transport);
      this.#components.transportManager.add(transport);
      return transport;
    }));
  }

  /** Asks the relay at the other end of the connection to forward connections to this host, unless it already does. */
  async reserve({ remotePeer }: Connection): Promise<void> {
    const { reservationStore } = await this.enable();
    if (!reservationStore.hasReservation(remotePeer)) await reservationStore.addRelay(remotePeer, "configured");
  }

  async #run(service: unknown): Promise<void> {
    await start(service);
    if (this.#host.status === "started") this.#host.addEventListener("stop", () => void stop(service), { once: true });
    else await stop(service);
  }
}
