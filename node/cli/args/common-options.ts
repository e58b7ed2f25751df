// Defines the options that several commands share.

import { flag, type OptionSpec } from "../../loader/options/spec.ts";

/** By default, agents serve their HTTP API at this address and clients connect to it. */
export const API_DEFAULT = "127.0.0.1:7480";

export const TO = {
  name: "to",
  type: "urls",
  default: `http://${API_DEFAULT}`,
  value: "URL",
  help: "k8s://NAMESPACE, or the API URL of any agent; several comma-separated URLs are tried in order",
} as const satisfies OptionSpec;
export const TOKEN_FILE = {
  name: "token-file",
  type: "string",
  default: null,
  value: "FILE",
  help: "file with the token for an agent that uses --api-token-file (default: the value of LOADSWARM_TOKEN)",
} as const satisfies OptionSpec;
export const KUBE_CONTEXT = {
  name: "kube-context",
  type: "string",
  default: null,
  value: "NAME",
  help: "context of the kubeconfig for --to k8s://NAMESPACE (default: the current one)",
} as const satisfies OptionSpec;
export const OPERATOR_KEY = {
  name: "operator-key",
  type: "string",
  default: null,
  value: "FILE",
  help: "sign the plan with this key from keygen --operator, for agents that use --operators",
} as const satisfies OptionSpec;
export const AGENTS = {
  name: "agents",
  type: "integer",
  default: 1,
  min: 1,
  max: 32,
  value: "N",
  help: "number of agents to start, each in its own process",
} as const satisfies OptionSpec;
export const CLIENT = [TO, TOKEN_FILE, KUBE_CONTEXT] as const satisfies readonly OptionSpec[];
export const SECRETS_DIR = {
  name: "secrets-dir",
  type: "string",
  default: null,
  value: "DIR",
  help: "folder with one file for each secret of plans and scripts",
} as const satisfies OptionSpec;
export const ALLOW_TARGET = {
  name: "allow-target",
  type: "list",
  default: [],
  value: "HOST,…",
  help: "hosts, addresses and CIDR blocks that may receive load (default: loopback only)",
} as const satisfies OptionSpec;
export const JSON_FLAG = {
  name: "json",
  type: "boolean",
  default: false,
  help: "print JSON instead of text",
  flagOnly: true,
} as const satisfies OptionSpec;
export const OUTPUTS = [
  { name: "json", type: "string", default: null, value: "FILE", help: "write the summary as JSON; - means stdout" },
  {
    name: "junit",
    type: "string",
    default: null,
    value: "FILE",
    help: "write thresholds and checks as JUnit XML; - means stdout",
  },
  {
    name: "html",
    type: "string",
    default: null,
    value: "FILE",
    help: "write the summary as an HTML page with charts; - means stdout",
  },
  {
    name: "csv",
    type: "string",
    default: null,
    value: "FILE",
    help: "write the figures of each step as CSV; - means stdout",
  },
  {
    name: "markdown",
    type: "string",
    default: null,
    value: "FILE",
    help: "write the summary as Markdown, for the summary of a CI job; - means stdout",
  },
  {
    name: "progress-interval",
    type: "duration",
    default: 5000,
    min: 1000,
    value: "TIME",
    help: "time between two progress lines where there is no terminal",
  },
  {
    name: "no-samples",
    type: "boolean",
    default: false,
    help: "leave response samples and the actual values of failed checks out of every output",
  },
  {
    name: "summary-mode",
    type: "string",
    default: "compact",
    value: "MODE",
    help: "text summary: compact (details only for what went wrong), full or disabled",
  },
  { name: "all-steps", type: "boolean", default: false, help: "list every step and failure in the text summary" },
] as const satisfies readonly OptionSpec[];
/** These options are read only from flags, because `max-worse` in a variable or config file is meant for `compare`. */
export const BASELINE = [
  flag(
    "baseline",
    "repeated",
    "RUN|FILE",
    "compare with this run, which may be repeated; last means the last five that passed",
  ),
  flag(
    "max-worse",
    "number",
    "P",
    "exit with 99 if a figure is worse than the baseline by more than P percent and by more than noise",
    { min: 0 },
  ),
] as const satisfies readonly OptionSpec[];
export const ENGINE = [
  {
    name: "workers",
    type: "integer",
    default: null,
    min: 1,
    value: "N",
    help: "load threads per agent (default: one per core, or 1 with run --agents)",
  },
  {
    name: "swarm-key",
    type: "string",
    default: null,
    value: "FILE",
    help: "swarm key file from keygen; required to listen beyond loopback",
  },
  ALLOW_TARGET,
  SECRETS_DIR,
  {
    name: "script-memory",
    type: "size",
    default: null,
    min: 128 * 1024 * 1024,
    value: "SIZE",
    help: "memory that the process of one script may use (default: a share of the available memory)",
  },
] as const satisfies readonly OptionSpec[];
export const logLevel = <D extends string>(level: D) =>
  ({
    name: "log-level",
    type: "string",
    default: level,
    value: "LEVEL",
    help: "trace, debug, info, warn, error or silent",
  }) as const;

/** Every command accepts these options. */
export const COMMON = [
  {
    name: "config",
    type: "string",
    default: null,
    value: "FILE",
    help: "read option values from this YAML or JSON file",
  },
  { name: "help", short: "h", type: "boolean", default: false, help: "print this help" },
] as const satisfies readonly OptionSpec[];
