// Options that several commands have.

import type { OptionSpec } from "./options.ts";

/** Where an agent answers its HTTP API unless told otherwise; a client that is not told where looks there. */
export const API_DEFAULT = "127.0.0.1:7480";

export const TO = {
  name: "to",
  type: "urls",
  default: `http://${API_DEFAULT}`,
  value: "URL",
  help: "any agent of the swarm; several, comma-separated, are tried in turn",
} as const satisfies OptionSpec;
export const TARGET_URL = {
  name: "target-url",
  type: "string",
  default: null,
  value: "URL",
  help: "target of a plan that names none",
} as const satisfies OptionSpec;
export const JSON_FLAG = {
  name: "json",
  type: "boolean",
  default: false,
  help: "print JSON instead of text (by flag only)",
  flagOnly: true,
} as const satisfies OptionSpec;
export const OUTPUTS = [
  { name: "json", type: "string", default: null, value: "FILE", help: "write the summary as JSON (- = stdout)" },
  {
    name: "junit",
    type: "string",
    default: null,
    value: "FILE",
    help: "write thresholds and checks as JUnit XML (- = stdout)",
  },
  {
    name: "html",
    type: "string",
    default: null,
    value: "FILE",
    help: "write the summary as a page with charts (- = stdout)",
  },
] as const satisfies readonly OptionSpec[];
export const ENGINE = [
  {
    name: "workers",
    type: "integer",
    default: null,
    min: 1,
    value: "K",
    help: "load threads per agent (default: by the number of cores)",
  },
  {
    name: "swarm-key",
    type: "string",
    default: null,
    value: "FILE",
    help: "swarm key, made by keygen; without it only loopback",
  },
  {
    name: "allow-target",
    type: "list",
    default: [],
    value: "HOST,…",
    help: "hosts that plans may touch; without it only loopback",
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

/** Options that every command has. */
export const COMMON = [
  {
    name: "config",
    type: "string",
    default: null,
    value: "FILE",
    help: "YAML or JSON file of option names and values",
  },
  { name: "help", short: "h", type: "boolean", default: false, help: "print this help" },
] as const satisfies readonly OptionSpec[];
