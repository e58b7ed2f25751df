// Opens an amqplib connection over our own socket, and translates the library's errors. amqplib's `connect` always
// opens a socket itself, so this module uses two internal classes of the pinned version instead.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Channel, ChannelModel } from "amqplib";
import { CLOSED, type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import { refusal } from "../broker/message.ts";

interface RawConnection {
  readonly channels: readonly ({ readonly buffer: Duplex } | null)[];
  open(fields: object, done: (error: Error | null) => void): void;
}

const require = createRequire(createRequire(import.meta.url).resolve("amqplib"));
const { Connection } = require("./lib/connection.js") as { Connection: new (socket: Socket) => RawConnection };
const models = require("./lib/channel_model.js") as { ChannelModel: new (connection: RawConnection) => ChannelModel };

/** The frame size that RabbitMQ proposes. A larger message is split into several frames. */
const MAX_FRAME_BYTES = 131_072;

/** Without these capabilities, RabbitMQ gives no reason for a refused login and does not report a deleted queue. */
const CLIENT_PROPERTIES = {
  product: "loadswarm",
  capabilities: {
    publisher_confirms: true,
    "basic.nack": true,
    consumer_cancel_notify: true,
    authentication_failure_close: true,
  },
};

const NO_VHOST = errorDetail("refused", "NOT_ALLOWED: the virtual host does not exist, is full, or is not the user's");
const NO_HEARTBEAT = errorDetail("timeout", "timed out waiting for the broker's heartbeat");
const NOT_AMQP = errorDetail("protocol", "the target does not speak AMQP 0-9-1");

/** `onLost` is called with the reason if the connection closes after the login. */
export function logIn(
  socket: Socket,
  { username = "guest", password = "guest", vhost = "/", mechanism = "PLAIN" }: Readonly<Record<string, string>>,
  onLost: (error: unknown) => void,
): Promise<ChannelModel> {
  const connection = new Connection(socket);
  const fields = {
    clientProperties: CLIENT_PROPERTIES,
    mechanism,
    response: Buffer.from(mechanism === "PLAIN" ? `\0${username}\0${password}` : ""),
    locale: "en_US",
    channelMax: 0,
    frameMax: MAX_FRAME_BYTES,
    virtualHost: vhost,
    capabilities: "",
    insist: 0,
  };
  return new Promise((resolve, reject) => {
    connection.open(fields, (error) => {
      if (error !== null) return reject(error);
      resolve(new models.ChannelModel(connection).on("error", onLost).on("close", onLost));
      // amqplib stops its heartbeat timers on "end", but a destroyed socket does not emit that event.
      socket.once("close", () => socket.emit("end"));
    });
  });
}

/** Returns true while the library holds frames of the channel that it has not written to the socket. */
export function hasQueuedFrames(channel: Channel): boolean {
  const { connection, ch } = channel as unknown as { connection: RawConnection; ch: number };
  const buffer = connection.channels[ch]?.buffer;
  return buffer !== undefined && buffer.readableLength + buffer.writableLength > 0;
}

export function amqpErrorOf(error: unknown): ErrorDetail {
  if (!(error instanceof Error)) return CLOSED;
  const { message } = error;
  const [, code, text] = /\d+ \(([A-Z-]+)\) with message "(?:[A-Z_]+ - )?(.*)"/s.exec(message) ?? [];
  if (code !== undefined) {
    const { kind, reason } = refusal(code.replaceAll("-", "_"), text!);
    return errorDetail(code === "CONNECTION-FORCED" ? "reset" : kind, reason);
  }
  if (message.startsWith("Expected ConnectionOpenOk")) return NO_VHOST;
  if (message.startsWith("SASL mechanism")) return errorDetail("refused", message);
  if (message === "Heartbeat timeout") return NO_HEARTBEAT;
  if (/^(?:Unexpected close|Socket closed|Channel ended)/.test(message)) return CLOSED;
  return /^(?:Invalid frame|Frame size|Unknown frame|Expected Connection)/.test(message) ? NOT_AMQP : errorOf(error);
}
