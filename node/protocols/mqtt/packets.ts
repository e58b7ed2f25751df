// Builds the MQTT packets that need more than one library call, and validates their contents.

import { generate, writeToStream } from "mqtt-packet";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import type { MessageSettings, MqttSettings } from "../../plan/types.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import { sizeOf } from "../contract/request-body.ts";

/** The settings under a scenario's `mqtt` key that cannot contain templates. */
export interface ConnectionSettings {
  readonly version?: "3.1.1" | 5;
  readonly keepAliveSeconds?: number;
  readonly cleanSession?: boolean;
  readonly path?: string;
  readonly will?: { readonly qos?: 0 | 1 | 2; readonly retain?: boolean };
}

/** Most MQTT client libraries use this default. Some brokers refuse a client without a keep-alive. */
export const KEEP_ALIVE_SECONDS = 60;
/** The session expiry for `cleanSession: false`. Without one, an MQTT 5 session ends with its connection. */
const SESSION_EXPIRY_SECONDS = 3600;
/** MQTT limits strings such as topics and client ids to this size (MQTT 3.1.1, section 1.5.3). */
const MAX_STRING_BYTES = 65_535;
/** A packet has less than 256 MiB after its fixed header, including the topic and the packet id. */
const MAX_PAYLOAD_BYTES = 2 ** 28 - MAX_STRING_BYTES - 5;

// By default mqtt-packet precomputes all 16-bit numbers before its first packet, which costs each thread 74 ms and 21
// MB.
writeToStream.cacheNumbers = false;

/** Returns an error if the topic or the credentials are not valid in MQTT after their variables have been filled in. */
export function unsendable({ message, body }: PreparedRequest): ErrorDetail | null {
  const { topic } = message!.mqtt!;
  if (typeof body === "object" && sizeOf(body) > MAX_PAYLOAD_BYTES)
    return errorDetail("other", "not sent: the payload is too large for an MQTT packet");
  if (Object.values(message!.mqtt!).some(isTooLong))
    return errorDetail("other", "not sent: the MQTT topic, client id or login is longer than 65,535 bytes");
  if (topic === "" || message!.values?.["will.topic"] === "")
    return errorDetail("other", "not sent: the MQTT topic is empty");
  return message!.subscription === undefined && /[+#\0]/.test(topic)
    ? errorDetail("other", "not sent: the MQTT topic has a wildcard or a null character")
    : null;
}

function isTooLong(value: MqttSettings[keyof MqttSettings]): boolean {
  return (
    typeof value === "string" && 3 * value.length > MAX_STRING_BYTES && Buffer.byteLength(value) > MAX_STRING_BYTES
  );
}

export function connectPacket({ mqtt, settings = {}, values = {} }: MessageSettings, generatedId: string): Buffer {
  const { clientId = generatedId, username, password } = mqtt!;
  const { version, keepAliveSeconds = KEEP_ALIVE_SECONDS, cleanSession = true, will } = settings as ConnectionSettings;
  const topic = values["will.topic"]!;
  return generate({
    cmd: "connect",
    protocolId: "MQTT",
    protocolVersion: version === 5 ? 5 : 4,
    // The library rejects an empty client id unless `clean` is set. Set `clean` then, and leave the check to the
    // broker.
    clean: cleanSession || clientId === "",
    clientId,
    keepalive: keepAliveSeconds,
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password: Buffer.from(password) }),
    ...(will && {
      will: { topic, payload: Buffer.from(values["will.message"]!), qos: will.qos ?? 0, retain: will.retain ?? false },
    }),
    ...(version === 5 && !cleanSession && { properties: { sessionExpiryInterval: SESSION_EXPIRY_SECONDS } }),
  });
}

/**
 * Takes a packet that was built without a payload, and adds `payloadBytes` to its Remaining Length field. The payload
 * can then be written after the packet without being copied (MQTT 3.1.1, section 2.2.3).
 */
export function withPayloadSize(packet: Buffer, payloadBytes: number): Buffer {
  let at = 1;
  while (packet[at]! >= 128) at++;
  const variableHeader = packet.subarray(at + 1);
  const fixedHeader = [packet[0]!];
  let length = variableHeader.length + payloadBytes;
  for (; length >= 128; length >>>= 7) fixedHeader.push((length & 127) | 128);
  return Buffer.concat([Buffer.of(...fixedHeader, length), variableHeader]);
}
