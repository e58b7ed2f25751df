// Keeps one client's connections to a Kafka cluster, and tracks each partition's leader. The library's producer and
// consumer would connect to any address that a broker advertises, so only its low-level API is used.

import type { LookupAddress } from "node:dns";
import { type Socket, isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectionOptions, SASLOptions, metadataV7 as Metadata } from "@platformatic/kafka";
import { threadBudget } from "../../budget/thread-budget.ts";
import { RequestError } from "../../metrics/errors/outcome.ts";
import { AddressBook } from "../../net/address-book.ts";
import { type Address, authorityOf, mapped } from "../../net/hosts.ts";
import { budgeted, type Endpoint, tlsOptionsOf } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { ConnectTimings } from "../contract/connect-timings.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import { codeOf, kafkaErrorOf } from "./errors.ts";
import { bindSource, Connection } from "./library.ts";
import { apiOf, negotiate } from "./versions.ts";

/**
 * The library's timeout is at least this long. Steps have their own timeouts, so it only detects a broker that stops
 * answering a subscriber.
 */
const MIN_REQUEST_TIMEOUT_MS = 30_000;
const TIMEOUT_MARGIN_MS = 1000;
/** Leaders are looked up again after this time, as in the Java client, so that new partitions also get messages. */
const MAX_METADATA_AGE_MS = 300_000;
/** How many topics' leaders a client caches. The cache is cleared when it is full. */
const MAX_TOPICS = 1_000;
/** A topic that the broker creates on first use is briefly reported as unknown, so the lookup is retried. */
const CREATION_ATTEMPTS = 10;
const CREATION_PAUSE_MS = 100;

export const NO_LEADER = new RequestError("refused", "LEADER_NOT_AVAILABLE: the partition has no leader");
const ENDED = new RequestError("reset", "the client has closed");

export interface Leader extends Address {
  /** The address as `host:port`, which identifies the connection. */
  readonly key: string;
}

/** The leader of each partition, indexed by partition number. Undefined while a leader is being elected. */
export type Leaders = readonly (Leader | undefined)[];

export interface ClusterEvents {
  onSocket(socket: Socket): void;
  onConnected(timings: ConnectTimings): void;
  /** `isLast` is true if the client has no other connection. */
  onSocketClosed(socket: Socket, isLast: boolean): void;
}

function saslOf({
  username,
  password,
  token,
  mechanism = "PLAIN",
}: Readonly<Record<string, string>>): SASLOptions | null {
  if (token !== undefined) return { mechanism: "OAUTHBEARER", token };
  return username === undefined ? null : ({ mechanism, username, password } as SASLOptions);
}

/**
 * Recovers the metadata from the library's error. The library rejects a whole response if one partition has no leader,
 * although the other partitions can still be used.
 */
function usablePartOf(error: Error & { response?: Metadata.MetadataResponse }): Metadata.MetadataResponse {
  if (error.response?.topics[0]?.errorCode !== 0) throw error;
  return error.response;
}

export class Cluster {
  readonly #endpoint: Endpoint;
  readonly #events: ClusterEvents;
  readonly #clientId: string;
  readonly #options: ConnectionOptions;
  readonly #connections = new Map<string, Connection>();
  readonly #topics = new Map<string, { readonly leaders: Leaders; readonly untilMs: number }>();
  #attemptsLeft = CREATION_ATTEMPTS;
  #isClosed = false;

