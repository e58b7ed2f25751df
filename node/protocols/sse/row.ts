// Tells the load engine how to run steps that read server-sent events.

import { createRequire } from "node:module";
import type { Row } from "../row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"sse"> = {
  hasHttpUrl: true,
  usesCookies: true,
  compile({ message }, { http }) {
    // Force the built-in HTTP client, because the others do not stream the response body.
    const settings = {
      message,
      ...(http === null ? {} : { http: { ...http, client: "own", pipelining: 1 } as const }),
    };
    return { settingsOf: () => settings };
  },
  loadDriver: (host) => new (require("./driver.ts") as typeof import("./driver.ts")).SseDriver(host.driverOf("http")),
  toStub: null,
};
