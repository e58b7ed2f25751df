// Tells the load engine how to run kafka steps.

import { type Row, messageRow } from "../row.ts";

export const ROW: Row<"kafka"> = messageRow(() => {
  throw new Error("kafka has no driver");
});
