// Implements a client of MQTT 3.1.1 and 5. Only one PUBLISH or SUBSCRIBE is in flight at a time.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { generate, type IConnackPacket, type Packet, parser as newParser } from "mqtt-packet";
import {
  type ErrorDetail,
  errorDetail,
  isTlsAlert,
  PLAIN_TO_TLS,
  timedOut,
} from "../../metrics/errors/error-details.ts";
import { type Endpoint, openingTimeoutOf } from "../../net/socket.ts";
import { WriteBacklog } from "../../net/write-backlog.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import { SLICE_BYTES, piecesOf, sizeOf, writePieces } from "../contract/request-body.ts";
import type { MessageCall } from "../socket/call.ts";
import type { Transport, TransportEvents, Transports } from "../socket/channel.ts";
import { openStream } from "../socket/tcp-transport.ts";
import { type ConnectionSettings, KEEP_ALIVE_SECONDS, connectPacket, unsendable, withPayloadSize } from "./packets.ts";
import { FIRST_FAILURE, refusalOf } from "./reasons.ts";
import { Session, subscriptionIdOf } from "./session.ts";

const require = createRequire(import.meta.url);

/** The buffer limit for an incomplete packet. It is small because a client that only publishes receives little. */
const MAX_PACKET_BYTES = 65_536;
const MAX_SUBSCRIBED_PACKET_BYTES = 32 * 2 ** 20;

const PINGREQ = generate({ cmd: "pingreq" });
const DISCONNECT = generate({ cmd: "disconnect" });

const AWAITING_CONNACK = timedOut("waiting for the broker's CONNACK");
const AWAITING_PINGRESP = timedOut("waiting for the broker's PINGRESP");
const NOT_MQTT = errorDetail("protocol", "malformed response: not an MQTT packet");
const SECOND_CONNACK = errorDetail("protocol", "malformed response: a second CONNACK");

/** Each client's session. A client resumes it after reconnecting if the broker reports `sessionPresent`. */
const sessions = new WeakMap<object, Session>();

export const MQTT_TRANSPORTS: Transports = {
  tlsSchemes: ["mqtts:", "mqtt+wss:"],
  unsendable,
  open: (endpoint, events, request) => new MqttTransport(endpoint, events, request),
};

class MqttTransport implements Transport {
  readonly #socket: Socket;
  /** The stream that carries the packets: the socket itself, or a WebSocket over it. */
  #stream: Duplex;
  readonly #events: TransportEvents;
  readonly #options: { readonly protocolVersion: 4 | 5 };
  /** The session is set when the broker has accepted the connection. */
  #session!: Session;
  #isAccepted = false;
  #isClosed = false;
  #hasSubscriptionIds = false;
  /** The acknowledgement that the call in flight needs next, or null if it needs none (MQTT 3.1.1, section 4.3). */
  #awaited: "puback" | "pubrec" | "pubcomp" | "suback" | null = null;
  #maxPacketBytes = MAX_PACKET_BYTES;
  /** Other packets wait here while a large payload is written in slices. */
  #held: Buffer[] | null = null;
  readonly #backlog = new WriteBacklog();
  #keepAlive: NodeJS.Timeout | undefined;
  #hasWritten = false;
  /** The number of keep-alive ticks since an unanswered PINGREQ, or 0 if there is no such PINGREQ. */
  #pingTicks = 0;

