// Tells the load engine how to run nats steps.

import { type Row, messageRow } from "../row.ts";

export const ROW: Row<"nats"> = messageRow(() => {
  throw new Error("nats has no driver");
});