  constructor(endpoint: Endpoint, { message, timeoutMs }: PreparedRequest, events: ClusterEvents) {
    this.#endpoint = endpoint;
    this.#events = events;
    this.#clientId = message!.values!["clientId"] ?? "loadswarm";
    const sasl = saslOf(message!.values!);
    this.#options = {
      connectTimeout: timeoutMs + TIMEOUT_MARGIN_MS,
      requestTimeout: Math.max(MIN_REQUEST_TIMEOUT_MS, timeoutMs + TIMEOUT_MARGIN_MS),
      tlsServerName: false,
      // Renew an expiring login just before the next request. A timer could fire while the agent may not send load.
      ...(sasl === null ? {} : { sasl: { ...sasl, lazyReauthentication: true } }),
    };
  }

  /** Connects to the bootstrap broker, which is the one in the target's URL. */
  async open(origin: string): Promise<void> {
    const { target, serverName, addresses } = this.#endpoint;
    await this.#connect(new URL(origin).host, target, serverName, addresses.lookup);
  }

  close(): void {
    this.#isClosed = true;
  }

  knownLeaders(topic: string, nowMs: number): Leaders | undefined {
    const known = this.#topics.get(topic);
    return known !== undefined && nowMs < known.untilMs ? known.leaders : undefined;
  }

  forgetLeaders(): void {
    this.#topics.clear();
  }

  async findLeaders(topic: string): Promise<Leaders> {
    const [connection] = this.#connections.values();
    if (connection === undefined) throw ENDED;
    try {
      const { brokers, topics } = await apiOf(connection, "Metadata")
        .async(connection, [topic], true)
        .catch(usablePartOf);
      const byId = new Map(
        brokers.map(({ nodeId, host, port }) => [nodeId, { host, port, key: authorityOf({ host, port }) }]),
      );
      const partitions = topics[0]!.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
      const leaders = partitions.map(({ leaderId }) => byId.get(leaderId));
      if (this.#topics.size >= MAX_TOPICS) this.#topics.clear();
      this.#topics.set(topic, { leaders, untilMs: monotonicMs() + MAX_METADATA_AGE_MS });
      return leaders;
    } catch (error) {
      const isPending = /^(?:UNKNOWN_TOPIC_OR_PARTITION|LEADER_NOT_AVAILABLE)$/.test(codeOf(error) ?? "");
      if (!isPending || this.#attemptsLeft <= 0) throw error;
      this.#attemptsLeft--;
      await sleep(CREATION_PAUSE_MS);
      return this.findLeaders(topic);
    }
  }

  openConnectionTo(leader: Leader | undefined): Connection | undefined {
    return leader === undefined ? undefined : this.#connections.get(leader.key);
  }

  /**
   * Returns a connection to `leader`. The address that the broker advertises is mapped by the `hosts` setting and
   * checked against the allow-list, like any target. With `readTopic`, the connection is reserved for reading that
   * topic.
   */
  async connectionTo(leader: Leader | undefined, readTopic?: string): Promise<Connection> {
    if (leader === undefined) throw NO_LEADER;
    const { guard, network } = this.#endpoint;
    try {
      const name = network?.serverName ?? leader.host;
      const key = readTopic === undefined ? leader.key : `${leader.key} ${readTopic}`;
      const address = mapped(network?.hosts, leader);
      const { lookup } = new AddressBook(address.host, guard, () => []);
      return this.#connections.get(key) ?? (await this.#connect(key, address, name, lookup));
    } catch (error) {
      // Change the error kind "blocked" to "refused". A "blocked" error would be reported against the plan's target,
      // and would hide the address that the broker advertised.
      const { kind, reason } = kafkaErrorOf(error);
      throw new RequestError(kind === "blocked" ? "refused" : kind, `${reason} (advertised broker ${leader.key})`);
    }
  }

  /** Resolves the host first, so that the library gets only IP addresses that the target allow-list permits. */
  async #connect(
    key: string,
    { host, port }: Address,
    name: string,
    lookup: Endpoint["guard"]["lookup"],
  ): Promise<Connection> {
    const found = await new Promise<readonly string[]>((resolve, reject) => {
      const refusal = this.#endpoint.guard.refusalOfHost(host);
      if (refusal !== null) return reject(refusal);
      if (isIP(host) !== 0) return resolve([host]);
      lookup(host, { all: true }, (error, all) =>
        error === null ? resolve((all as LookupAddress[]).map(({ address }) => address)) : reject(error),
      );
    });
    const source = this.#endpoint.network?.rules?.nextLocalAddress();
    const reachable = found.filter((address) => source === undefined || isIP(address) === isIP(source));
    const addresses = reachable.length > 0 ? reachable : found;
    for (let i = 0; ; i++) {
      if (this.#isClosed) throw ENDED;
      const refusal = threadBudget.refusalOfConnection();
      if (refusal !== null) throw refusal;
      const tls = this.#endpoint.isTls ? { tls: tlsOptionsOf(this.#endpoint, name) } : {};
      const connection = new Connection(this.#clientId, { ...this.#options, ...tls });
      // Ignore socket errors here. The interrupted request reports them.
      connection.on("error", () => {});
      const connecting = connection.connect(addresses[i]!, port);
      budgeted(connection.socket);
      const hasReached = this.#watch(key, connection);
      if (source !== undefined) bindSource(connection, source, addresses[i]!);
      try {
        await connecting;
        await negotiate(connection);
        this.#connections.set(key, connection);
        return connection;
      } catch (error) {
        connection.socket.destroy();
        if (hasReached() || i === addresses.length - 1) throw error;
      }
    }
  }

  /** Listens to the socket's events. Returns a function that tells whether the socket has connected. */
  #watch(key: string, connection: Connection): () => boolean {
    const { socket } = connection;
    let hasConnected = false;
    this.#events.onSocket(socket);
    socket.once("connect", () => (hasConnected = true));
    const timings: ConnectTimings = new ConnectTimings(socket, this.#endpoint.isTls, () =>
      this.#events.onConnected(timings),
    );
    socket.once("close", () => {
      const wasOpen = this.#connections.get(key) === connection && this.#connections.delete(key);
      // If the socket is destroyed while connecting, the library keeps waiting until it sees "close".
      if (!wasOpen) connection.emit("close");
      // Forget the partition leaders, which may have changed. With acks=0, a broker that is no longer the leader can
      // only refuse a record by disconnecting.
      this.forgetLeaders();
      this.#events.onSocketClosed(socket, wasOpen && this.#connections.size === 0);
    });
    return () => hasConnected;
  }
}
