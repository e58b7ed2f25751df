// Defines the options that shape what a command runs: the load, the request of a URL, and the inputs of a plan or script.

import { OUTPUTS } from "../../outputs/samples/table.ts";
import { CONNECTION_AGE_MS, LIMITS } from "../../plan/defaults.ts";
import { MAX_FACTOR } from "../../plan/schedule/scaling.ts";
import { ARTILLERY_OPTIONS, K6_OPTIONS, PROGRAM_INPUTS, SCRIPT_OPTIONS } from "../../tools/flags.ts";
import { flag, option, toggle, type Values } from "./spec.ts";

const OUTPUT_FORMS = OUTPUTS.map(({ name, argument }) => (argument === undefined ? name : `${name}=${argument}`));

export const FACTOR = flag("factor", "number", "F", "multiply every rate and number of users by F", {
  min: 0.001,
  max: MAX_FACTOR,
});

export const LABEL = flag(
  "label",
  "string",
  "TEXT",
  `a name for lists and comparisons, of up to ${LIMITS.labelLength} characters`,
);

export const LOAD = [
  option("rate", "number", "R", "iterations per second; overrides the peak rate of a plan (default for a URL: 50)", {
    min: 0.001,
  }),
  option(
    "duration",
    "duration",
    "TIME",
    "length of the run, such as 90s, 5m or forever; overrides a plan (default for a URL: 10s)",
    { short: "d", min: 1 },
  ),
  option("vus", "integer", "N", "run N virtual users in all; replaces a rate or the plan's executors", {
    short: "u",
    min: 1,
  }),
  option("spawn-rate", "number", "R", "start the users of --vus at R per second (default: all at once)", {
    min: 0.001,
  }),
  FACTOR,
] as const;

export const URL_LOAD = [
  flag(
    "connections",
    "integer",
    "N",
    "keep N requests in flight (with --rate, at most N); for messages, open N connections",
    { short: "c", min: 1 },
  ),
  flag("requests", "integer", "N", "stop after N requests", { short: "n", min: 1 }),
  flag("rate-per-connection", "number", "R", "messages per second on each connection (default: 1)", { min: 0.001 }),
  flag("subscribers", "integer", "N", "also subscribe N times, and report end-to-end latency and missing messages", {
    min: 1,
  }),
] as const;

export const REQUEST = [
  flag("method", "string", "METHOD", "request method (default: GET, or POST with a body)", { short: "X" }),
  flag("header", "repeated", "'NAME: VALUE'", "request header; may be repeated", { short: "H" }),
  flag("body", "string", "TEXT", "request body, as a template; JSON is sent as application/json"),
  flag("body-file", "string", "FILE", "send the bytes of this file as the body"),
  flag("timeout", "duration", "TIME", "time limit of one request (default: 30s)", { min: 1 }),
  flag("expect-status", "integer", "CODE", "the only status that is a success, such as 302", { min: 100, max: 599 }),
  toggle("http2", "use HTTP/2"),
  toggle("disable-keepalive", "open a connection for each request"),
  flag("payload-size", "size", "BYTES", "size of each generated HTTP body or message (default: 128 for a message)", {
    min: 1,
  }),
  flag("ack", "string", "LEVEL", "acknowledgement to wait for, such as 1 for MQTT or reply for TCP"),
  flag("username", "string", "NAME", "user name at a broker, as a template; or put it into the URL"),
  flag("password", "string", "TEXT", "password at a broker, as a template such as '{{ secret.NAME }}'"),
] as const;

export const TARGET = option(
  "target",
  "string",
  "URL",
  "send the load here instead of to the plan's target; a path is put before the steps' paths",
);
export const TARGET_URL = option("target-url", "string", "URL", "target for plans that do not set one");

export const ENV = flag(
  "env",
  "repeated",
  "NAME=VALUE",
  "set env.NAME in a plan or __ENV.NAME in a script; may be repeated",
  { short: "e" },
);

export const MAX_FILES_SIZE = option(
  "max-files-size",
  "size",
  "SIZE",
  "limit of the files of one run, such as 1GiB (default: 256MiB)",
);

export const ZONES = flag(
  "zones",
  "string",
  "ZONE=WEIGHT,…",
  "divide the load among the agents' zones, as in eu=70,us=30",
);

