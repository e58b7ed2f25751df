// Tells the load engine how to run `send` steps, and the steps of brokers, which use the same driver.

import { createRequire } from "node:module";
import type { MessageSettings } from "../../plan/types.ts";
import type { CompileContext, CompiledSettings, DriverHost, Row } from "../row.ts";
import type { Transports } from "./channel.ts";

const require = createRequire(import.meta.url);

/** Compiles a step so that each request gets the step's `message`, with the variables in its `values` filled in. */
export function compileMessage(
  step: { readonly message: MessageSettings },
  { scenario }: CompileContext,
): CompiledSettings {
  const message = "curve" in scenario.executor ? step.message : { ...step.message, waitsForBackoff: true };
  if (message.values === undefined) return { settingsOf: () => ({ message }) };
  return { templates: message.values, settingsOf: (values) => ({ message: { ...message, values } }) };
}

/** Builds the table entry for a protocol whose step URLs have no path, and whose settings are all in `message`. */
export function messageRow(loadTransports?: () => Transports) {
  const loadDriver = ({ guard, counts }: DriverHost) => {
    const { MessageDriver } = require("./driver.ts") as typeof import("./driver.ts");
    return new MessageDriver(guard, counts, loadTransports?.());
  };
  return { hasHttpUrl: false, usesCookies: false, compile: compileMessage, loadDriver, toStub: null };
}

export const ROW: Row<"socket"> = {
  ...messageRow(),
  // The local server used for precompilation reads messages, but does not reply to them.
  toStub: (step, { origin }) => ({
    ...step,
    url: origin.replace("http:", "tcp:"),
    message: { ...step.message, awaitsReply: false },
  }),
};
