// Implements an MQTT 3.1.1 publisher. It connects to the broker, publishes messages, and waits for the acknowledgement
// at QoS 1 and 2.

import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { generate, type Packet, parser as newParser, writeToStream } from "mqtt-packet";
import type { MqttSettings } from "../../../plan/types.ts";
import { type ErrorDetail, errorDetail, isTlsAlert, PLAIN_TO_TLS, timedOut } from "../../base/error-details.ts";
import { type Body, piecesOf, sizeOf, writePieces } from "../../base/request-body.ts";
import { type Endpoint, openingTimeoutOf } from "../../base/socket.ts";
import type { MessageCall } from "../socket/call.ts";
import type { Transport, TransportEvents, Transports } from "../socket/channel.ts";
import { openStream } from "../socket/tcp-transport.ts";

/**
 * At most this many bytes of an incomplete packet are buffered. A broker only sends a publisher packets of a few bytes.
 */
const MAX_PACKET_BYTES = 65_536;
const MAX_PACKET_ID = 65_535;
/** MQTT limits strings such as topics and client ids to this size (MQTT 3.1.1, section 1.5.3). */
const MAX_STRING_BYTES = 65_535;
/** A packet has less than 256 MiB after its fixed header, including the topic and the packet id. */
const MAX_PAYLOAD_BYTES = 2 ** 28 - MAX_STRING_BYTES - 5;

/** The index of an entry is its CONNACK return code (MQTT 3.1.1, section 3.2.2.3). */
const REFUSALS = [
  "accepted",
  "unacceptable protocol version",
  "client id rejected",
  "server unavailable",
  "bad user name or password",
  "not authorized",
];
const AWAITING_CONNACK = timedOut("waiting for the broker's CONNACK");
const NOT_MQTT = errorDetail("protocol", "malformed response: not an MQTT packet");
const SECOND_CONNACK = errorDetail("protocol", "malformed response: a second CONNACK");
const TOO_LARGE = errorDetail("too_large", `the broker sent a packet larger than ${MAX_PACKET_BYTES / 1024} KiB`);

// By default mqtt-packet precomputes all 16-bit numbers before its first packet, which costs each thread 74 ms and 21
// MB.
writeToStream.cacheNumbers = false;

