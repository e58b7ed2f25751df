// Messages over TCP, TLS, UDP and MQTT. Each virtual user has a connection of its own to each target, as devices have.

import { createRequire } from "node:module";
import type { MqttSettings } from "../../../plan/types.ts";
import { monotonicMs } from "../../base/clock.ts";
import { Deadlines } from "../../base/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../base/driver.ts";
import type { TargetGuard } from "../../base/guard.ts";
import type { OpenCount } from "../../base/open-count.ts";
import { type Endpoint, endpointOf } from "../../base/socket.ts";
import { Unsent } from "../../base/unsent-exchange.ts";
import { MessageCall } from "./call.ts";
import { Channel } from "./channel.ts";
import { TcpTransport } from "./tcp-transport.ts";
import { UdpTransport } from "./udp-transport.ts";

const require = createRequire(import.meta.url);

/**
 * A connection that is not used while each of the others has had so many turns on average is closed: its virtual user is gone. Fewer would
 * close those of users that think for long.
 */
const TURNS = 32;

/** Connections of one scenario's virtual users to one target. */
interface Pool {
  readonly endpoint: Endpoint;
  /** By virtual user, the one used longest ago first. */
  readonly channels: Map<number, Channel>;
  /** Whose turn it is, and how many there were. */
  vu: number;
  turns: number;
}

export class MessageDriver implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #deadlines = new Deadlines();
  /** By crowd and target. */
  readonly #pools = new Map<string, Pool>();
  #mqtt: typeof import("./mqtt-transport.ts") | null = null;

  constructor(guard: TargetGuard, count: OpenCount) {
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs = monotonicMs()): Call {
    const mqtt = request.message?.mqtt;
    if (mqtt !== undefined && !this.loadMqtt().isSendable(mqtt)) return new Unsent("other", sink);
    const pool = this.#poolOf(`${sink.scenarioKey ?? ""} ${request.origin}`, request.origin);
    const refusal = this.#guard.refusalOfHost(pool.endpoint.host);
    if (refusal !== null) return new Unsent(refusal.kind, sink);
    const call = new MessageCall(request, sink, this.#deadlines, nowMs);
    this.#channelOf(pool, sink.vu ?? 0, mqtt).send(call);
    return call;
  }

  /** Loaded when a plan publishes, so that no message has to wait for it. */
  loadMqtt(): typeof import("./mqtt-transport.ts") {
    return (this.#mqtt ??= require("./mqtt-transport.ts") as typeof import("./mqtt-transport.ts"));
  }

  /** These virtual users live elsewhere now. */
  forget(scenarioKey: string, vus: readonly number[]): void {
    for (const [key, { channels }] of this.#pools) {
      if (key.startsWith(`${scenarioKey} `)) for (const vu of vus) channels.get(vu)?.end();
    }
  }

  /** Of a run that is over. */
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

  #poolOf(key: string, origin: string): Pool {
    let pool = this.#pools.get(key);
    if (pool === undefined) {
      pool = { endpoint: endpointOf(new URL(origin)), channels: new Map(), vu: -1, turns: 0 };
      this.#pools.set(key, pool);
    }
    return pool;
  }

  #channelOf(pool: Pool, vu: number, mqtt: MqttSettings | undefined): Channel {
    const { channels } = pool;
    const channel = channels.get(vu) ?? this.#open(pool, vu, mqtt);
    if (pool.vu !== vu) pool.turns++;
    pool.vu = vu;
    channels.delete(vu);
    channels.set(vu, channel);
    channel.usedAt = pool.turns;
    const [oldest] = channels.values();
    if (oldest!.waiting === null && pool.turns - oldest!.usedAt > TURNS * channels.size) oldest!.end();
    return channel;
  }

  #open({ endpoint, channels }: Pool, vu: number, mqtt: MqttSettings | undefined): Channel {
    this.#count.begin();
    const guard = this.#guard;
    const channel: Channel = new Channel(
      (line) => {
        if (mqtt !== undefined) return new (this.loadMqtt().MqttTransport)(endpoint, guard, line, mqtt);
        return endpoint.isDatagram ? new UdpTransport(endpoint, guard, line) : new TcpTransport(endpoint, guard, line);
      },
      () => {
        this.#count.end();
        if (channels.get(vu) === channel) channels.delete(vu);
      },
    );
    return channel;
  }
}
