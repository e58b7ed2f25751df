// The module `k6/browser`.

import { createRequire } from "node:module";
import { BROWSER_METRICS, browserScenarios } from "../../plan/browser.ts";
import type { Vu } from "../vu/vu.ts";
import type { Visit } from "./visit.ts";

const require = createRequire(import.meta.url);

/** These are the presets of Chromium's developer tools, in milliseconds and bytes per second. */
const NETWORK_PROFILES = {
  "No Throttling": { latency: 0, download: -1, upload: -1 },
  "Slow 3G": { latency: 2000, download: 50_000, upload: 50_000 },
  "Fast 3G": { latency: 562.5, download: 180_000, upload: 84_375 },
};

export function browserModule(vu: Vu): object {
  const { script } = vu;
  for (const [name, metric] of BROWSER_METRICS) script.metrics.set(name, metric);
  const check = (): void => {
    if (!browserScenarios(script.source.options).includes(vu.scope?.scenario?.name ?? ""))
      throw new Error(
        'There is no browser here. Only a scenario with options: { browser: { type: "chromium" } } has one.',
      );
    if (script.source.resources.browser === undefined)
      throw new Error("This command starts no browser. To watch one, use `K6_BROWSER_HEADLESS=false loadswarm run`.");
  };
  const ofVisit = (method: string) => (options: unknown) => {
    check();
    vu.tagsFor("Using the browser");
    vu.visit ??= new (require("./visit.ts") as typeof import("./visit.ts")).Visit(vu);
    return (vu.visit as Visit).browser[method]!(options);
  };
  const identity = (name: "version" | "userAgent") => () => {
    check();
    return script.source.resources.browser![name];
  };
  return {
    browser: {
      ...Object.fromEntries(["closeContext", "context", "newContext", "newPage"].map((name) => [name, ofVisit(name)])),
      isConnected: () => identity("version")() !== "",
      userAgent: identity("userAgent"),
      version: identity("version"),
    },
    chromium: {
      connectOverCDP: () =>
        Promise.reject(new Error("connectOverCDP is not supported, because no allow-list would cover that browser.")),
    },
    devices: structuredClone(script.source.bundle.devices ?? {}),
    networkProfiles: structuredClone(NETWORK_PROFILES),
  };
}
