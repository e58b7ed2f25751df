// The flags of k6's commands as of k6 2.4, plus the flags that k6 has removed since version 1.2.

import type { PeerFlag } from "../../../cli/tool-command/flag-table.ts";
import { NO_SPANS, type Option, OPTIONS, placeholderOf } from "../plan/option-table.ts";

/** The k6 release whose flags and script API loadswarm imitates. */
export const K6_VERSION = "2.4.0";

const NO_API = "there is no REST API of k6; `loadswarm stop` and `loadswarm scale` control a run on a swarm";

export const GLOBAL_FLAGS: readonly PeerFlag[] = [
  {
    name: "config",
    short: "c",
    value: "FILE",
    help: "k6's JSON configuration file (default: ~/.config/k6/config.json)",
  },
  { name: "quiet", short: "q", help: "show no progress" },
  { name: "verbose", short: "v", help: "show the lines of console.debug()" },
  { name: "no-color", help: "print no colours" },
  { name: "log-output", value: "WHERE", help: "send the script's log to stderr, stdout, none or file=PATH" },
  { name: "log-format", value: "FORMAT", help: "write the log as text, json or raw" },
  { name: "log-ns-timestamps", help: "give the times in the log nine decimals" },
  {
    name: "secret-source",
    value: "SOURCE",
    help: "take k6/secrets from file=PATH, url=urlTemplate=URL or mock=KEY=VALUE,…",
  },
  { name: "address", short: "a", value: "ADDRESS", noEffect: NO_API },
  { name: "profiling-enabled", noEffect: "it serves profiles of k6's own Go code" },
  { name: "help", short: "h", help: "print this help" },
];

/** Returns the flags of the options whose `commands` field equals the argument. */
function optionFlags(commands?: Option["commands"]): PeerFlag[] {
  return Object.values(OPTIONS).flatMap((option) => {
    const { flag: name, short, bare, help, refused, noEffect } = option;
    if (name === undefined || option.commands !== commands) return [];
    const value = placeholderOf(option);
    const effect = help ? { help } : refused ? { refused } : { noEffect: noEffect! };
    return { name, ...(short && { short }), ...(value && { value }), ...(bare && { bare }), ...effect };
  });
}

const RUNTIME_FLAGS: readonly PeerFlag[] = [
  { name: "env", short: "e", value: "NAME=VALUE", help: "set __ENV.NAME" },
  { name: "include-system-env-vars", help: "let __ENV have the variables of the system (default for run)" },
  { name: "compatibility-mode", value: "MODE", help: "extended or base, which run alike" },
  { name: "type", short: "t", value: "TYPE", help: "take the input for js or for an archive, whatever its content" },
  ...optionFlags("all"),
  { name: "no-summary", help: "the same as --summary-mode disabled" },
  { name: "summary-mode", value: "MODE", help: "compact, full (also legacy) or disabled" },
  { name: "summary-export", value: "FILE", help: "write the summary as JSON in k6's format" },
  {
    name: "new-machine-readable-summary",
    help: "give handleSummary() and the export k6's new format",
  },
  { name: "traces-output", value: "WHERE", help: `only none, because ${NO_SPANS}` },
];

const SELECTION_FLAGS: readonly PeerFlag[] = [
  { name: "scenario", value: "LIST", help: "run only these scenarios, and skip the thresholds of the others" },
  { name: "once", help: "run one iteration with one VU, of the only scenario or of each that --scenario names" },
];

export const RUN_FLAGS: readonly PeerFlag[] = [
  ...optionFlags(),
  ...SELECTION_FLAGS,
  ...RUNTIME_FLAGS,
  { name: "out", short: "o", value: "OUTPUT", help: "also send the results to this output, such as json=FILE" },
  ...optionFlags("run"),
];

export const INSPECT_FLAGS: readonly PeerFlag[] = [
  ...RUNTIME_FLAGS,
  { name: "execution-requirements", help: "add the scenarios, totalDuration and maxVUs" },
];

export const ARCHIVE_FLAGS: readonly PeerFlag[] = [
  ...optionFlags(),
  ...SELECTION_FLAGS,
  ...RUNTIME_FLAGS,
  {
    name: "archive-out",
    short: "O",
    value: "FILE",
    help: "the archive to write; - means stdout (default: archive.tar)",
  },
  { name: "exclude-env-vars", help: "put no variables into the archive" },
];

export const NEW_FLAGS: readonly PeerFlag[] = [
  { name: "force", short: "f", help: "overwrite the file if it exists" },
  { name: "template", value: "NAME", help: "minimal, protocol or the path of a file (default: minimal)" },
  { name: "project-id", value: "ID", noEffect: "it is for Grafana Cloud" },
];

export const JSON_FLAGS: readonly PeerFlag[] = [{ name: "json", help: "print JSON instead of text" }];

export const UNAVAILABLE_COMMANDS: Readonly<Record<string, string>> = {
  cloud: "it is for Grafana Cloud; to run a test on a swarm, use `loadswarm k6 run --to URL`",
  login: "it is for Grafana Cloud",
  pause: NO_API,
  resume: NO_API,
  scale: NO_API,
  stats: "there is no REST API of k6; `loadswarm report` shows the figures of a run on a swarm",
  status: "there is no REST API of k6; `loadswarm status` shows a swarm",
  deps: "it lists the extensions to build into k6, and loadswarm builds none",
  x: "it runs the commands of extensions, and loadswarm has none",
  completion: "use `loadswarm completion`",
};
