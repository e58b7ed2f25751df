// Connects to a member by the route that its record allows: its own addresses, the one that it advertises, or a relay.

import type { Connection } from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import { multiaddr } from "@multiformats/multiaddr";
import { CIRCUIT, needsRelay, publicAddressOf } from "../core/membership/relays.ts";
import { Circuits } from "./circuits.ts";
import { dialTimeout } from "./dial-timeout.ts";
import { CONNECT_TIMEOUT_MS, type Host } from "./host.ts";
import type { NetworkEvents, Reachable } from "./network.ts";

/** The timeout for dialling one address of a member. */
const DIAL_TIMEOUT_MS = 3000;
/** The timeout for a public or relayed address. A handshake takes about six round trips, each possibly intercontinental. */
const DISTANT_TIMEOUT_MS = 5000;

/** Thrown if no relay has a connection to the member, which means that the member is gone or has only just started. */
export class NotAtRelaysError extends Error {}

export type Topology = Pick<NetworkEvents, "zoneOf" | "relays" | "slowdown">;

export class Routes {
  readonly #host: Host;
  readonly #topology: Topology;
  readonly #circuits: Circuits;
  readonly #reserving = new Set<string>();

  constructor(host: Host, topology: Topology) {
    this.#host = host;
    this.#topology = topology;
    this.#circuits = new Circuits(host);
  }

  get #self(): string {
    return this.#host.peerId.toString();
  }

  /**
   * Connects to a member. On failure, rejects with the error of the public or relayed route, if there is one, because
   * only that route can show that the member is gone.
   */
  async connect(member: Reachable): Promise<Connection> {
    const advertised = publicAddressOf(member);
    const own = member.addresses.filter((address) => address !== advertised && !address.endsWith(CIRCUIT));
    const relays = needsRelay(member) ? this.#topology.relays() : [];
    // Addresses are tried in sequence, so the timeout leaves time for the last one even if all earlier ones are silent.
    const near = () => this.#dial(member, own, DIAL_TIMEOUT_MS + (own.length - 1) * CONNECT_TIMEOUT_MS);
    if (advertised === undefined && relays.length === 0) return near();
    const far = () =>
      advertised === undefined
        ? this.#throughAny(relays, member)
        : this.#dial(member, [advertised], DISTANT_TIMEOUT_MS);
    // Skip the private addresses of a member in another zone, because here they would lead to unrelated machines.
    const zone = this.#topology.zoneOf(member.id) ?? "";
    if (own.length === 0 || zone !== (this.#topology.zoneOf(this.#self) ?? "")) return far();
    return zone === "" ? far().catch((cause) => near().catch(() => Promise.reject(cause))) : near().catch(far);
  }

  /** Registers this agent with each relay that does not know it yet. `failed` is called for each attempt that fails. */
  keepReservations(failed: (relay: string, cause: unknown) => void): void {
    for (const relay of this.#topology.relays()) {
      if (this.#reserving.has(relay.id)) continue;
      this.#reserving.add(relay.id);
      this.connect(relay)
        .then((connection) => this.#circuits.reserve(connection))
        .catch((cause: unknown) => failed(relay.id, cause))
        .finally(() => this.#reserving.delete(relay.id));
    }
  }

  async #throughAny(relays: readonly Reachable[], member: Reachable): Promise<Connection> {
    const open = this.#host.getConnections(peerIdFromString(member.id)).find(({ status }) => status === "open");
    if (open !== undefined) return open;
    await this.#circuits.enable();
    // Start at a random relay, which spreads the links, so that losing one relay closes only some of a member's links.
    const first = Math.floor(Math.random() * relays.length);
    const others = [...relays.slice(first), ...relays.slice(0, first)].filter(({ id }) => id !== this.#self);
    let denials = relays.length - others.length;
    let reachable = relays.length;
    const errors: unknown[] = [];
    for (const relay of others) {
      try {
        await this.connect(relay).catch((cause: unknown) => {
          // Do not count an unreachable relay in the majority below, because it may have crashed together with the
          // member.
          reachable--;
          throw cause;
        });
        return await this.#dial(member, [`${publicAddressOf(relay)}/p2p/${relay.id}${CIRCUIT}`], DISTANT_TIMEOUT_MS);
      } catch (cause) {
        // libp2p gives this name to any status other than OK in a relay's response.
        if ((cause as Error).name === "InvalidMessageError") denials++;
        errors.push(cause);
      }
      if (2 * denials > reachable) break;
    }
    if (denials > 0 && 2 * denials >= reachable)
      throw new NotAtRelaysError("the relays have no connection to the member");
    // Do not set `cause`, or a relay's refused connection would be taken as proof that the member is gone.
    throw Object.assign(new Error("no relay reached the member"), { errors });
  }

  async #dial({ id }: Reachable, addresses: readonly string[], timeoutMs: number): Promise<Connection> {
    const suffix = `/p2p/${peerIdFromString(id).toString()}`;
    const targets = addresses.map((address) => multiaddr(address.endsWith(suffix) ? address : address + suffix));
    return this.#host.dial(targets, { signal: dialTimeout(timeoutMs, this.#topology) });
  }
}
