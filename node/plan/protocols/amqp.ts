// Defines what is particular to AMQP 0-9-1 in the steps `publish` and `subscribe`, and the connection of a scenario.

import { LOGIN, MESSAGE_HEADERS, halfLogin, optionalText } from "../schema/broker.ts";
import { flag, integer, oneOf, optional, struct } from "../syntax/schema-kit.ts";
import type { MessageSettings } from "../types.ts";
import { VARIABLE, brokerDefinition } from "./broker.ts";

/** Names and routing keys are short strings (AMQP 0-9-1, section 4.2.5.3). */
const MAX_NAME_BYTES = 255;

const CONNECTION = struct(
  "The AMQP connection of each VU. Without a login, it uses `guest`.",
  {
    ...LOGIN,
    vhost: optionalText("The virtual host, as a template. Default: `/`.", MAX_NAME_BYTES),
    mechanism: optional(
      oneOf(["PLAIN", "EXTERNAL"], "With `EXTERNAL`, the client certificate is the login. Default: `PLAIN`."),
    ),
  },
  (input) =>
    input["mechanism"] === "EXTERNAL" && "username" in input
      ? ["has a username, which the mechanism EXTERNAL does not send"]
      : halfLogin(input),
);

const SHARED_KEYS = {
  exchange: optionalText(
    "The AMQP exchange, as a template. The step then names a routing key or a binding key instead of a queue.",
    MAX_NAME_BYTES,
  ),
  declare: optional(flag("If true, the AMQP queue is declared as a durable one before it is used. Default: `false`.")),
};

/** Matches a binding key against a routing key. Assumes a topic exchange, and that each variable expands to one word. */
function matches(filter: string, key: string, subscribe: MessageSettings, publish: MessageSettings): boolean {
  const exchange = subscribe.values!["exchange"];
  if (exchange !== publish.values!["exchange"] || exchange?.includes("{{") === true) return false;
  if (subscribe.values!["vhost"] !== publish.values!["vhost"]) return false;
  if (exchange === undefined) return filter === key;
  const words = key.split(".");
  // `reached[n]` is true if the filter's words so far match the first n words of the key.
  let reached = [true, ...words.map(() => false)];
  for (const wanted of filter.split(".")) {
    const [before, first] = [reached, reached.indexOf(true)];
    const fits = (n: number): boolean => before[n - 1] === true && (wanted === "*" || wanted === words[n - 1]);
    reached = before.map((_, n) => (wanted === "#" ? first >= 0 && n >= first : fits(n)));
  }
  return reached.at(-1)!;
}

export const AMQP = brokerDefinition({
  protocol: "amqp",
  scenarioSchema: CONNECTION,
  publishKeys: {
    ...SHARED_KEYS,
    persistent: optional(flag("If true, a durable AMQP queue writes the message to disk. Default: `false`.")),
    mandatory: optional(
      flag("If true, an AMQP message that reaches no queue fails. Default: `true`, unless `ack` is `none`."),
    ),
    contentType: optionalText("The content type of an AMQP message, as a template.", MAX_NAME_BYTES),
    headers: MESSAGE_HEADERS,
  },
  subscribeKeys: {
    ...SHARED_KEYS,
    prefetch: optional(
      integer("The AMQP messages that a subscriber may hold unacknowledged. Default: `250`.", 1, 65_535),
    ),
  },
  acks: [
    ["confirm", true],
    ["none", false],
  ],
  flawOf: (name) =>
    Buffer.byteLength(name.replaceAll(VARIABLE, "")) > MAX_NAME_BYTES
      ? `must have at most ${MAX_NAME_BYTES} bytes`
      : null,
  matches,
  groupOf: ({ exchange, topic }) => (exchange === undefined ? topic! : null),
  finish(step, written, refuse) {
    if (written["mandatory"] === true && written["ack"] === "none")
      refuse("mandatory", "needs ack: confirm, because otherwise the step has ended before the message is returned");
    if (written["declare"] === true && "exchange" in written)
      refuse("declare", "declares a queue, but a step with an exchange names none");
    return step;
  },
});
