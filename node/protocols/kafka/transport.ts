// Produces and reads Kafka records for one VU. Each record is sent in its own request, and is never retried.

import { setTimeout as sleep } from "node:timers/promises";
import type { MessageRecord } from "@platformatic/kafka";
import { type ErrorDetail, TIMED_OUT, errorDetail } from "../../metrics/errors/error-details.ts";
import { RequestError } from "../../metrics/errors/outcome.ts";
import type { Endpoint } from "../../net/socket.ts";
import { bufferOf, headersOf } from "../broker/message.ts";
import { type Done, LibraryTransport, whenWritten } from "../broker/transport.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import type { MessageCall } from "../socket/call.ts";
import type { TransportEvents, Transports } from "../socket/channel.ts";
import { Cluster, type Leaders, NO_LEADER } from "./cluster.ts";
import { codeOf, kafkaErrorOf } from "./errors.ts";
import { type Connection, murmur2 } from "./library.ts";
import { Reader } from "./reader.ts";
import { UnsupportedVersion, apiOf } from "./versions.ts";

type Receive = (payload: Uint8Array) => void;

/**
 * How often a subscriber looks for new partitions. The Java client's five minutes would be longer than most runs. A
 * lower value would add more requests that the plan did not ask for.
 */
const PARTITION_CHECK_MS = 2000;

const ACKS: Readonly<Record<string, number>> = { all: -1, 1: 1, 0: 0 };

const BEHIND_PROXY = errorDetail("other", "not sent: Kafka cannot pass through an HTTP proxy");
const BAD_TOPIC = errorDetail("other", "not sent: the topic is not a valid Kafka topic name");
const NO_PARTITION = new RequestError("refused", "UNKNOWN_TOPIC_OR_PARTITION: the topic has no such partition");

/** The reader of each subscription. The key is its `receive` callback, which stays the same across reconnects. */
const readers = new WeakMap<Receive, Reader>();

export const KAFKA_TRANSPORTS: Transports = {
  tlsSchemes: ["kafka+tls:"],
  // Kafka keeps messages in order only within a partition.
  reorders: true,
  unsendable({ message, network }) {
    if ((network?.proxy ?? null) !== null) return BEHIND_PROXY;
    return /^[\w.-]{1,249}$/.test(message!.values!["topic"]!) ? null : BAD_TOPIC;
  },
  open: (endpoint, events, request) => new KafkaTransport(endpoint, events, request),
};

class KafkaTransport extends LibraryTransport {
  readonly #cluster: Cluster;
  /** The round-robin counter for partitions. Its start is random, so that VUs begin with different partitions. */
  #turn = Math.floor(Math.random() * 2 ** 20);

