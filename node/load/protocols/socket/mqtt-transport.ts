// Messages to topics of an MQTT broker (3.1.1): introduces itself, publishes, and waits for the broker's word if it is to.

import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { generate, type Packet, parser as newParser, writeToStream } from "mqtt-packet";
import type { MqttSettings } from "../../../plan/types.ts";
import type { TargetGuard } from "../../base/guard.ts";
import type { Endpoint } from "../../base/socket.ts";
import type { MessageCall } from "./call.ts";
import type { Line, Wire } from "./channel.ts";
import { openStream } from "./tcp-transport.ts";

/** Octets that may have come of one packet: of all that a broker tells a publisher none is longer than a few. */
const MAX_BYTES = 65_536;
const MAX_ID = 65_535;
/** Of a topic, a client's name and the like (MQTT 3.1.1, section 1.5.3). */
const MAX_STRING_BYTES = 65_535;

// Else it writes down all numbers there are before the first packet: 74 ms and 21 MB in each thread.
writeToStream.cacheNumbers = false;

/** Whether MQTT can carry what the variables have made of the texts. */
export function isSendable({ topic, clientId = "", username = "", password = "" }: MqttSettings): boolean {
  const isShort = [topic, clientId, username, password].every((text) => Buffer.byteLength(text) <= MAX_STRING_BYTES);
  return isShort && topic !== "" && !/[+#\0]/.test(topic);
}

export class MqttTransport implements Wire {
  readonly #socket: Socket;
  readonly #line: Line;
  #id = 0;
  #isAccepted = false;

  constructor(endpoint: Endpoint, guard: TargetGuard, line: Line, login: MqttSettings) {
    this.#line = line;
    const parser = newParser();
    parser.on("packet", (packet) => this.#take(packet));
    parser.on("error", () => line.lost("protocol"));
    this.#socket = openStream(endpoint, guard, line, () => void this.#socket.write(connectOf(login)));
    this.#socket.on("data", (bytes: Buffer) => {
      line.came(bytes.length);
      if (parser.parse(bytes) > MAX_BYTES) line.lost("too_large");
    });
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const { body, message } = call.request;
    const { topic, qos, retain } = message!.mqtt!;
    this.#id = (this.#id % MAX_ID) + 1;
    const octets = generate({
      cmd: "publish",
      topic,
      payload: body ?? "",
      qos,
      retain,
      dup: false,
      messageId: this.#id,
    });
    call.bytesSent += octets.length;
    this.#socket.write(octets, done);
  }

  /** Says goodbye where it may, so that the broker does not take it for lost. */
  end(): void {
    if (this.#isAccepted) this.#socket.end(generate({ cmd: "disconnect" }));
    else this.#socket.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #take(packet: Packet): void {
    const isOurs = packet.messageId === this.#id && this.#line.waiting !== null;
    if (packet.cmd === "connack") {
      // Twice it would have the message sent twice.
      if (this.#isAccepted) return this.#line.lost("protocol");
      if (packet.returnCode !== 0) return this.#line.lost("refused");
      this.#isAccepted = true;
      this.#line.opened();
    } else if (packet.cmd === "pubrec" && isOurs) this.#socket.write(generate({ cmd: "pubrel", messageId: this.#id }));
    else if ((packet.cmd === "puback" || packet.cmd === "pubcomp") && isOurs) this.#line.answered();
  }
}

/** Without a keepalive: who sends all the time is seen to be there. */
function connectOf({ clientId = `loadswarm-${randomUUID()}`, username, password }: MqttSettings): Buffer {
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
