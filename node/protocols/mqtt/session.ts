// Holds the client's state of an MQTT session (MQTT 5, section 4.1), and routes messages to subscriptions.

import { crc32 } from "node:zlib";
import type { IPublishPacket } from "mqtt-packet";
import { SHARED_FILTER, matchesFilter } from "../../plan/syntax/topic-filter.ts";
import { stampTextOf } from "../socket/stamp.ts";

type Receive = (payload: Uint8Array) => void;

const MAX_PACKET_ID = 65_535;
const MAX_SUBSCRIPTION_ID = 268_435_455;
/** A resumed session buffers up to this many messages until its `subscribe` step runs. Any more are dropped. */
const MAX_EARLY_MESSAGES = 10_000;
/** `#copies` tracks this many messages. A late copy of a message that was evicted counts as a duplicate. */
const MAX_COPIED_MESSAGES = 10_000;

const NO_PAYLOAD = Buffer.alloc(0);

interface Subscription {
  readonly filter: string;
  readonly id: number;
  readonly receive: Receive;
}

type Message = Pick<IPublishPacket, "topic" | "payload" | "retain" | "dup" | "properties">;

/** Derives a subscription id from the topic filter alone, so any agent that resumes the session gets the same id. */
export function subscriptionIdOf(filter: string): number {
  return (crc32(filter) % MAX_SUBSCRIPTION_ID) + 1;
}

export class Session {
  /** The last packet id used. A resumed session must not reuse an id that the broker may still hold. */
  packetId = 0;
  /** The ids of sent QoS 2 messages that the broker has neither completed nor refused. */
  incompleteIds: number[] = [];
  /** True if the broker may have subscriptions that this client has not made. */
  readonly #isResumed: boolean;
  /** The subscriptions, from oldest to newest. */
  #subscriptions: Subscription[] = [];
  /** The ids of received QoS 2 messages that still await their PUBREL. The broker may resend these messages. */
  #unreleased: Set<number> | null = null;
  #early: Message[] = [];
  /** Counts the copies received of each message that matches several subscriptions. The key is from `stampTextOf`. */
  #copies: Map<string, number> | null = null;

  constructor(isResumed: boolean) {
    this.#isResumed = isResumed;
  }

  nextPacketId(): number {
    return (this.packetId = (this.packetId % MAX_PACKET_ID) + 1);
  }

  subscribe(filter: string, receive: Receive): void {
    this.unsubscribe(filter);
    this.#subscriptions.push({ filter, id: subscriptionIdOf(filter), receive });
    for (const message of this.#early.splice(0)) this.#route(message);
  }

  unsubscribe(filter: string): void {
    this.#subscriptions = this.#subscriptions.filter((one) => one.filter !== filter);
  }

  receive(packet: IPublishPacket): void {
    if (packet.qos === 2) {
      if ((this.#unreleased ??= new Set()).has(packet.messageId!)) return;
      this.#unreleased.add(packet.messageId!);
    }
    this.#route(packet);
  }

  release(packetId: number): void {
    this.#unreleased?.delete(packetId);
  }

  complete(packetId: number): void {
    this.incompleteIds = this.incompleteIds.filter((id) => id !== packetId);
  }

  #route(message: Message): void {
    const { topic, retain, properties } = message;
    const all = this.#subscriptions;
    // Drop a retained message's payload. The send time in it predates the subscription and would give a false latency.
    const payload = retain ? NO_PAYLOAD : (message.payload as Buffer);
    if (all.length === 1 && !this.#isResumed) return all[0]!.receive(payload);
    const ids = properties?.subscriptionIdentifier;
    let due = all.filter(({ id, filter }) =>
      ids === undefined ? matchesFilter(filter, topic) : Array.isArray(ids) ? ids.includes(id) : ids === id,
    );
    if (due.length === 0) return this.#keep(message, payload);
    if (ids === undefined && due.length > 1) due = retain ? due.slice(-1) : this.#dueOfCopy(due, payload, message.dup);
    for (const { receive } of due) receive(payload);
  }

  /** Buffers a message that arrives before its `subscribe` step. Only its stamp (send time and sequence number) is kept. */
  #keep({ topic, properties = {} }: Message, payload: Buffer): void {
    const stamp = this.#isResumed && this.#early.length < MAX_EARLY_MESSAGES ? stampTextOf(payload) : null;
    if (stamp !== null) this.#early.push({ topic, payload: Buffer.from(stamp), retain: false, dup: false, properties });
  }

  /**
   * Picks the subscriptions that receive this copy of a message, when the broker sent no subscription ids. A broker
   * sends either one copy for all non-shared subscriptions or one copy for each (MQTT 5, 3.3.4), so the first copy goes
   * to all of them. Each further copy goes to one shared subscription.
   */
  #dueOfCopy(matching: Subscription[], payload: Buffer, isResent: boolean): Subscription[] {
    const stamp = stampTextOf(payload);
    if (stamp === null) return matching;
    const copies = (this.#copies ??= new Map());
    const earlier = copies.get(stamp) ?? 0;
    if (earlier === 0 && copies.size >= MAX_COPIED_MESSAGES) copies.delete(copies.keys().next().value!);
    copies.set(stamp, earlier + 1);
    const shared = matching.filter(({ filter }) => SHARED_FILTER.test(filter));
    const plain = matching.filter((one) => !shared.includes(one));
    const turns = [...(plain.length > 0 ? [plain] : []), ...shared.map((one) => [one])];
    const isDuplicate = earlier >= matching.length || (earlier > 0 && isResent);
    return isDuplicate ? turns[0]! : (turns[earlier] ?? []);
  }
}
