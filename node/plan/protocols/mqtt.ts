// Defines the `publish` step, which sends a message to an MQTT broker and is counted like a request, and the MQTT login
// of a scenario.

import { CHECKS } from "../schema/expect.ts";
import { BODY_FILE, textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, nameOfStep, template } from "../schema/step.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { atMostOne, leaf, optional, present, readText, struct } from "../syntax/schema-kit.ts";
import { parseTemplate } from "../syntax/template.ts";
import type { Schemes } from "../syntax/url.ts";
import type { MqttSettings, MqttStep } from "../types.ts";
import { checksOf } from "./checks.ts";
import { checkedTargetOf, toKey } from "./destination.ts";
import { payloadOf } from "./payload.ts";
import { type ProtocolDefinition, templatesAt } from "./protocol.ts";

const SCHEMES: Schemes = new Map([
  ["mqtt:", 1883],
  ["mqtts:", 8883],
]);
const MAX_TEXT = 1_000;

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

const PUBLISH = struct(
  "A message published to an MQTT 3.1.1 broker over a persistent connection.",
  {
    publish: leaf(readTopic, { type: "string", minLength: 1 }, "The topic, as a template. Wildcards are not allowed."),
    message: optional(textOrBytes("The payload, as a template.")),
    bodyFile: optional(BODY_FILE),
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
    to: optional(toKey(SCHEMES)),
    name: optional(nameOfStep("`PUBLISH` and the topic")),
    expect: optional(
      struct("Checks on the step. Only `maxDuration` is available.", { maxDuration: CHECKS.maxDuration }),
    ),
    ...COMMON_KEYS,
  },
  atMostOne(["message", "bodyFile"]),
);

function readClientId(input: unknown): Read<unknown> {
  const text = readText(MAX_TEXT)(input);
  const read = text.ok ? parseTemplate(text.value) : text;
  if (!read.ok || read.value.some((part) => typeof part !== "string")) return read;
  return bad(
    `must contain a variable such as {{ vu }}, because a broker disconnects a client when another one uses the same id, but is ${shown(input)}`,
  );
}

export const MQTT_LOGIN = struct(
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
        "The password, as a template. It requires `username`. Use `{{ secret.NAME }}` to keep it out of the plan.",
        MAX_TEXT,
      ),
    ),
  },
  (input) => (present(input, ["username", "password"]).join() === "password" ? ["has a password but no username"] : []),
);

type Login = Pick<MqttSettings, "clientId" | "username" | "password">;

interface PublishOptions {
  readonly publish: string;
  readonly message?: unknown;
  readonly qos?: 0 | 1 | 2;
  readonly retain?: boolean;
}

export const MQTT: ProtocolDefinition<MqttStep> = {
  keys: ["publish"],
  schemes: SCHEMES,
  destination: "to",
  scenarioKeys: ["connections", "mqtt"],
  metrics: ["messages"],
  noun: "messages",
  hasStatus: false,
  schema: PUBLISH,
  defaultName: (step) => [`PUBLISH ${step["publish"] as string}`],
  templates: (step) => templatesAt(step, ["publish", "message"]),
  normalise(step, common, path, context) {
    const { publish: topic, qos = 0, retain = false, message = "" } = step as unknown as PublishOptions;
    const bytes = payloadOf(step, "message");
    return {
      ...common,
      protocol: "mqtt",
      method: "PUBLISH",
      url: checkedTargetOf(step, SCHEMES, path, context),
      headers: {},
      body: bytes.payload === undefined ? (message as string) : null,
      ...bytes,
      checks: checksOf(common.name, step["expect"] ?? {}),
      captures: [],
      message: {
        awaitsReply: qos > 0,
        mqtt: { topic, qos, retain, ...(context.scenario["mqtt"] as Login | undefined) },
      },
    };
  },
};
