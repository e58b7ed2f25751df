// Tells the load engine how to run sse steps.

import { type Row, messageRow } from "../row.ts";

export const ROW: Row<"sse"> = messageRow(() => {
  throw new Error("sse has no driver");
});
