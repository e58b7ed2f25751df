// Defines what is particular to KAFKA in the steps `publish` and `subscribe`.

import { struct } from "../syntax/schema-kit.ts";
import { brokerDefinition } from "./broker.ts";

export const KAFKA = brokerDefinition({
  protocol: "kafka",
  schemes: new Map([
    ["kafka:", 9092],
    ["kafka+tls:", 9093],
  ]),
  scenarioSchema: struct("The connection of each VU.", {}),
  publishKeys: {},
  subscribeKeys: {},
  acks: [["none", false]],
  flawOf: () => "must be for a protocol that this version has",
  isShared: () => false,
});
