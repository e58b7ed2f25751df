// Implements the settings of k6's web dashboard with loadswarm's web console and HTML report.

import type { Translated } from "../../../cli/tool-command/launch.ts";
import { warn } from "../../../cli/warnings.ts";
import type { Io } from "../../../common/io.ts";
import { CommandLineError } from "./errors.ts";
import type { Settings } from "./settings.ts";

const OUTPUT = /^(?:web-)?dashboard(?:=(.*))?$/;
const PREFIX = "K6_WEB_DASHBOARD_";
/** k6 listens here by default. */
const DEFAULT_PORT = "5665";

const NO_EFFECT: Readonly<Record<string, string>> = {
  period: "the console and the report have a point for each second",
  open: "no browser is started; the console's address is printed",
  tag: "the console shows every group and request",
};

export function isDashboard(output: string): boolean {
  return OUTPUT.test(output);
}

/** `outputs` are the values of --out. A query such as `web-dashboard=port=0` overrides the K6_ variables. */
export function dashboardOf(
  settings: Settings,
  outputs: readonly string[],
  isLocal: boolean,
  io: Pick<Io, "env" | "stderr">,
): Translated & { readonly "ui-address"?: string } {
  const given = new Map<string, { source: string; value: string }>();
  for (const [source, value] of Object.entries(io.env))
    if (source.startsWith(PREFIX) && value) given.set(source.slice(PREFIX.length).toLowerCase(), { source, value });
  if (!outputs.some(isDashboard) && !settings.isOn("web-dashboard", settings.config.webDashboard)) {
    for (const { source } of given.values()) warn(`${source} has no effect without K6_WEB_DASHBOARD=true`, io);
    return {};
  }
  for (const output of outputs)
    for (const [name, value] of new URLSearchParams(OUTPUT.exec(output)?.[1] ?? ""))
      given.set(name === "report" ? "export" : name, { source: `${name} of --out web-dashboard`, value });
  for (const [name, { source, value }] of given) {
    if (["port", "export"].includes(name) || (name === "open" && value === "false")) continue;
    if (name === "host" && ["localhost", "127.0.0.1"].includes(value)) continue;
    if (name === "record")
      throw new CommandLineError(`${source} cannot be used`, "--out json=FILE records every sample.");
    const why = name === "host" ? "the console can start runs, so it listens on 127.0.0.1 only" : NO_EFFECT[name];
    warn(`${source} has no effect: ${typeof why === "string" ? why : "k6 has no such setting"}`, io);
  }
  const { source, value: port } = given.get("port") ?? { source: "", value: DEFAULT_PORT };
  if (!/^-?\d+$/.test(port) || Number(port) > 65_535)
    throw new CommandLineError(`${source} must be a port, or -1 for none, but is ${JSON.stringify(port)}`);
  const report = given.has("export") ? { html: given.get("export")!.value } : {};
  if (Number(port) < 0) return report;
  if (isLocal) return { ...report, ui: true, "ui-address": `127.0.0.1:${port}` };
  warn("the web dashboard is not served here; `loadswarm console` with the same --to opens the swarm's console", io);
  return report;
}