  constructor(endpoint: Endpoint, events: TransportEvents, { message, origin }: PreparedRequest) {
    const {
      version,
      path = "/mqtt",
      keepAliveSeconds = KEEP_ALIVE_SECONDS,
      cleanSession,
    } = (message!.settings ?? {}) as ConnectionSettings;
    this.#events = events;
    this.#options = { protocolVersion: version === 5 ? 5 : 4 };
    // Allow large packets at once: a resumed session delivers messages before the client subscribes again.
    if (cleanSession === false) this.#maxPacketBytes = MAX_SUBSCRIBED_PACKET_BYTES;
    this.#stream = this.#socket = openStream(endpoint, events, () => {
      if (origin.startsWith("mqtt+ws")) this.#upgrade(`ws://${new URL(origin).host}${path}`);
      this.#read(keepAliveSeconds);
      this.#stream.write(connectPacket(message!, events.clientId));
    });
  }

  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? AWAITING_CONNACK;
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const { payload } = call;
    const { topic, qos, retain } = call.request.message!.mqtt!;
    const isWhole = typeof payload === "string" || (Buffer.isBuffer(payload) && payload.length < SLICE_BYTES);
    this.#awaited = qos === 0 ? null : qos === 1 ? "puback" : "pubrec";
    this.#hasWritten = true;
    const messageId = this.#session.nextPacketId();
    if (qos === 2) this.#session.incompleteIds.push(messageId);
    const bytes = generate(
      { cmd: "publish", topic, payload: isWhole ? payload : "", qos, retain, dup: false, messageId },
      this.#options,
    );
    if (isWhole) {
      call.bytesSent += bytes.length;
      return void this.#stream.write(bytes, done);
    }
    const pieces = [withPayloadSize(bytes, sizeOf(payload)), ...piecesOf(payload)];
    call.bytesSent += sizeOf(pieces);
    const held: Buffer[] = (this.#held = []);
    writePieces(this.#stream, pieces, (error) => {
      this.#held = null;
      for (const packet of held) this.#send(packet);
      done(error);
    });
  }

  subscribe(call: MessageCall, receive: (payload: Uint8Array) => void): void {
    const { topic, qos } = call.request.message!.mqtt!;
    // Messages may arrive before the SUBACK (MQTT 3.1.1, section 3.8.4).
    this.#session.subscribe(topic, receive);
    this.#maxPacketBytes = MAX_SUBSCRIBED_PACKET_BYTES;
    this.#awaited = "suback";
    const properties = this.#hasSubscriptionIds ? { subscriptionIdentifier: subscriptionIdOf(topic) } : {};
    const bytes = generate(
      { cmd: "subscribe", messageId: this.#session.nextPacketId(), subscriptions: [{ topic, qos }], properties },
      this.#options,
    );
    call.bytesSent += bytes.length;
    this.#send(bytes);
  }

  /** Sends DISCONNECT if the session is established, so that the broker does not publish the Last Will message. */
  end(): void {
    if (!this.#isAccepted) return this.destroy();
    clearInterval(this.#keepAlive);
    this.#isClosed = true;
    this.#isAccepted = false;
    this.#stream.end(DISCONNECT);
  }

  destroy(): void {
    clearInterval(this.#keepAlive);
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #send(packet: Buffer): void {
    this.#hasWritten = true;
    // Held packets are acknowledgements, which all have about the same size.
    const unread = this.#backlog.errorAt(
      this.#held === null ? this.#stream.writableLength : this.#held.length * packet.length,
    );
    if (unread !== null) this.#events.onLost(unread);
    else if (this.#held !== null) this.#held.push(packet);
    else if (this.#stream.writable) this.#stream.write(packet);
  }

  #upgrade(url: string): void {
    const { overWebSocket } = require("./websocket.ts") as typeof import("./websocket.ts");
    this.#stream = overWebSocket(this.#socket, url, MAX_SUBSCRIBED_PACKET_BYTES);
    this.#stream.on("error", ({ message }) =>
      this.#events.onLost(errorDetail("protocol", `WebSocket: ${message.slice(0, 100)}`)),
    );
  }

  #read(keepAliveSeconds: number): void {
    const events = this.#events;
    const parser = newParser(this.#options);
    parser.on("packet", (packet) =>
      packet.cmd === "connack" ? this.#onConnack(packet, keepAliveSeconds) : this.#onPacket(packet),
    );
    parser.on("error", () => events.onLost(NOT_MQTT));
    this.#stream.on("data", (bytes: Buffer) => {
      events.onBytes(bytes.length);
      this.#pingTicks = 0;
      if (!this.#isAccepted && isTlsAlert(bytes)) return events.onLost(PLAIN_TO_TLS);
      if (parser.parse(bytes) > this.#maxPacketBytes)
        events.onLost(
          errorDetail("too_large", `the broker sent a packet larger than ${this.#maxPacketBytes / 1024} KiB`),
        );
    });
  }

  #onConnack({ reasonCode, returnCode, sessionPresent, properties }: IConnackPacket, keepAliveSeconds: number): void {
    // A second CONNACK is an error. Handling it like the first would send the pending message twice.
    if (this.#isAccepted) return this.#events.onLost(SECOND_CONNACK);
    const code = reasonCode ?? returnCode ?? -1;
    if (code !== 0) return this.#events.onLost(refusalOf("connack", code));
    this.#isAccepted = true;
    const { client } = this.#events;
    this.#session = (sessionPresent ? sessions.get(client) : undefined) ?? new Session(sessionPresent);
    sessions.set(client, this.#session);
    this.#hasSubscriptionIds =
      this.#options.protocolVersion === 5 && properties?.subscriptionIdentifiersAvailable !== false;
    const seconds = properties?.serverKeepAlive ?? keepAliveSeconds;
    if (seconds > 0 && !this.#socket.destroyed)
      this.#keepAlive = setInterval(() => this.#tick(), seconds * 500).unref();
    // Resend PUBREL, or the broker keeps these messages and counts them against our quota (MQTT 5, section 4.4).
    for (const packetId of this.#session.incompleteIds) this.#acknowledge("pubrel", packetId);
    this.#events.onOpen();
  }

  /** Runs twice per keep-alive period, so the client is never silent for more than a whole period. */
  #tick(): void {
    if (this.#pingTicks > 0 && this.#pingTicks++ >= 2) return this.#events.onLost(AWAITING_PINGRESP);
    if (!this.#hasWritten && this.#pingTicks === 0) {
      this.#send(PINGREQ);
      this.#pingTicks = 1;
    }
    this.#hasWritten = false;
  }

  #onPacket(packet: Packet): void {
    if (this.#isClosed) return;
    if (packet.cmd === "disconnect") this.#events.onLost(refusalOf("disconnect", packet.reasonCode ?? 0));
    else if (!this.#isAccepted) return;
    else if (packet.cmd === "publish") {
      if (packet.qos > 0) this.#acknowledge(packet.qos === 1 ? "puback" : "pubrec", packet.messageId!);
      this.#session.receive(packet);
    } else if (packet.cmd === "pubrel") {
      this.#session.release(packet.messageId!);
      this.#acknowledge("pubcomp", packet.messageId!);
    } else {
      if (packet.cmd === "pubcomp" || (packet.cmd === "pubrec" && (packet.reasonCode ?? 0) >= FIRST_FAILURE))
        this.#session.complete(packet.messageId!);
      if (packet.messageId === this.#session.packetId && this.#events.inFlight !== null)
        this.#onAcknowledgement(packet);
    }
  }

  #acknowledge(cmd: "puback" | "pubrec" | "pubrel" | "pubcomp", messageId: number): void {
    this.#send(generate({ cmd, messageId, reasonCode: 0 }, this.#options));
  }

  #onAcknowledgement(packet: Packet): void {
    const { cmd } = packet;
    if (cmd !== "puback" && cmd !== "pubrec" && cmd !== "pubcomp" && cmd !== "suback") return;
    // A repeated PUBREC gets another PUBREL. Any other unexpected acknowledgement breaks the QoS guarantee.
    const isRepeated = cmd === "pubrec" && this.#awaited === "pubcomp";
    if (cmd !== this.#awaited && !isRepeated) {
      return this.#events.onLost(errorDetail("protocol", `malformed response: ${cmd.toUpperCase()} out of turn`));
    }
    const code = Number(packet.cmd === "suback" ? (packet.granted[0] ?? FIRST_FAILURE) : (packet.reasonCode ?? 0));
    this.#awaited = cmd === "pubrec" && code < FIRST_FAILURE ? "pubcomp" : null;
    if (code >= FIRST_FAILURE && cmd === "suback")
      this.#session.unsubscribe(this.#events.inFlight!.request.message!.mqtt!.topic);
    if (code >= FIRST_FAILURE) this.#events.onRejected(refusalOf(cmd, code));
    else if (cmd === "pubrec") this.#acknowledge("pubrel", this.#session.packetId);
    else this.#events.onReply();
  }
}
