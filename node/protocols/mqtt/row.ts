// Tells the load engine how to run MQTT steps.

import { createRequire } from "node:module";
import type { Row } from "../row.ts";
import { compileMessage, messageRow } from "../socket/row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"mqtt"> = {
  ...messageRow(() => (require("./transport.ts") as typeof import("./transport.ts")).MQTT_TRANSPORTS),
  compile(step, context) {
    const { values: templates, mqtt } = step.message;
    const { message } = compileMessage(step, context).settingsOf(templates!);
    return {
      templates: templates!,
      settingsOf: (values) => ({ message: { ...message!, values, mqtt: { ...mqtt, ...values } } }),
      preload: step.url.startsWith("mqtt+ws") ? () => void require("./websocket.ts") : undefined,
    };
  },
};
