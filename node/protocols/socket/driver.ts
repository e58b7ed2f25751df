// Sends messages over TCP, TLS and UDP, and to brokers. Like a real device, each VU has its own connection to each target.

import type { OpenCount } from "../../budget/open-count.ts";
import { CLIENT_CLOSED } from "../../metrics/errors/error-details.ts";
import type { TargetGuard } from "../../net/guard.ts";
import { type Endpoint, endpointOf } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { Deadlines } from "../../timing/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../contract/driver.ts";
import { Unsent } from "../contract/unsent-exchange.ts";
import { MessageCall } from "./call.ts";
import { Channel, type Transports } from "./channel.ts";
import { Device } from "./device.ts";
import { TcpTransport } from "./tcp-transport.ts";
import { UdpTransport } from "./udp-transport.ts";

const SOCKETS: Transports = {
  tlsSchemes: ["tls:"],
  open: (endpoint, events) => new (endpoint.isDatagram ? UdpTransport : TcpTransport)(endpoint, events),
};

/**
 * `Pool.turns` counts how often the sending VU changes. A connection is closed if it stays idle while that count grows
 * by this value times the number of connections, as its VU is presumably gone. A lower value would disconnect slow VUs.
 */
const MAX_IDLE_TURNS = 32;

/** A `subscribe` step pauses this long if the VU is already subscribed. It then checks for a lost connection. */
const SUBSCRIBER_PAUSE_MS = 100;

/** The connections from one scenario's VUs to one target. */
interface Pool {
  readonly key: string;
  readonly endpoint: Endpoint;
  /** The channels by VU number, with the least recently used one first. */
  readonly channels: Map<number, Channel>;
  readonly devices: Map<number, Device>;
  /** The endpoints of VUs that have their own client certificate, so that they do not share TLS sessions. */
  readonly ownEndpoints: Map<number, Endpoint>;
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
    const vu = sink.vu ?? 0;
    const { refusal } = request.network?.isOwnIdentity === true ? this.#identify(pool, vu, request) : pool.endpoint;
    if (refusal !== null) return new Unsent(refusal, sink);
    let device = pool.devices.get(vu);
    if (device === undefined) pool.devices.set(vu, (device = new Device(pool.key, vu)));
    const call = new MessageCall(request, sink, this.#deadlines, nowMs);
    const { stamp, subscription, values } = request.message!;
    const isOrdered = this.#transports.reorders !== true;
    if (stamp !== undefined) call.stream = device.streamOf(routeOf(values!), sink, isOrdered);
    if (subscription !== undefined) {
      const subscriber = device.subscriberOf(routeOf(values!), sink, subscription.isShared, isOrdered);
      if (subscriber.isActive || subscriber.backoff.errorAt(nowMs) !== null)
        return call.skip(sink, subscription.pauses ? SUBSCRIBER_PAUSE_MS : 0);
      const receive = (subscriber.receiver ??= (payload) => {
        subscriber.receive(payload);
        if (sink.isCutOff?.() === true && pool.devices.get(vu) === device) release(pool, vu);
      });
      call.subscription = { subscriber, receive };
    }
    const error = device.unreported ?? (pool.channels.has(vu) ? null : device.backoff.errorAt(nowMs));
    device.unreported = null;
    if (error === null) this.#channelOf(pool, vu, request).send(call);
    else call.failAfter(error, request.message!.waitsForBackoff === true ? device.backoff.untilMs - nowMs : 0);
    return call;
  }

  /** Closes the connections of VUs that have moved to another thread or agent. */
  forget(scenarioKey: string, vus: readonly number[]): void {
    for (const [key, pool] of this.#pools) {
      if (key.startsWith(`${scenarioKey} `)) for (const vu of vus) release(pool, vu);
    }
  }

  /** Closes all connections of a run that has ended. */
  end(run: string): void {
    this.#closePools(`${run}/`);
  }

  close(): void {
    this.#closePools("");
  }

  #closePools(prefix: string): void {
    for (const [key, pool] of this.#pools) {
      if (!key.startsWith(prefix)) continue;
      for (const vu of pool.devices.keys()) release(pool, vu);
      this.#pools.delete(key);
    }
  }

  #endpointOf({ origin, network }: PreparedRequest, channels: () => Iterable<Channel>): Endpoint {
    const url = new URL(origin);
    const endpoint = endpointOf(url, this.#guard, channels, { network });
    return { ...endpoint, isTls: endpoint.isTls || this.#transports.tlsSchemes.includes(url.protocol) };
  }

  /** Returns the VU's endpoint for the request's client certificate. Disconnects if the certificate has changed. */
  #identify({ channels, ownEndpoints }: Pool, vu: number, request: PreparedRequest): Endpoint {
    const known = ownEndpoints.get(vu);
    if (known !== undefined && known.network!.key === request.network!.key) return known;
    const call = channels.get(vu)?.inFlight;
    channels.get(vu)?.end();
    call?.fail(CLIENT_CLOSED);
    const endpoint = this.#endpointOf(request, () => (channels.has(vu) ? [channels.get(vu)!] : []));
    ownEndpoints.set(vu, endpoint);
    return endpoint;
  }

  #poolOf(key: string, request: PreparedRequest): Pool {
    let pool = this.#pools.get(key);
    if (pool === undefined) {
      const channels = new Map<number, Channel>();
      pool = {
        key,
        endpoint: this.#endpointOf(request, () => channels.values()),
        ownEndpoints: new Map(),
        devices: new Map(),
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
    const [oldestVu, oldest] = channels.entries().next().value!;
    const isUnused = oldest.inFlight === null && pool.turns - oldest.lastUsedTurn > MAX_IDLE_TURNS * channels.size;
    if (isUnused && !pool.devices.get(oldestVu)!.isSubscribed) release(pool, oldestVu);
    return channel;
  }

  #open({ endpoint, ownEndpoints, channels, devices }: Pool, vu: number, request: PreparedRequest): Channel {
    this.#count.begin();
    const channel: Channel = new Channel(
      devices.get(vu)!,
      (events) => this.#transports.open(ownEndpoints.get(vu) ?? endpoint, events, request),
      () => {
        this.#count.end();
        if (channels.get(vu) === channel) channels.delete(vu);
      },
    );
    return channel;
  }
}

/** Returns the key under which messages are tracked: the topic, plus the AMQP exchange or NATS queue group if any. */
function routeOf({ topic, exchange, queue }: Readonly<Record<string, string>>): string {
  const qualifier = exchange ?? queue;
  return qualifier === undefined ? topic! : `${topic}\0${qualifier}`;
}

/** Closes a VU's connection, and forgets the VU. */
function release({ channels, devices, ownEndpoints }: Pool, vu: number): void {
  const channel = channels.get(vu);
  const call = channel?.inFlight;
  channel?.end();
  devices.get(vu)?.leave();
  devices.delete(vu);
  ownEndpoints.delete(vu);
  call?.fail(CLIENT_CLOSED);
}
