// Defines the `redis` step, which sends one command and waits for its reply, and the Redis connection of a scenario.

import { usageError } from "../../common/errors.ts";
import { LOGIN } from "../schema/broker.ts";
import { captures } from "../schema/capture.ts";
import { REPLY_CHECKS } from "../schema/expect.ts";
import { BODY_FILE, SIZE, textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, nameOfStep, readTemplatesWithin } from "../schema/step.ts";
import { type Read, bad, shown } from "../syntax/read-result.ts";
import { atMostOne, integer, leaf, optional, readScalar, struct } from "../syntax/schema-kit.ts";
import type { Schemes } from "../syntax/url.ts";
import type { MessageStep } from "../types.ts";
import { capturesOf, checksOf } from "./checks.ts";
import { checkedTargetOf, toKey } from "./destination.ts";
import { payloadOf } from "./payload.ts";
import { type ProtocolDefinition, type UrlRequest, type Written, templatesAt } from "./protocol.ts";

const SCHEMES: Schemes = new Map([
  ["redis:", 6379],
  ["rediss:", 6379],
]);
const MAX_WORDS = 1_000;
const VALUE_KEYS = ["value", "bodyFile", "size"];

/** Commands that are refused, because after them the server no longer sends exactly one RESP2 reply per command. */
const UNPAIRED = /^(?:[PS]?(?:UN)?SUBSCRIBE|MONITOR|P?SYNC|REPLCONF|HELLO 3|CLIENT REPLY)(?: |$)/i;

/** A command that is one string is split at its spaces, except for those within a variable. */
function wordsOf(command: unknown): string[] {
  return Array.isArray(command) ? command.map(String) : (String(command).match(/(?:\{\{.*?\}\}|\S)+/gs) ?? []);
}

function readCommand(input: unknown): Read<unknown> {
  const isValid = Array.isArray(input) ? input.every((word) => readScalar(word).ok) : typeof input === "string";
  if (!isValid) {
    const hint = 'Put a word in quotes if it begins with {, as in "{{ vu }}"';
    return bad(`must be a command such as "GET key" or a list of its words, but is ${shown(input)}. ${hint}`);
  }
  const words = wordsOf(input);
  if (!/^[\w.-]{1,100}$/.test(words[0] ?? ""))
    return bad(`must begin with the name of a command, without a variable, but is ${shown(input)}`);
  if (words.length > MAX_WORDS) return bad(`must have at most ${MAX_WORDS} words, but has ${words.length}`);
  if (typeof input === "string" && words.some((word) => /^["']/.test(word)))
    return bad("would send its quotes as part of the words; write the command as a list: [SET, key, two words]");
  if (UNPAIRED.test(words.slice(0, 2).join(" ")))
    return bad(`must be a command that has exactly one reply in RESP2, but is ${shown(input)}`);
  return readTemplatesWithin(words);
}

const COMMAND = struct(
  "A Redis command, sent over the VU's connection. The step waits for the reply.",
  {
    redis: leaf(
      readCommand,
      { type: ["string", "array"], items: { type: ["string", "number", "boolean"] } },
      "The command, as words that are separated by spaces or as a list. Each argument is a template.",
    ),
    value: optional(textOrBytes("A last argument, as a template.")),
    bodyFile: optional(BODY_FILE),
    size: SIZE,
    to: optional(toKey(SCHEMES)),
    name: optional(nameOfStep("the command and its first argument")),
    expect: optional(
      struct(
        "Checks on the reply. A string is the body as it is, and any other reply is written as JSON.",
        REPLY_CHECKS,
      ),
    ),
    capture: optional(captures(["json", "regex"])),
    ...COMMON_KEYS,
  },
  atMostOne(VALUE_KEYS),
);

const CONNECTION = struct(
  "The Redis connection of each VU.",
  { ...LOGIN, database: optional(integer("The number of the database. Default: `0`.", 0, 2 ** 31 - 1)) },
  (input) => ("username" in input && !("password" in input) ? ["has a username but no password"] : []),
);

/** Builds a scenario from a Redis URL. The path names a channel or key. The query sets `command` and other settings. */
function scenarioOfUrl({ url, topic, username, password, ack, payload, subscribes }: UrlRequest): Written {
  if (subscribes) throw usageError("--subscribers does not apply to Redis", "Leave it out.");
  if (ack !== undefined)
    throw usageError("--ack does not apply to Redis", "Leave it out; a command waits for its reply.");
  // Reject a numeric path, because other Redis clients read it as the database number.
  if (/^\d*$/.test(topic))
    throw usageError(
      "the URL names no channel or key",
      `Add it as the path, and a database in the query: ${url.protocol}//${url.host}/devices?database=0`,
    );
  const { command = "PUBLISH", database, ...others } = Object.fromEntries(url.searchParams);
  const settings = {
    username,
    password,
    database: /^\d+$/.test(database ?? "") ? Number(database) : database,
    ...others,
  };
  const { message, ...bytes } = payload;
  return { redis: settings, flow: [{ redis: [command, topic], value: message, ...bytes }] };
}

export const REDIS: ProtocolDefinition<MessageStep<"redis">> = {
  keys: ["redis"],
  destination: "to",
  scenarioKeys: ["connections", "redis"],
  scenarioSchema: CONNECTION,
  metrics: ["messages"],
  noun: "messages",
  hasStatus: false,
  schema: COMMAND,
  defaultName(step) {
    const [name = "", first = ""] = wordsOf(step["redis"]);
    // The name omits the argument of AUTH, which may be a password, and the argument of EVAL, which is a script.
    return [/^(?:AUTH|EVAL(?:_RO)?)$/i.test(name) ? name.toUpperCase() : `${name.toUpperCase()} ${first}`.trim()];
  },
  templates: (step) => templatesAt(step, ["redis", "value"]),
  normalise(step, common, path, context) {
    const [name, ...words] = wordsOf(step["redis"]);
    const { database = 0, ...login } = (context.scenario["redis"] ?? {}) as Written;
    const { value, size } = step;
    const argumentKeys = words.map((_, i) => `argument ${i + 1}`);
    return {
      ...common,
      protocol: "redis",
      method: name!.toUpperCase(),
      url: checkedTargetOf(step, SCHEMES, path, context),
      headers: {},
      body: typeof value === "string" ? value : null,
      ...payloadOf(step, "value"),
      checks: checksOf(common.name, step["expect"] ?? {}),
      captures: capturesOf(step["capture"]),
      message: {
        awaitsReply: true,
        settings: {
          command: { name: name!.toLowerCase(), argumentKeys, hasValue: VALUE_KEYS.some((key) => key in step) },
          database,
        },
        values: {
          ...(login as Record<string, string>),
          ...Object.fromEntries(words.map((word, i) => [argumentKeys[i], word])),
        },
        ...(typeof size === "number" ? { sizeBytes: size } : {}),
      },
    };
  },
  scenarioOfUrl,
};
