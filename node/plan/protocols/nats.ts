// Defines what is particular to NATS in the steps `publish` and `subscribe`, and the NATS connection of a scenario.

import { LOGIN, MESSAGE_HEADERS, halfLogin, optionalText } from "../schema/broker.ts";
import { atMostOne, struct } from "../syntax/schema-kit.ts";
import { brokerDefinition } from "./broker.ts";

/** A credentials file holds a JWT, which grows with the permissions that it lists. */
const MAX_CREDENTIALS_CHARS = 20_000;

const CONNECTION = struct(
  "The NATS connection of each VU.",
  {
    ...LOGIN,
    token: optionalText("The authentication token, as a template.", MAX_CREDENTIALS_CHARS),
    nKey: optionalText("The seed of the user's NKey, as a template."),
    credentials: optionalText(
      "The text of a `.creds` file, usually as `{{ secret.NAME }}`. It has the user's JWT and seed.",
      MAX_CREDENTIALS_CHARS,
    ),
  },
  (input) => [...halfLogin(input), ...atMostOne(["username", "token", "nKey", "credentials"])(input)],
);

function flawOf(subject: string, subscribes: boolean): string | null {
  const tokens = subject.split(".");
  if (/\s/.test(subject) || tokens.includes("")) return "must be words that are joined by dots, without spaces";
  if (subscribes) return tokens.slice(0, -1).includes(">") ? "must use > only as its last word" : null;
  return tokens.includes("*") || tokens.includes(">") ? "must be one subject, without the wildcards * and >" : null;
}

/** Matches a filter against a subject. Assumes that each variable expands to one token, which is nearly always true. */
function matches(filter: string, subject: string): boolean {
  const [wanted, tokens] = [filter.split("."), subject.split(".")];
  const fits = wanted.at(-1) === ">" ? tokens.length >= wanted.length : tokens.length === wanted.length;
  return fits && wanted.every((token, i) => token === "*" || token === ">" || token === tokens[i]);
}

export const NATS = brokerDefinition({
  protocol: "nats",
  scenarioSchema: CONNECTION,
  publishKeys: { headers: MESSAGE_HEADERS },
  subscribeKeys: { queue: optionalText("The NATS queue group, whose members divide the messages among them.") },
  acks: [
    ["none", false],
    ["flush", true],
    ["reply", true],
    ["jetstream", true],
  ],
  replyAcks: ["reply", "jetstream"],
  flawOf,
  matches,
  // NATS delivers a message to one matching subscriber of a queue group, even if the members' subjects differ.
  groupOf: ({ queue }) => queue ?? null,
});
