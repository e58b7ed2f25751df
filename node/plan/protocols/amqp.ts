// Defines what is particular to AMQP in the steps `publish` and `subscribe`.

import { struct } from "../syntax/schema-kit.ts";
import { brokerDefinition } from "./broker.ts";

export const AMQP = brokerDefinition({
  protocol: "amqp",
  schemes: new Map([
    ["amqp:", 5672],
    ["amqps:", 5671],
  ]),
  scenarioSchema: struct("The connection of each VU.", {}),
  publishKeys: {},
  subscribeKeys: {},
  acks: [["none", false]],
  flawOf: () => "must be for a protocol that this version has",
  isShared: () => false,
});
