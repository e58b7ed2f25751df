// Defines the `send` step, which sends a message over TCP, TLS or UDP and is counted like a request.

import { captures } from "../schema/capture.ts";
import { CHECKS } from "../schema/expect.ts";
import { textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, nameOfStep } from "../schema/step.ts";
import { optional, struct } from "../syntax/schema-kit.ts";
import type { Schemes } from "../syntax/url.ts";
import type { SocketStep } from "../types.ts";
import { capturesOf, checksOf } from "./checks.ts";
import { checkedTargetOf, targetOf, toKey } from "./destination.ts";
import { payloadOf } from "./payload.ts";
import { type ProtocolDefinition, templatesAt } from "./protocol.ts";

const SCHEMES: Schemes = new Map([
  ["tcp:", null],
  ["tls:", null],
  ["udp:", null],
]);

const SEND = struct("A message sent over a persistent TCP or TLS connection, or as a UDP datagram.", {
  send: textOrBytes(
    "The message, as a template. Nothing is appended, so a line must end with `\\n`. Without `expect` or " +
      "`capture`, the step ends when the " +
      "operating system accepts the data, which does not prove that it arrived.",
  ),
  to: optional(toKey(SCHEMES)),
  name: optional(nameOfStep("`SEND` and the target")),
  expect: optional(
    struct(
      "Checks on the reply, which is one line or one datagram. The step then waits for the reply. Set this " +
        "whenever the target " +
        "replies, or the reply is mistaken for that of the next message.",
      {
        json: CHECKS.json,
        body: CHECKS.body,
        bodySize: CHECKS.bodySize,
        maxDuration: CHECKS.maxDuration,
        that: CHECKS.that,
      },
    ),
  ),
  capture: optional(captures(["json", "regex"])),
  ...COMMON_KEYS,
});

export const SOCKET: ProtocolDefinition<SocketStep> = {
  keys: ["send"],
  schemes: SCHEMES,
  destination: "to",
  scenarioKeys: ["connections"],
  metrics: ["messages"],
  noun: "messages",
  hasStatus: false,
  schema: SEND,
  defaultName: (step, context) => [`SEND ${targetOf(step, SCHEMES, context)}`.trim()],
  templates: (step) => templatesAt(step, ["send"]),
  normalise: (step, common, path, context) => ({
    ...common,
    protocol: "socket",
    method: "SEND",
    url: checkedTargetOf(step, SCHEMES, path, context),
    headers: {},
    body: typeof step["send"] === "string" ? step["send"] : null,
    ...payloadOf(step, "send"),
    checks: checksOf(common.name, step["expect"] ?? {}),
    captures: capturesOf(step["capture"]),
    message: { awaitsReply: step["expect"] !== undefined || step["capture"] !== undefined },
  }),
};
