// Turns the return codes of MQTT 3.1.1 and the reason codes of MQTT 5 into error messages.

import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";

/** The index of an entry is its CONNACK return code (MQTT 3.1.1, section 3.2.2.3). */
const RETURN_CODES = [
  "accepted",
  "unacceptable protocol version",
  "client id rejected",
  "server unavailable",
  "bad user name or password",
  "not authorized",
];

/** Reason codes of 0x80 and above are failures (MQTT 5, section 2.4). In 3.1.1, 0x80 marks a failed SUBACK. */
export const FIRST_FAILURE = 0x80;

const FAILURES = [
  "unspecified error",
  "malformed packet",
  "protocol error",
  "implementation specific error",
  "unsupported protocol version",
  "client identifier not valid",
  "bad user name or password",
  "not authorized",
  "server unavailable",
  "server busy",
  "banned",
  "server shutting down",
  "bad authentication method",
  "keep alive timeout",
  "session taken over",
  "topic filter invalid",
  "topic name invalid",
  "packet identifier in use",
  "packet identifier not found",
  "receive maximum exceeded",
  "topic alias invalid",
  "packet too large",
  "message rate too high",
  "quota exceeded",
  "administrative action",
  "payload format invalid",
  "retain not supported",
  "QoS not supported",
  "use another server",
  "server moved",
  "shared subscriptions not supported",
  "connection rate exceeded",
  "maximum connect time",
  "subscription identifiers not supported",
  "wildcard subscriptions not supported",
];

export function refusalOf(packet: string, code: number): ErrorDetail {
  const text =
    code >= FIRST_FAILURE ? FAILURES[code - FIRST_FAILURE] : packet === "connack" ? RETURN_CODES[code] : "closed";
  return errorDetail("refused", `${packet.toUpperCase()} ${code}: ${text ?? "refused"}`);
}
