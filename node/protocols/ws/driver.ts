// Keeps the WebSocket connections of each VU, and closes them when their iteration, their VU or their run ends.

import type { OpenCount } from "../../budget/open-count.ts";
import type { TargetGuard } from "../../net/guard.ts";
import { endpointOf } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { Deadlines } from "../../timing/deadlines.ts";
import { endResponse, receivedMs } from "../../timing/receive-times.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../contract/driver.ts";
import { MAX_POOLS } from "../http/limits.ts";
import { serverNameOf } from "../http/virtual-host.ts";
import { type Destination, Opening, WsCall } from "./call.ts";
import { Channel, settingsOf } from "./channel.ts";
import type { Connection, ConnectionListener } from "./connection.ts";
import { httpOriginOf } from "./handshake.ts";

/** Lets a script take over a connection once it is open. The script passes this in its request's settings. */
export interface Adopter extends ConnectionListener {
  /** Hands the open connection to the script, which calls `release` when it is done with the connection. */
  adopt(connection: Connection, release: () => void): void;
  /** Called when the end of the iteration has interrupted a handshake that counts as a timeout. */
  onOverdue?(): void;
  /** Called when the iteration has ended, whether or not the connection has opened. */
  end(): void;
}

/** One VU's connections. A plan's `Channel` is keyed by its name. A script's `Adopter` is its own key. */
type OfVu = Map<string | Adopter, Channel | Adopter>;

export class WsDriver implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #deadlines = new Deadlines();
  readonly #destinations = new Map<string, Destination>();
  readonly #scenarios = new Map<string, Map<number, OfVu>>();
  /** The scenarios that have had per-iteration connections. `endIteration` skips all other scenarios. */
  readonly #perIteration = new Set<string>();

  constructor(guard: TargetGuard, count: OpenCount) {
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs = monotonicMs()): Call {
    const call = new WsCall(request, sink, this.#deadlines, nowMs);
    const { scenarioKey = "", vu = 0 } = sink;
    const held = this.#heldBy(scenarioKey, vu);
    const adopter = request.message!.settings!["adopter"] as Adopter | undefined;
    if (adopter !== undefined) {
      this.#perIteration.add(scenarioKey);
      this.#openFor(adopter, call, held);
      return call;
    }
    const name = settingsOf(request).connection;
    let channel = held.get(name) as Channel | undefined;
    if (channel === undefined) {
      held.set(name, (channel = new Channel(call, this.#destinationOf)));
      if (!channel.lastsForVu) this.#perIteration.add(scenarioKey);
    }
    channel.carry(call);
    return call;
  }

  endIteration(scenarioKey: string, vu: number): void {
    if (!this.#perIteration.has(scenarioKey)) return;
    const held = this.#scenarios.get(scenarioKey)?.get(vu);
    for (const [key, each] of held ?? []) {
      if (each instanceof Channel && each.lastsForVu) continue;
      held!.delete(key);
      each.end();
    }
  }

  forget(scenarioKey: string, vus: Iterable<number>): void {
    const users = this.#scenarios.get(scenarioKey);
    for (const vu of vus) {
      for (const each of users?.get(vu)?.values() ?? []) each.end();
      users?.delete(vu);
    }
  }

  end(run: string): void {
    this.close(`${run}/`);
  }

  close(prefix = ""): void {
    for (const [key, users] of this.#scenarios) {
      if (!key.startsWith(prefix)) continue;
      this.forget(key, users.keys());
      this.#scenarios.delete(key);
      this.#perIteration.delete(key);
    }
  }

  #heldBy(scenarioKey: string, vu: number): OfVu {
    const users = this.#scenarios.getOrInsertComputed(scenarioKey, () => new Map());
    return users.getOrInsertComputed(vu, () => new Map());
  }

  #openFor(adopter: Adopter, call: WsCall, held: OfVu): void {
    held.set(adopter, adopter);
    Opening.start(call, call.request, this.#destinationOf(call.request), {
      onOpened(connection) {
        connection.listener = adopter;
        adopter.adopt(connection, releaseOf(held, adopter));
        call.succeed(receivedMs(), endResponse());
      },
      onNotOpened() {
        held.delete(adopter);
        if (call.isOverdue) adopter.onOverdue?.();
      },
    });
  }

  /** A WebSocket holds session state, so it is not reconnected when the DNS addresses of its host change. */
  readonly #destinationOf = (request: PreparedRequest): Destination => {
    const { network } = request;
    const origin = httpOriginOf(request.origin);
    const serverName = serverNameOf({ ...request, origin });
    const key = `${origin} ${serverName} ${network?.key}`;
    let destination = this.#destinations.get(key);
    if (destination === undefined) {
      if (this.#destinations.size >= MAX_POOLS) this.#destinations.clear();
      const endpoint = endpointOf(new URL(request.origin), this.#guard, () => [], { serverName, network });
      this.#destinations.set(key, (destination = { endpoint, count: this.#count }));
    }
    return destination;
  };
}

/** This is a separate function, so that the returned closure does not keep the caller's handshake in memory. */
function releaseOf(held: OfVu, adopter: Adopter): () => void {
  return () => void held.delete(adopter);
}
