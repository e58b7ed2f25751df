// Tells the load engine how to run `send` steps.

import { createRequire } from "node:module";
import { type Row, messageRow } from "../row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"socket"> = {
  ...messageRow(({ guard, counts }) => {
    const { MessageDriver } = require("./driver.ts") as typeof import("./driver.ts");
    return new MessageDriver(guard, counts);
  }),
  // The local server used for warm-up reads messages, but does not reply to them.
  warmUp: (step, { origin }) => ({
    ...step,
    url: origin.replace("http:", "tcp:"),
    message: { ...step.message, awaitsReply: false },
  }),
};
