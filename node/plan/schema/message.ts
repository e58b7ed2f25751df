// Defines the schema of message steps: `send` for TCP, TLS and UDP, and `publish` for MQTT.

import { LIMITS } from "../defaults.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { leaf, optional, present, readText, struct } from "../syntax/schema-kit.ts";
import { parseTemplate } from "../syntax/template.ts";
import { readOrigin } from "../syntax/url.ts";
import { CHECKS, captures } from "./expect.ts";
import { TIMEOUT, nameOfStep, template } from "./request.ts";
import { STEP_TAGS } from "./tags.ts";

const MAX_TEXT = 1_000;

const TO = leaf(
  readOrigin,
  { type: "string", format: "uri" },
  "The target to send to, which must be listed in `target`. Default: the first target with a matching scheme.",
);

export const SEND = struct("A message sent over a persistent TCP or TLS connection, or as a UDP datagram.", {
  send: template(
    "The message, as a template. Nothing is appended, so a line must end with `\\n`. Without `expect` or " +
      "`capture`, the step ends when the " +
      "operating system accepts the data, which does not prove that it arrived.",
    LIMITS.textBytes,
  ),
  to: optional(TO),
  name: optional(nameOfStep("`SEND` and the target")),
  expect: optional(
    struct(
      "Checks on the reply, which is one line or one datagram. The step then waits for the reply. Set this " +
        "whenever the target " +
        "replies, or the reply is mistaken for that of the next message.",
      {
        json: CHECKS.json,
        body: CHECKS.body,
        maxDuration: CHECKS.maxDuration,
      },
    ),
  ),
  capture: optional(captures(["json", "regex"])),
  timeout: optional(TIMEOUT),
  tags: optional(STEP_TAGS),
});

function readTopic(input: unknown): Read<unknown> {
  const text = readText(MAX_TEXT)(input);
  const read = text.ok ? parseTemplate(text.value) : text;
  if (!read.ok) return read;
  const literal = read.value.filter((part) => typeof part === "string").join("");
  if (/[+#\0]/.test(literal)) return bad(`must be one topic, without the wildcards + and #, but is ${shown(input)}`);
  return good(input);
}

function readQos(input: unknown): Read<unknown> {
  return input === 0 || input === 1 || input === 2 ? good(input) : bad(`must be 0, 1 or 2, but is ${shown(input)}`);
}

function readFlag(input: unknown): Read<unknown> {
  return typeof input === "boolean" ? good(input) : bad(`must be true or false, but is ${shown(input)}`);
}

export const PUBLISH = struct("A message published to an MQTT 3.1.1 broker over a persistent connection.", {
  publish: leaf(readTopic, { type: "string", minLength: 1 }, "The topic, as a template. Wildcards are not allowed."),
  message: optional(template("The payload, as a template. Default: an empty payload.", LIMITS.textBytes)),
  qos: optional(
    leaf(
      readQos,
      { enum: [0, 1, 2] },
      "The quality of service. With 0 the step ends when the message is sent. With 1 (at least once) or 2 " +
        "(exactly once) it waits for the broker's acknowledgement. Default: `0`.",
    ),
  ),
  retain: optional(
    leaf(
      readFlag,
      { type: "boolean" },
      "If true, the broker keeps the message for later subscribers. Default: `false`.",
    ),
  ),
  to: optional(TO),
  name: optional(nameOfStep("`PUBLISH` and the topic")),
  expect: optional(struct("Checks on the step. Only `maxDuration` is available.", { maxDuration: CHECKS.maxDuration })),
  timeout: optional(TIMEOUT),
  tags: optional(STEP_TAGS),
});

function readClientId(input: unknown): Read<unknown> {
  const text = readText(MAX_TEXT)(input);
  const read = text.ok ? parseTemplate(text.value) : text;
  if (!read.ok || read.value.some((part) => typeof part !== "string")) return read;
  return bad(
    `must contain a variable such as {{ vu }}, because a broker disconnects a client when another one uses the same id, but is ${shown(input)}`,
  );
}

export const MQTT = struct(
  "The MQTT login of the scenario's VUs. Each VU has its own connection.",
  {
    clientId: optional(
      leaf(
        readClientId,
        { type: "string" },
        "The client id, as a template that must contain a variable, such as `device-{{ vu }}`. Default: a " +
          "generated id.",
      ),
    ),
    username: optional(template("The user name, as a template.", MAX_TEXT)),
    password: optional(
      template(
        "The password, as a template. It requires `username`. Use envsubst to keep it out of the file.",
        MAX_TEXT,
      ),
    ),
  },
  (input) => (present(input, ["username", "password"]).join() === "password" ? ["has a password but no username"] : []),
);
