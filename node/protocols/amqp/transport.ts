// Publishes and consumes over one AMQP 0-9-1 connection. The connection has one channel for messages with publisher
// confirms, one for messages without, and one for each subscription.

import type { Channel, ChannelModel, ConfirmChannel, ConsumeMessage, Options } from "amqplib";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import type { Endpoint } from "../../net/socket.ts";
import { bufferOf, headersOf } from "../broker/message.ts";
import { type Done, LibraryTransport, whenWritten } from "../broker/transport.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import type { MessageCall } from "../socket/call.ts";
import type { TransportEvents, Transports } from "../socket/channel.ts";
import { openStream } from "../socket/tcp-transport.ts";
import { amqpErrorOf, hasQueuedFrames, logIn } from "./connection.ts";

/** Spring AMQP uses this default. A much lower value would let network round trips limit a subscriber's rate. */
const DEFAULT_PREFETCH = 250;
/** A connection remembers this many queues that it has declared. A forgotten queue is simply declared again. */
const MAX_DECLARED = 1_000;
const MAX_NAME_BYTES = 255;

const NO_ROUTE = errorDetail("refused", "NO_ROUTE: the message reached no queue");
const NACKED = errorDetail("refused", "basic.nack: the broker did not accept the message");
const CANCELLED = errorDetail("reset", "basic.cancel: the broker ended the subscription");
const LONG_NAME = errorDetail("other", `not sent: a name or a routing key has more than ${MAX_NAME_BYTES} bytes`);

function isTooLong(name = ""): boolean {
  return Buffer.byteLength(name) > MAX_NAME_BYTES;
}

export const AMQP_TRANSPORTS: Transports = {
  tlsSchemes: ["amqps:"],
  unsendable({ message }) {
    const { topic, exchange } = message!.values!;
    return isTooLong(topic) || isTooLong(exchange) ? LONG_NAME : null;
  },
  open: (endpoint, events, request) => new AmqpTransport(endpoint, events, request),
};

class AmqpTransport extends LibraryTransport {
  #model!: ChannelModel;
  /** The two channels for publishing. The key says whether the channel uses publisher confirms. */
  readonly #channels = new Map<boolean, Channel>();
  readonly #declared = new Set<string>();
  /** True if the broker returned the current message as unroutable. The broker still sends a confirm in that case. */
  #isReturned = false;

  constructor(endpoint: Endpoint, events: TransportEvents, { message }: PreparedRequest) {
    super(events);
    const socket = openStream(endpoint, events, () => {
      logIn(socket, message!.values!, this.lose).then((model) => {
        this.#model = model;
        if (!this.isClosed) events.onOpen();
      }, this.lose);
    });
    this.sockets.push(socket);
  }

  subscribe(call: MessageCall, receive: (payload: Uint8Array) => void): void {
    this.#consume(call, receive).then(
      () => this.acknowledge(call),
      (error) => {
        // A refusal by the broker closes only this subscription's AMQP channel, so the connection stays usable.
        const detail = amqpErrorOf(error);
        if (detail.kind === "refused") this.reject(call, detail);
        else this.lose(error);
      },
    );
  }

  protected send(call: MessageCall, done: Done): void {
    const { awaitsReply, settings, values } = call.request.message!;
    const channel = this.#channels.get(awaitsReply);
    const queue = settings!["declare"] === true && !this.#declared.has(values!["topic"]!) ? values!["topic"]! : null;
    if (channel !== undefined && queue === null) return this.#publish(channel, call, done);
    this.#prepare(awaitsReply, queue).then(
      (ready) => this.mayContinue(call) && this.attempt(call, () => this.#publish(ready, call, done)),
      (error) => this.reject(call, amqpErrorOf(error)),
    );
  }

  protected detailOf(error: unknown): ErrorDetail {
    return amqpErrorOf(error);
  }

  /** Closes the channels first, or RabbitMQ may discard messages that it has not routed yet. */
  protected override logOut(): void {
    Promise.all(this.#channels.values().map((channel) => channel.close()))
      .then(() => this.#model.close())
      .catch(() => this.destroy());
  }

  async #prepare(confirms: boolean, queue: string | null): Promise<Channel> {
    let channel = this.#channels.get(confirms);
    if (channel === undefined) {
      channel = await (confirms ? this.#model.createConfirmChannel() : this.#model.createChannel());
      channel.on("return", () => (this.#isReturned = true));
      channel.on("error", (error) => {
        this.#channels.delete(confirms);
        this.refuse(amqpErrorOf(error));
      });
      this.#channels.set(confirms, channel);
    }
    if (queue !== null) {
      await channel.assertQueue(queue, { durable: true });
      if (this.#declared.size >= MAX_DECLARED) this.#declared.clear();
      this.#declared.add(queue);
    }
    return channel;
  }

  #publish(channel: Channel, call: MessageCall, done: Done): void {
    const message = call.request.message!;
    const { topic, exchange = "", contentType } = message.values!;
    const { persistent, mandatory = message.awaitsReply } = message.settings!;
    const headers = headersOf(message);
    const options = { persistent, mandatory, contentType, headers: headers && Object.fromEntries(headers) };
    const content = bufferOf(call.payload);
    if (!message.awaitsReply) {
      channel.publish(exchange, topic!, content, options as Options.Publish);
      return this.#whenSent(channel, done);
    }
    this.#isReturned = false;
    (channel as ConfirmChannel).publish(exchange, topic!, content, options as Options.Publish, (error?: Error) => {
      // Errors other than a nack mean that the channel or connection has closed. Ignore them here, because the "error"
      // or "close" event reports the reason.
      if (error?.message === "message nacked") this.reject(call, NACKED);
      else if (error instanceof Error) return;
      else if (this.#isReturned) this.reject(call, NO_ROUTE);
      else this.acknowledge(call);
    });
    done();
  }

  /** Calls `done` once the frames are written. amqplib writes them later, when the socket has room. */
  #whenSent(channel: Channel, done: Done): void {
    const socket = this.sockets[0]!;
    const check = (): void => {
      if (this.isClosed) return;
      if (!hasQueuedFrames(channel)) whenWritten(socket, done);
      else if (socket.writableNeedDrain) socket.once("drain", check);
      else setImmediate(check);
    };
    setImmediate(check);
  }

  async #consume(call: MessageCall, receive: (payload: Uint8Array) => void): Promise<void> {
    const { values, settings } = call.request.message!;
    const { exchange, topic } = values!;
    // Handle channel errors only once the subscription is confirmed. Earlier errors reject one of the calls below.
    let isConfirmed = false;
    const channel = (await this.#model.createChannel()).on("error", (error) => isConfirmed && this.lose(error));
    let queue = topic!;
    if (exchange !== undefined) {
      ({ queue } = await channel.assertQueue("", { exclusive: true, durable: false }));
      await channel.bindQueue(queue, exchange, topic!);
    } else if (settings!["declare"] === true) await channel.assertQueue(queue, { durable: true });
    await channel.prefetch((settings!["prefetch"] as number | undefined) ?? DEFAULT_PREFETCH);
    await channel.consume(queue, (message: ConsumeMessage | null) => {
      if (this.isClosed) return;
      if (message === null) return this.events.onLost(CANCELLED);
      channel.ack(message);
      this.countBytes();
      receive(message.content);
    });
    isConfirmed = true;
  }
}