  constructor(endpoint: Endpoint, events: TransportEvents, request: PreparedRequest) {
    super(events);
    this.#cluster = new Cluster(endpoint, request, {
      onSocket: (socket) => this.sockets.push(socket),
      onConnected: (timings) => events.onConnected(timings),
      onSocketClosed: (socket, isLast) => {
        if (isLast) this.lose(socket.errored);
        else this.forgetSocket(socket);
      },
    });
    this.#cluster.open(request.origin).then(() => this.isClosed || events.onOpen(), this.lose);
  }

  override get openingTimeout(): ErrorDetail {
    return this.sockets.length === 0 ? TIMED_OUT.resolving : super.openingTimeout;
  }

  subscribe(call: MessageCall, receive: Receive): void {
    this.#subscribe(call, receive).catch((error) => this.#fail(call, error));
  }

  override destroy(): void {
    this.#cluster.close();
    super.destroy();
  }

  protected send(call: MessageCall, done: Done): void {
    const leaders = this.#cluster.knownLeaders(call.request.message!.values!["topic"]!, call.startMs);
    const partition = leaders === undefined ? undefined : this.#partitionOf(call, leaders);
    const connection = this.#cluster.openConnectionTo(leaders?.[partition!]);
    if (connection !== undefined) this.#produce(connection, partition!, call, done);
    else this.#connectAndProduce(call, done, leaders, partition).catch((error) => this.#fail(call, error));
  }

  protected detailOf(error: unknown): ErrorDetail {
    return kafkaErrorOf(error);
  }

  #partitionOf({ request: { message } }: MessageCall, leaders: Leaders): number {
    const { key } = message!.values!;
    const number = key === undefined ? this.#turn++ : murmur2(Buffer.from(key)) & 0x7fff_ffff;
    return (message!.settings!["partition"] as number | undefined) ?? number % leaders.length;
  }

  async #connectAndProduce(call: MessageCall, done: Done, known?: Leaders, chosen?: number): Promise<void> {
    const leaders = known ?? (await this.#cluster.findLeaders(call.request.message!.values!["topic"]!));
    const partition = chosen ?? this.#partitionOf(call, leaders);
    if (!(partition < leaders.length)) throw NO_PARTITION;
    if (!this.mayContinue(call)) return;
    const connection = await this.#cluster.connectionTo(leaders[partition]);
    if (this.mayContinue(call)) this.#produce(connection, partition, call, done);
  }

  #produce(connection: Connection, partition: number, call: MessageCall, done: Done): void {
    const message = call.request.message!;
    const { topic, key } = message.values!;
    const record: MessageRecord = { topic: topic!, partition, value: bufferOf(call.payload) };
    if (key !== undefined) record.key = Buffer.from(key);
    const headers = headersOf(message)?.map(
      ([name, value]) => [Buffer.from(name), Buffer.from(String(value))] as const,
    );
    if (headers !== undefined) record.headers = new Map(headers);
    const acks = ACKS[message.settings!["ack"] as string]!;
    apiOf(connection, "Produce")(connection, acks, Math.ceil(call.request.timeoutMs), [record], {}, (error) => {
      if (error !== null) this.#fail(call, error);
      else if (acks !== 0) this.acknowledge(call);
      // With acks=0 this callback is synchronous. Defer `done`, or iterations would start each other recursively.
      else queueMicrotask(() => whenWritten(connection.socket, done));
    });
    if (acks !== 0) done();
  }

  /** Fails the call. Connections stay open if the broker or this client only refused the request, and close otherwise. */
  #fail(call: MessageCall, error: unknown): void {
    this.#cluster.forgetLeaders();
    const isOurRefusal = error === NO_PARTITION || error === NO_LEADER || error instanceof UnsupportedVersion;
    if (codeOf(error) !== undefined || isOurRefusal) this.reject(call, kafkaErrorOf(error));
    else this.lose(error);
  }

  /** A subscriber opens its own connections, because a pending fetch blocks other requests on its connection. */
  async #subscribe(call: MessageCall, receive: Receive): Promise<void> {
    const topic = call.request.message!.values!["topic"]!;
    const leaders = await this.#cluster.findLeaders(topic);
    const reader = readers.getOrInsertComputed(receive, () => new Reader(topic, leaders.length, receive));
    const shares = new Map<Connection, number[]>();
    for (const partitions of Map.groupBy(leaders.keys(), (partition) => leaders[partition]).values()) {
      if (!this.mayContinue(call)) return;
      const connection = await this.#cluster.connectionTo(leaders[partitions[0]!], topic);
      // `apiOf` throws if the broker lacks the Fetch API. Check now, because the first fetch comes after the step ends.
      apiOf(connection, "Fetch");
      await reader.seek(connection, partitions);
      shares.set(connection, partitions);
    }
    this.acknowledge(call);
    for (const [connection, partitions] of shares) this.#read(reader, connection, partitions).catch(this.lose);
    this.#watch(topic, reader, shares).catch(this.lose);
  }

  /** Polls for new partitions of the topic, and starts reading each one from its leader. */
  async #watch(topic: string, reader: Reader, shares: Map<Connection, number[]>): Promise<void> {
    let count = [...shares.values()].flat().length;
    for (;;) {
      await sleep(PARTITION_CHECK_MS, null, { ref: false });
      if (this.isClosed) return;
      try {
        for (const leaders = await this.#cluster.findLeaders(topic); count < leaders.length; count++) {
          const connection = await this.#cluster.connectionTo(leaders[count], topic);
          await reader.seek(connection, [count]);
          const partitions = shares.getOrInsert(connection, []);
          if (partitions.push(count) === 1) this.#read(reader, connection, partitions).catch(this.lose);
        }
      } catch (error) {
        // Ignore broker errors and poll again: a new partition is announced just before its leader serves it.
        if (codeOf(error) === undefined && error !== NO_LEADER) throw error;
      }
    }
  }

  async #read(reader: Reader, connection: Connection, partitions: readonly number[]): Promise<void> {
    try {
      while (!this.isClosed) {
        const response = await reader.fetch(connection, partitions);
        if (this.isClosed) return;
        this.countBytes();
        reader.deliver(response);
      }
    } catch (error) {
      if (codeOf(error) === "OFFSET_OUT_OF_RANGE") reader.doubt(partitions);
      throw error;
    }
  }
}
