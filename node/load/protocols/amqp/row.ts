// Tells the load engine how to run amqp steps.

import { type Row, messageRow } from "../row.ts";

export const ROW: Row<"amqp"> = messageRow(() => {
  throw new Error("amqp has no driver");
});