/** These options need loadswarm's own HTTP client, which a tool that runs in its own program does not use. */
export const OWN_CLIENT = [
  flag("trace", "number", "FRACTION", "send a W3C traceparent with every request, and mark this fraction as sampled"),
  flag("trace-link", "string", "URL", "link to traces at this URL, with {traceId} in place of the id"),
  toggle("trace-sampled-only", "send no traceparent with the other requests, so that the target samples them itself"),
  flag(
    "max-connection-age",
    "duration",
    "TIME",
    "renew HTTP and gRPC connections within this time, so that new backends of a balancer get load",
    CONNECTION_AGE_MS,
  ),
] as const;

export const BACKEND_HEADER = flag(
  "backend-header",
  "string",
  "NAME",
  "list the results by this response header, which names the target's instance",
);

export const WARM_UP = flag(
  "warm-up",
  "duration",
  "TIME",
  "leave what starts within this time out of thresholds, tables and comparisons",
);

export const RENEW_EVERY = flag(
  "renew-every",
  "duration",
  "TIME",
  "let one agent run the setup again at this interval, and give all VUs its new result",
);

export const THRESHOLD = flag(
  "threshold",
  "repeated",
  "METRIC=EXPRESSION",
  "add a threshold, such as 'http_req_duration=p(95)<500'; may be repeated",
);

export const QUERIES = [
  flag("prometheus", "string", "URL", "the Prometheus that an agent asks for the values of --query"),
  flag("prometheus-auth", "string", "CLOUD", "authorize the queries with the agent's identity: sigv4 or azure"),
  flag("prometheus-header", "repeated", "NAME=VALUE", "add a header to the queries; may be repeated"),
  flag("query", "repeated", "NAME=PROMQL", "record this single value as the gauge target_NAME; may be repeated"),
] as const;

export const ABORT_WINDOW = flag(
  "abort-window",
  "duration",
  "TIME",
  "let the thresholds with abortOnFail judge only the results of this long a time",
);

export const LATE_LIMIT = flag(
  "late-limit",
  "duration",
  "TIME",
  "drop an arrival that has not started this long after its time (default: 1s)",
  { min: 0 },
);

export const INPUTS = [
  TARGET,
  TARGET_URL,
  ENV,
  ZONES,
  ...OWN_CLIENT,
  BACKEND_HEADER,
  WARM_UP,
  RENEW_EVERY,
  flag("tag", "repeated", "NAME=VALUE", `${K6_OPTIONS.tags!.help}; may be repeated`),
  toggle("insecure", "do not verify the certificates of the targets", { short: "k" }),
  flag("proxy", "string", "URL", "send all requests through this HTTP proxy"),
  flag("local-ips", "string", "LIST", K6_OPTIONS.localIPs!.help!),
  LATE_LIMIT,
  THRESHOLD,
  ...QUERIES,
  ABORT_WINDOW,
  MAX_FILES_SIZE,
  ...PROGRAM_INPUTS,
  ...ARTILLERY_OPTIONS,
] as const;

export const MIN_AGENTS = option(
  "min-agents",
  "integer",
  "N",
  "start the run when the swarm has N agents; overrides start.minAgents",
  { min: 1 },
);

export const QUEUE = toggle("queue", "wait until the runs that were published earlier are over; sets start.queue");

export const DRY_RUN = toggle("dry-run", "check everything, describe the load and send nothing");

/** These options write results to files or servers, so only commands that wait for a script's run accept them. */
export const SCRIPT_OUTPUTS = [
  flag("summary-export", "string", "FILE", "write the summary of a script in the format of k6's --summary-export"),
  flag(
    "out",
    "repeated",
    "OUTPUT",
    `an output of k6: ${OUTPUT_FORMS.slice(0, -1).join(", ")} or ${OUTPUT_FORMS.at(-1)}`,
    { short: "o" },
  ),
] as const;

export const SOURCE = [
  LABEL,
  ...LOAD,
  ...URL_LOAD,
  ...REQUEST,
  ...INPUTS,
  ...SCRIPT_OPTIONS,
  ...SCRIPT_OUTPUTS,
] as const;

/** The parsed options. All are optional, because a command may accept only some of them. */
export type SourceValues = Partial<
  Values<{ options: readonly [...typeof SOURCE, typeof MIN_AGENTS, typeof QUEUE] }>
> & {
  readonly "no-samples"?: boolean;
  /** Asks for the zones of the agents that will run the test. It is absent if the command knows no swarm. */
  readonly swarmZones?: () => Promise<readonly string[]>;
};