/** Returns an error if the topic or the credentials are not valid in MQTT after their variables have been filled in. */
export function unsendable(
  { topic, clientId = "", username = "", password = "" }: MqttSettings,
  body: Body | null,
): ErrorDetail | null {
  if (typeof body === "object" && sizeOf(body) > MAX_PAYLOAD_BYTES)
    return errorDetail("other", "not sent: the payload is too large for an MQTT packet");
  const isShort = [topic, clientId, username, password].every((text) => Buffer.byteLength(text) <= MAX_STRING_BYTES);
  if (!isShort) return errorDetail("other", "not sent: the MQTT topic, client id or login is longer than 65,535 bytes");
  if (topic === "") return errorDetail("other", "not sent: the MQTT topic is empty");
  return /[+#\0]/.test(topic)
    ? errorDetail("other", "not sent: the MQTT topic has a wildcard or a null character")
    : null;
}

export const MQTT_TRANSPORTS: Transports = {
  tlsSchemes: ["mqtts:", "mqtt+wss:"],
  unsendable: ({ message, body }) => unsendable(message!.mqtt!, body),
  open: (endpoint, events, { message }) => new MqttTransport(endpoint, events, message!.mqtt!),
};

export class MqttTransport implements Transport {
  readonly #socket: Socket;
  readonly #events: TransportEvents;
  #id = 0;
  #isAccepted = false;
  /** The acknowledgement that the message in flight needs next, or null if it needs none (MQTT 3.1.1, section 4.3). */
  #awaited: "puback" | "pubrec" | "pubcomp" | null = null;

  constructor(endpoint: Endpoint, events: TransportEvents, login: MqttSettings) {
    this.#events = events;
    const parser = newParser();
    parser.on("packet", (packet) => this.#onPacket(packet));
    parser.on("error", () => events.onLost(NOT_MQTT));
    this.#socket = openStream(endpoint, events, () => void this.#socket.write(connectPacket(login)));
    this.#socket.on("data", (bytes: Buffer) => {
      events.onBytes(bytes.length);
      if (!this.#isAccepted && isTlsAlert(bytes)) return events.onLost(PLAIN_TO_TLS);
      if (parser.parse(bytes) > MAX_PACKET_BYTES) events.onLost(TOO_LARGE);
    });
  }

  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? AWAITING_CONNACK;
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const { body, message } = call.request;
    const { topic, qos, retain } = message!.mqtt!;
    this.#id = (this.#id % MAX_PACKET_ID) + 1;
    this.#awaited = qos === 0 ? null : qos === 1 ? "puback" : "pubrec";
    const bytes = generate({
      cmd: "publish",
      topic,
      payload: typeof body === "string" ? body : "",
      qos,
      retain,
      dup: false,
      messageId: this.#id,
    });
    if (body === null || typeof body === "string") {
      call.bytesSent += bytes.length;
      return void this.#socket.write(bytes, done);
    }
    const pieces = [withPayloadSize(bytes, sizeOf(body)), ...piecesOf(body)];
    call.bytesSent += sizeOf(pieces);
    writePieces(this.#socket, pieces, done);
  }

  /** Sends DISCONNECT if the session is established, so that the broker does not treat the client as lost. */
  end(): void {
    if (this.#isAccepted) this.#socket.end(generate({ cmd: "disconnect" }));
    else this.#socket.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #onPacket(packet: Packet): void {
    if (packet.cmd === "connack") {
      // A second CONNACK is an error, because handling it would send the message twice.
      if (this.#isAccepted) return this.#events.onLost(SECOND_CONNACK);
      const code = packet.returnCode ?? -1;
      if (code !== 0)
        return this.#events.onLost(errorDetail("refused", `CONNACK ${code}: ${REFUSALS[code] ?? "refused"}`));
      this.#isAccepted = true;
      this.#events.onOpen();
    } else if (packet.messageId === this.#id && this.#events.inFlight !== null) this.#onAcknowledgement(packet);
  }

  #onAcknowledgement({ cmd }: Packet): void {
    if (cmd !== "puback" && cmd !== "pubrec" && cmd !== "pubcomp") return;
    // A repeated PUBREC is answered again. Any other packet out of turn does not give the guarantee of the message's
    // QoS.
    const isRepeated = cmd === "pubrec" && this.#awaited === "pubcomp";
    if (cmd !== this.#awaited && !isRepeated) {
      return this.#events.onLost(errorDetail("protocol", `malformed response: ${cmd.toUpperCase()} out of turn`));
    }
    this.#awaited = cmd === "pubrec" ? "pubcomp" : null;
    if (cmd === "pubrec") this.#socket.write(generate({ cmd: "pubrel", messageId: this.#id }));
    else this.#events.onReply();
  }
}

/**
 * Changes the remaining length of a packet without a payload, so that the payload can follow it without being copied
 * (MQTT 3.1.1, section 2.2.3).
 */
function withPayloadSize(packet: Buffer, payloadBytes: number): Buffer {
  let at = 1;
  while (packet[at]! >= 128) at++;
  const variableHeader = packet.subarray(at + 1);
  const fixedHeader = [packet[0]!];
  let length = variableHeader.length + payloadBytes;
  for (; length >= 128; length >>>= 7) fixedHeader.push((length & 127) | 128);
  return Buffer.concat([Buffer.of(...fixedHeader, length), variableHeader]);
}

/** Builds the CONNECT packet. Keep-alive is disabled, because a publisher's own messages show that it is alive. */
function connectPacket({ clientId = `loadswarm-${randomUUID()}`, username, password }: MqttSettings): Buffer {
  const name = username === undefined ? {} : { username };
  const secret = password === undefined ? {} : { password: Buffer.from(password) };
  return generate({
    cmd: "connect",
    protocolId: "MQTT",
    protocolVersion: 4,
    clean: true,
    clientId,
    keepalive: 0,
    ...name,
    ...secret,
  });
}
