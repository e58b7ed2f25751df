// Defines what is particular to MQTT in the steps `publish` and `subscribe`, and the MQTT connection of a scenario.

import { LOGIN, MAX_TEXT_CHARS, optionalText } from "../schema/broker.ts";
import { readTemplate, template } from "../schema/step.ts";
import { type Read, bad, shown } from "../syntax/read-result.ts";
import { flag, leaf, oneOfValues, optional, present, readMatch, struct } from "../syntax/schema-kit.ts";
import { SHARED_FILTER, matchesFilter } from "../syntax/topic-filter.ts";
import { ms, readDuration } from "../syntax/units.ts";
import type { MqttSettings } from "../types.ts";
import { VARIABLE, brokerDefinition } from "./broker.ts";
import type { Written } from "./protocol.ts";

/** The keep-alive is a 16-bit number of seconds (MQTT 3.1.1, section 3.1.2.10). */
const MAX_KEEP_ALIVE_MS = 65_535_000;

function readKeepAlive(input: unknown): Read<unknown> {
  const read = readDuration(input);
  if (!read.ok || (read.value % 1000 === 0 && read.value <= MAX_KEEP_ALIVE_MS)) return read;
  return bad(`must be whole seconds from 0s to 65535s, but is ${shown(input)}`);
}

function readClientId(input: unknown): Read<unknown> {
  const read = readTemplate(MAX_TEXT_CHARS)(input);
  if (!read.ok || read.value.some((part) => typeof part !== "string")) return read;
  return bad(
    `must contain a variable such as {{ vu }}, because a broker disconnects a client when another one uses the same id, but is ${shown(input)}`,
  );
}

function flawOf(topic: string, subscribes: boolean): string | null {
  if (!subscribes) return /[+#\0]/.test(topic) ? "must be one topic, without the wildcards + and #" : null;
  const isValid = !/\0|[^/][+#]|\+[^/]|#./s.test(topic);
  return isValid ? null : "must use + only for a whole level, and # only for the whole last level";
}

const QOS = optional(
  oneOfValues(
    [0, 1, 2],
    "0, 1 or 2",
    "The MQTT quality of service: at most once (0), at least once (1) or exactly once (2). With 1 and 2, `publish` " +
      "waits for the broker's acknowledgement. Default: `0`.",
  ),
);
const RETAIN = optional(flag("If true, the MQTT broker keeps the message for later subscribers. Default: `false`."));

const WILL = struct(
  "The message that the broker publishes if the connection ends without a DISCONNECT.",
  {
    topic: template("The topic, as a template.", MAX_TEXT_CHARS),
    message: template("The payload, as a template.", MAX_TEXT_CHARS),
    qos: QOS,
    retain: RETAIN,
  },
  ({ topic }) =>
    typeof topic === "string" && /^$|[+#\0]/.test(topic.replace(/\{\{.*?\}\}/g, VARIABLE))
      ? ["must have one topic, without the wildcards + and #"]
      : [],
);

const CONNECTION = struct(
  "The MQTT connection of each VU.",
  {
    clientId: optional(
      leaf(
        readClientId,
        { type: "string" },
        "The client id, as a template that must contain a variable, such as `device-{{ vu }}`. Default: a " +
          "generated id.",
      ),
    ),
    username: LOGIN.username,
    password: optionalText(
      "The password, as a template. It requires `username`. Use `{{ secret.NAME }}` to keep it out of the plan.",
    ),
    version: optional(oneOfValues(["3.1.1", 5], "3.1.1 or 5", "The version of MQTT. Default: `3.1.1`.")),
    keepAlive: optional(
      leaf(
        readKeepAlive,
        { type: ["string", "number"] },
        "The keep-alive in whole seconds, or `0s` for none. Default: `60s`.",
      ),
    ),
    cleanSession: optional(
      flag("If false, the broker keeps the client's session between connections. Default: `true`."),
    ),
    will: optional(WILL),
    path: optional(
      leaf(
        readMatch(/^\/[!-z]{0,999}$/, "a path such as /mqtt"),
        { type: "string" },
        "The path of MQTT over WebSocket. Default: `/mqtt`.",
      ),
    ),
  },
  (input) => (present(input, ["username", "password"]).join() === "password" ? ["has a password but no username"] : []),
);

export const MQTT = brokerDefinition({
  protocol: "mqtt",
  scenarioSchema: CONNECTION,
  publishKeys: { qos: QOS, retain: RETAIN },
  subscribeKeys: { qos: QOS },
  acks: [
    ["0", false],
    ["1", true],
    ["2", true],
  ],
  flawOf,
  // Matching assumes that each variable expands to one topic level, which is nearly always true.
  matches: matchesFilter,
  groupPrefix: SHARED_FILTER,
  groupOf: ({ topic }) => (SHARED_FILTER.test(topic!) ? topic! : null),
  finish(step, written, refuse) {
    const { message } = step;
    const settings: Written = message.settings!;
    if ("ack" in written && "qos" in written) refuse("ack", "is another name for qos; give only one of them");
    const qos = Number(written["qos"] ?? settings["ack"]) as MqttSettings["qos"];
    const login = Object.entries(message.values!).filter(([key]) =>
      ["topic", "clientId", "username", "password"].includes(key),
    );
    const mqtt = { qos, retain: written["retain"] === true, ...Object.fromEntries(login) };
    const keepAlive = "keepAlive" in settings ? { keepAliveSeconds: ms(settings["keepAlive"], 0) / 1000 } : {};
    return {
      ...step,
      message: {
        ...message,
        awaitsReply: message.awaitsReply || qos > 0,
        settings: { ...settings, ...keepAlive },
        mqtt,
      },
    };
  },
});
