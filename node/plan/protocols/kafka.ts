// Defines what is particular to Kafka in the steps `publish` and `subscribe`, and the Kafka client of a scenario.

import { LOGIN, MESSAGE_HEADERS, halfLogin, optionalText } from "../schema/broker.ts";
import { atMostOne, integer, oneOf, optional, struct } from "../syntax/schema-kit.ts";
import { VARIABLE, brokerDefinition } from "./broker.ts";

/** An OAuth token is usually a JWT, which grows with its claims. */
const MAX_TOKEN_CHARS = 20_000;

const CLIENT = struct(
  "The Kafka client of each VU.",
  {
    ...LOGIN,
    mechanism: optional(
      oneOf(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"], "The SASL mechanism of the login. Default: `PLAIN`."),
    ),
    token: optionalText("The token for the SASL mechanism OAUTHBEARER, as a template.", MAX_TOKEN_CHARS),
    clientId: optionalText("The client id, by which brokers apply quotas, as a template. Default: `loadswarm`."),
  },
  (input) => [
    ...halfLogin(input),
    ...atMostOne(["username", "token"])(input),
    ...("mechanism" in input && !("username" in input) ? ["has a mechanism but no username"] : []),
  ],
);

export const KAFKA = brokerDefinition({
  protocol: "kafka",
  scenarioSchema: CLIENT,
  publishKeys: {
    key: optionalText("The key of a Kafka record, as a template. It selects the partition as in the Java client."),
    partition: optional(
      integer("The Kafka partition. Default: that of the key, or else each in turn.", 0, 2 ** 31 - 1),
    ),
    headers: MESSAGE_HEADERS,
  },
  subscribeKeys: {},
  acks: [
    ["all", true],
    ["1", true],
    ["0", false],
  ],
  flawOf: (topic) =>
    /^[\w.-]{1,249}$/.test(topic.replaceAll(VARIABLE, "x"))
      ? null
      : "must have at most 249 letters, digits, dots, hyphens and underscores",
  groupOf: () => null,
});
