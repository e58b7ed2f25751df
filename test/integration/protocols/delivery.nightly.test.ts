// Compares the delivery ledger with what a second client or the broker itself has counted, where brokers reorder, share,
// copy, keep or refuse messages. Each broker starts once.

import { describe } from "node:test";
import amqp from "./delivery/amqp.ts";
import kafka from "./delivery/kafka.ts";
import mqtt from "./delivery/mqtt.ts";
import nats from "./delivery/nats.ts";

// Each broker and each run has a listener that ends it when this process exits.
process.setMaxListeners(50);

describe("the delivery ledger", { concurrency: true }, () => {
  for (const define of [kafka, amqp, mqtt, nats]) define();
});
