// Schema of messages over other protocols than HTTP: to a socket, or to a topic of MQTT.

import { LIMITS } from "../defaults.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { leaf, optional, present, readText, struct } from "../syntax/schema-kit.ts";
import { parseTemplate } from "../syntax/template.ts";
import { readOrigin } from "../syntax/url.ts";
import { CHECKS, captures } from "./expect.ts";
import { TIMEOUT, nameOfStep, template } from "./request.ts";

const MAX_TEXT = 1_000;

const TO = leaf(
  readOrigin,
  { type: "string", format: "uri" },
  "which target of the plan; default: the first that fits",
);

export const SEND = struct(
  "a message to a socket: over TCP or TLS on a connection that is kept, over UDP as a datagram",
  {
    send: template(
      "the message, a template; nothing is added to it, and so a line has to end with \\n. Over when the system has taken it: over UDP nobody " +
        "knows whether it arrives, or whether anybody listens",
      LIMITS.textBytes,
    ),
    to: optional(TO),
    name: optional(nameOfStep("SEND and the target")),
    expect: optional(
      struct(
        "what the answer must be, for which it waits then: a line, over UDP a datagram; each entry is a check. Have one wherever the target " +
          "answers, else its answer is taken for that of the next message",
        {
          json: CHECKS.json,
          body: CHECKS.body,
          maxDuration: CHECKS.maxDuration,
        },
      ),
    ),
    capture: optional(captures(["json", "regex"])),
    timeout: optional(TIMEOUT),
  },
);

function readTopic(input: unknown): Read<unknown> {
  const text = readText(MAX_TEXT)(input);
  const read = text.ok ? parseTemplate(text.value) : text;
  if (!read.ok) return read;
  const literal = read.value.filter((part) => typeof part === "string").join("");
  if (/[+#\0]/.test(literal))
    return bad(`must be one topic: + and # stand for many, and only subscribers may say so, is ${shown(input)}`);
  return good(input);
}

function readQos(input: unknown): Read<unknown> {
  return input === 0 || input === 1 || input === 2 ? good(input) : bad(`must be 0, 1 or 2, is ${shown(input)}`);
}

function readFlag(input: unknown): Read<unknown> {
  return typeof input === "boolean" ? good(input) : bad(`must be true or false, is ${shown(input)}`);
}

export const PUBLISH = struct("a message to a topic of an MQTT broker (3.1.1), on a connection that is kept", {
  publish: leaf(readTopic, { type: "string", minLength: 1 }, "the topic, a template"),
  message: optional(template("the message, a template; default: an empty one", LIMITS.textBytes)),
  qos: optional(
    leaf(
      readQos,
      { enum: [0, 1, 2] },
      "0 (default): it is over when sent; 1, 2: when the broker says that it has it, at least or exactly once",
    ),
  ),
  retain: optional(leaf(readFlag, { type: "boolean" }, "the broker keeps it for later subscribers; default false")),
  to: optional(TO),
  name: optional(nameOfStep("PUBLISH and the topic")),
  expect: optional(struct("how it must go; each entry is a check", { maxDuration: CHECKS.maxDuration })),
  timeout: optional(TIMEOUT),
});

function readClientId(input: unknown): Read<unknown> {
  const text = readText(MAX_TEXT)(input);
  const read = text.ok ? parseTemplate(text.value) : text;
  if (!read.ok || read.value.some((part) => typeof part !== "string")) return read;
  return bad(
    `must have a variable in it, such as {{ vu }}: brokers part with a client when another one of its name comes, is ${shown(input)}`,
  );
}

export const MQTT = struct(
  "how the scenario's virtual users present themselves to MQTT brokers, each on a connection of its own",
  {
    clientId: optional(
      leaf(
        readClientId,
        { type: "string" },
        "name of the client, a template such as device-{{ vu }}; default: one that is made up",
      ),
    ),
    username: optional(template("user name, a template", MAX_TEXT)),
    password: optional(template("password, a template; keep it out of the file with envsubst", MAX_TEXT)),
  },
  (input) => (present(input, ["username", "password"]).join() === "password" ? ["has a password for no username"] : []),
);
