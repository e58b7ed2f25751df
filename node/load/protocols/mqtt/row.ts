// Tells the load engine how to run MQTT steps.

import { createRequire } from "node:module";
import { type Row, messageRow } from "../row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"mqtt"> = {
  ...messageRow(({ guard, counts }) => {
    const { MessageDriver } = require("../socket/driver.ts") as typeof import("../socket/driver.ts");
    const { MQTT_TRANSPORTS } = require("./transport.ts") as typeof import("./transport.ts");
    return new MessageDriver(guard, counts, MQTT_TRANSPORTS);
  }),
  compile: ({ message }) => ({
    templates: message.values!,
    settingsOf: (values) => ({ message: { ...message, values, mqtt: { ...message.mqtt, ...values } } }),
  }),
};
