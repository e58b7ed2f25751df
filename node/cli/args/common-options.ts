// Defines the options that several commands share.

import { flag, option, type OptionSpec, toggle } from "../../loader/options/spec.ts";

/** By default, agents serve their HTTP API at this address and clients connect to it. */
export const API_DEFAULT = "127.0.0.1:7480";

export const TO = option(
  "to",
  "urls",
  "URL",
  "k8s://NAMESPACE, or the API URL of any agent; several comma-separated URLs are tried in order",
  { default: `http://${API_DEFAULT}` },
);
export const TOKEN_FILE = option(
  "token-file",
  "string",
  "FILE",
  "file with the token for an agent that uses --api-token-file (default: the value of LOADSWARM_TOKEN)",
);
export const KUBE_CONTEXT = option(
  "kube-context",
  "string",
  "NAME",
  "context of the kubeconfig for --to k8s://NAMESPACE (default: the current one)",
);
export const OPERATOR_KEY = option(
  "operator-key",
  "string",
  "FILE",
  "sign the plan with this key from keygen --operator, for agents that use --operators",
);
export const AGENTS = option("agents", "integer", "N", "number of agents to start, each in its own process", {
  default: 1,
  min: 1,
  max: 32,
});
export const CLIENT = [TO, TOKEN_FILE, KUBE_CONTEXT] as const satisfies readonly OptionSpec[];
export const SECRETS_DIR = option(
  "secrets-dir",
  "string",
  "DIR",
  "folder with one file for each secret of plans and scripts",
);
export const ALLOW_TARGET = option(
  "allow-target",
  "list",
  "HOST,…",
  "hosts, addresses and CIDR blocks that may receive load (default: loopback only)",
  { default: [] },
);
export const JSON_FLAG = toggle("json", "print JSON instead of text");
export const OUTPUTS = [
  option("json", "string", "FILE", "write the summary as JSON; - means stdout"),
  option("junit", "string", "FILE", "write thresholds and checks as JUnit XML; - means stdout"),
  option("html", "string", "FILE", "write the summary as an HTML page with charts; - means stdout"),
  option("csv", "string", "FILE", "write the figures of each step as CSV; - means stdout"),
  option("markdown", "string", "FILE", "write the summary as Markdown, for the summary of a CI job; - means stdout"),
  option("progress-interval", "duration", "TIME", "time between two progress lines where there is no terminal", {
    default: 5000,
    min: 1000,
  }),
  {
    name: "no-samples",
    type: "boolean",
    default: false,
    help: "leave response samples and the actual values of failed checks out of every output",
  },
  option(
    "summary-mode",
    "string",
    "MODE",
    "text summary: compact (details only for what went wrong), full or disabled",
    { default: "compact" },
  ),
  { name: "all-steps", type: "boolean", default: false, help: "list every step and failure in the text summary" },
] as const satisfies readonly OptionSpec[];
export const OBSERVE = flag(
  "observe",
  "repeated",
  "URL",
  "read this Prometheus endpoint, which may be repeated, and name the series that moved",
);
export const OBSERVE_TOKEN = flag(
  "observe-token-file",
  "string",
  "FILE",
  "send the token in this file to the URLs of --observe, as a bearer token",
);
/** With a swarm, this flag is only for what the command reads itself. */
export const ALLOW_OBSERVED = flag("allow-target", "list", "HOST,…", "hosts beyond loopback that --observe may read", {
  default: [],
});
/** These options are read only from flags, because `max-worse` in a variable or config file is meant for `compare`. */
export const BASELINE = [
  flag(
    "baseline",
    "repeated",
    "RUN|FILE",
    "compare with this run, which may be repeated; last means the last five of this test that passed",
  ),
  flag(
    "max-worse",
    "number",
    "P",
    "exit with 99 if a figure is worse than the baseline by more than P percent and by more than noise",
    { min: 0 },
  ),
  OBSERVE,
  OBSERVE_TOKEN,
] as const satisfies readonly OptionSpec[];
export const ENGINE = [
  option("workers", "integer", "N", "load threads per agent (default: one per core, or 1 with run --agents)", {
    min: 1,
  }),
  option(
    "timing",
    "string",
    "HOW",
    "time responses by the kernel's timestamps (kernel), or when they are read (read)",
    {
      default: "kernel",
    },
  ),
  option("swarm-key", "string", "FILE", "swarm key file from keygen; required to listen beyond loopback"),
  ALLOW_TARGET,
  SECRETS_DIR,
  option(
    "script-memory",
    "size",
    "SIZE",
    "memory that the process of one script may use (default: what the agent has left)",
    { min: 128 * 1024 * 1024 },
  ),
] as const satisfies readonly OptionSpec[];
export const logLevel = (level: string) =>
  option("log-level", "string", "LEVEL", "trace, debug, info, warn, error or silent", { default: level });

/** Every command accepts these options. */
export const COMMON = [
  option("config", "string", "FILE", "read option values from this YAML or JSON file"),
  { name: "help", short: "h", type: "boolean", default: false, help: "print this help" },
] as const satisfies readonly OptionSpec[];
