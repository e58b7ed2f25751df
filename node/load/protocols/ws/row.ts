// Tells the load engine how to run ws steps.

import { type Row, messageRow } from "../row.ts";

export const ROW: Row<"ws"> = messageRow(() => {
  throw new Error("ws has no driver");
});
