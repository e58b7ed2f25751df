// The flags that commands accept for k6 scripts. They have k6's names, and override the script's options.

import type { OptionSpec, Values } from "../args/options.ts";

const flag = <N extends string>(name: N, help: string) =>
  ({ name, type: "boolean", default: false, help, flagOnly: true }) as const;
const text = <N extends string>(name: N, value: string, help: string) =>
  ({ name, type: "string", default: null, value, help, flagOnly: true }) as const;
const list = <N extends string>(name: N, value: string, help: string) =>
  ({ name, type: "list", default: [], value, help, flagOnly: true }) as const;
const count = <N extends string>(name: N, help: string) =>
  ({ name, type: "integer", default: null, value: "N", min: 0, help, flagOnly: true }) as const;

/** Only scripts use these flags. */
export const SCRIPT_OPTIONS = [
  { ...count("iterations", "Run this many iterations of a script, shared among its VUs."), short: "i" },
  { ...list("stage", "DURATION:VUS", "Add a stage in which a script's VUs ramp to this number."), short: "s" },
  flag("no-thresholds", "Ignore a script's thresholds."),
  flag("no-setup", "Do not run a script's setup()."),
  flag("no-teardown", "Do not run a script's teardown()."),
  flag("insecure-skip-tls-verify", "Do not verify the certificates of a script's targets."),
  text("user-agent", "TEXT", "The User-Agent header of a script's requests."),
  count("max-redirects", "A script's requests follow at most this many redirects."),
  count("batch", "http.batch() sends at most this many requests at once."),
  count("batch-per-host", "http.batch() sends at most this many requests to one host at once."),
  flag("no-connection-reuse", "Open a connection for each request of a script."),
  flag("no-vu-connection-reuse", "Close a VU's connections after each iteration of a script."),
  flag("discard-response-bodies", "Do not keep the bodies of a script's responses."),
  { ...flag("throw", "Make a script's failed requests throw exceptions."), short: "w" },
  text("min-iteration-duration", "DURATION", "A VU waits until its iteration of a script has taken this long."),
  text("summary-trend-stats", "LIST", "The statistics of trends in handleSummary(), such as avg,p(99)."),
  text("summary-time-unit", "UNIT", "The unit of times in handleSummary(): s, ms or us."),
  flag("no-usage-report", "Accepted for k6's sake. loadswarm never reports usage."),
] as const satisfies readonly OptionSpec[];

/** The commands that take scripts share the last of these flags with plans. The duration is in milliseconds. */
export type ScriptFlags = Partial<Values<{ summary: ""; positionals: []; options: typeof SCRIPT_OPTIONS }>> & {
  readonly vus?: number | null;
  readonly duration?: number | null;
  /** Each entry is NAME=VALUE. */
  readonly env?: readonly string[];
  readonly tag?: readonly string[];
  readonly out?: readonly string[];
  readonly "summary-export"?: string | null;
};

export function isScriptFile(file: string): boolean {
  return /\.[cm]?[jt]s$/i.test(file) && !/^[a-z][a-z\d+.-]*:\/\//i.test(file);
}
