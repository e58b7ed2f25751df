// Sends messages over TCP, TLS, UDP and MQTT. Like a real device, each VU has its own connection to each target.

import { monotonicMs } from "../../base/clock.ts";
import { Deadlines } from "../../base/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../base/driver.ts";
import type { TargetGuard } from "../../base/guard.ts";
import type { OpenCount } from "../../base/open-count.ts";
import { type Endpoint, endpointOf } from "../../base/socket.ts";
import { Unsent } from "../../base/unsent-exchange.ts";
import { MessageCall } from "./call.ts";
import { Channel, type Transports } from "./channel.ts";
import { TcpTransport } from "./tcp-transport.ts";
import { UdpTransport } from "./udp-transport.ts";

const SOCKETS: Transports = {
  tlsSchemes: ["tls:"],
  open: (endpoint, events) => new (endpoint.isDatagram ? UdpTransport : TcpTransport)(endpoint, events),
};

/**
 * A connection is closed if it goes unused while the other connections average this many turns each, because its VU is
 * presumably gone. A lower value would close the connections of VUs with long think times.
 */
const MAX_IDLE_TURNS = 32;

/** The connections from one scenario's VUs to one target. */
interface Pool {
  readonly endpoint: Endpoint;
  /** The channels by VU number, with the least recently used one first. */
  readonly channels: Map<number, Channel>;
  /** The VU that sent last. `turns` counts how often the sending VU has changed. */
  vu: number;
  turns: number;
}

export class MessageDriver implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #deadlines = new Deadlines();
  /** The pools, keyed by scenario key and target origin. */
  readonly #pools = new Map<string, Pool>();
  readonly #transports: Transports;

  constructor(guard: TargetGuard, count: OpenCount, transports = SOCKETS) {
    this.#transports = transports;
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs = monotonicMs()): Call {
    const flaw = this.#transports.unsendable?.(request) ?? null;
    if (flaw !== null) return new Unsent(flaw, sink);
    const pool = this.#poolOf(`${sink.scenarioKey ?? ""} ${request.origin}`, request);
    const { refusal } = pool.endpoint;
    if (refusal !== null) return new Unsent(refusal, sink);
    const call = new MessageCall(request, sink, this.#deadlines, nowMs);
    this.#channelOf(pool, sink.vu ?? 0, request).send(call);
    return call;
  }

  /** Closes the connections of VUs that have moved to another thread or agent. */
  forget(scenarioKey: string, vus: readonly number[]): void {
    for (const [key, { channels }] of this.#pools) {
      if (key.startsWith(`${scenarioKey} `)) for (const vu of vus) channels.get(vu)?.end();
    }
  }

  /** Closes all connections of a run that has ended. */
  end(run: string): void {
    for (const [key, { channels }] of this.#pools) {
      if (!key.startsWith(`${run}/`)) continue;
      for (const channel of channels.values()) channel.end();
      this.#pools.delete(key);
    }
  }

  close(): void {
    for (const { channels } of this.#pools.values()) for (const channel of channels.values()) channel.end();
    this.#pools.clear();
  }

  #poolOf(key: string, { origin, network }: PreparedRequest): Pool {
    let pool = this.#pools.get(key);
    if (pool === undefined) {
      const channels = new Map<number, Channel>();
      pool = {
        endpoint: endpointOf(new URL(origin), this.#guard, () => channels.values(), { network }),
        channels,
        vu: -1,
        turns: 0,
      };
      this.#pools.set(key, pool);
    }
    return pool;
  }

  #channelOf(pool: Pool, vu: number, request: PreparedRequest): Channel {
    const { channels } = pool;
    const channel = channels.get(vu) ?? this.#open(pool, vu, request);
    if (pool.vu !== vu) pool.turns++;
    pool.vu = vu;
    channels.delete(vu);
    channels.set(vu, channel);
    channel.lastUsedTurn = pool.turns;
    const [oldest] = channels.values();
    if (oldest!.inFlight === null && pool.turns - oldest!.lastUsedTurn > MAX_IDLE_TURNS * channels.size) oldest!.end();
    return channel;
  }

  #open({ endpoint, channels }: Pool, vu: number, request: PreparedRequest): Channel {
    this.#count.begin();
    const channel: Channel = new Channel(
      (events) => this.#transports.open(endpoint, events, request),
      () => {
        this.#count.end();
        if (channels.get(vu) === channel) channels.delete(vu);
      },
    );
    return channel;
  }
}
