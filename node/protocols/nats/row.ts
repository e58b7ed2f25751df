// Tells the load engine how to run NATS steps.

import { createRequire } from "node:module";
import { type Row, messageRow } from "../row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"nats"> = messageRow(({ guard, counts }) => {
  const { MessageDriver } = require("../socket/driver.ts") as typeof import("../socket/driver.ts");
  const { NATS_TRANSPORTS } = require("./transport.ts") as typeof import("./transport.ts");
  return new MessageDriver(guard, counts, NATS_TRANSPORTS);
});
