// Defines what is particular to NATS in the steps `publish` and `subscribe`.

import { struct } from "../syntax/schema-kit.ts";
import { brokerDefinition } from "./broker.ts";

export const NATS = brokerDefinition({
  protocol: "nats",
  schemes: new Map([
    ["nats:", 4222],
    ["nats+tls:", 4222],
  ]),
  scenarioSchema: struct("The connection of each VU.", {}),
  publishKeys: {},
  subscribeKeys: {},
  acks: [["none", false]],
  flawOf: () => "must be for a protocol that this version has",
  isShared: () => false,
});
