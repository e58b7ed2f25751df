// Tells the load engine how to run WebSocket steps.

import { createRequire } from "node:module";
import type { WsSettings } from "../../plan/protocols/ws.ts";
import { requestsIn } from "../../plan/steps.ts";
import type { Scenario } from "../../plan/types.ts";
import type { Row } from "../row.ts";
import type { StepSettings } from "./channel.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"ws"> = {
  hasHttpUrl: true,
  usesCookies: true,
  compile(step, { scenario }) {
    const own = step.message.settings as WsSettings;
    const settings: StepSettings = {
      ...own,
      keepsUnread: readConnectionsOf(scenario).has(own.connection),
      waitsForBackoff: !scenario.executor.kind.endsWith("arrival-rate"),
      hasTests: step.awaited !== undefined,
    };
    const message = { ...step.message, settings };
    return { settingsOf: () => ({ message }) };
  },
  loadDriver: ({ guard, counts }) =>
    new (require("./driver.ts") as typeof import("./driver.ts")).WsDriver(guard, counts),
  toStub: null,
};

const known = new WeakMap<Scenario, ReadonlySet<string>>();

/** Returns the names of the connections on which some step waits without sending. */
function readConnectionsOf(scenario: Scenario): ReadonlySet<string> {
  return known.getOrInsertComputed(scenario, () => {
    const all = requestsIn([...(scenario.vuSetup ?? []), ...scenario.flow]).flatMap((step) =>
      step.protocol === "ws" ? [step.message.settings as WsSettings] : [],
    );
    const waiting = all.filter(({ sends, messages }) => !sends && messages > 0);
    return new Set(waiting.map(({ connection }) => connection));
  });
}
