// Defines every command with its arguments and options. The parser, the help and the manual are generated from this
// table.

import {
  DRY_RUN,
  ENV,
  INPUTS,
  LOAD,
  MIN_AGENTS,
  QUEUE,
  REQUEST,
  SOURCE,
  URL_LOAD,
} from "../../loader/options/source-options.ts";
import { flag, option, toggle } from "../../loader/options/spec.ts";
import { MAX_FACTOR } from "../../plan/schedule/scaling.ts";
import { ARTILLERY_OPTIONS, SCRIPT_OPTIONS } from "../../tools/flags.ts";
import { AGENT } from "./agent-options.ts";
import { BREAKPOINT } from "./breakpoint-options.ts";
import { DOWN, FOR_JOBS, JOB, MEASURED, UP } from "./cluster-options.ts";
import {
  AGENTS,
  ALLOW_OBSERVED,
  ALLOW_TARGET,
  BASELINE,
  OPERATOR_KEY,
  CLIENT,
  ENGINE,
  JSON_FLAG,
  KUBE_CONTEXT,
  logLevel,
  OUTPUTS,
  SECRETS_DIR,
  TO,
  TOKEN_FILE,
} from "./common-options.ts";
import type { CommandSpec } from "./options.ts";
import { PUSH, PUSH_VOLUME } from "./push-options.ts";

const [ENVIRONMENT, ...ARTILLERY_INPUTS] = ARTILLERY_OPTIONS;
const SOURCE_ARGUMENT = { name: "PLAN|SCRIPT|URL", required: true } as const;

export const COMMAND_SPECS = {
  agent: {
    summary: "run one agent of a swarm until it is stopped",
    positionals: [],
    options: AGENT,
  },
  run: {
    summary: "load a URL or run a test's file, here or on a swarm",
    positionals: [SOURCE_ARGUMENT],
    examples: [
      ["loadswarm run http://localhost:8080/ --rate 200 -d 30s", "Send 200 requests per second for 30 seconds."],
      ["loadswarm run http://localhost:8080/ -c 50 -n 10000", "Send 10,000 requests over 50 connections."],
      ["loadswarm run plan.yaml --vus 100 --spawn-rate 10 -d 2m --html report.html", "Run a plan with 100 users."],
      [
        "loadswarm run script.js -e HOST=shop.test --allow-target shop.test",
        "Run a k6 script against another machine.",
      ],
      ["loadswarm run plan.yaml --to k8s://loadswarm", "Run a plan on the swarm in a Kubernetes namespace."],
    ],
    options: [
      ...SOURCE,
      DRY_RUN,
      AGENTS,
      toggle("ui", "serve the console and print its address; at a terminal it stays open after the run"),
      ...ENGINE,
      ...PUSH,
      logLevel("warn"),
      ...OUTPUTS,
      ...BASELINE,
    ],
  },
  publish: {
    summary: "the same as run --to, but also takes the swarm from LOADSWARM_TO",
    positionals: [SOURCE_ARGUMENT],
    flagsOnly: LOAD,
    options: [
      ...CLIENT,
      {
        name: "detach",
        type: "boolean",
        default: false,
        help: "on a swarm, print the run's id and exit without waiting for the run",
      },
      option("key", "string", "KEY", "idempotency key; publishing again with the same key returns the same run"),
      ...FOR_JOBS,
      OPERATOR_KEY,
      MIN_AGENTS,
      QUEUE,
      ...SOURCE,
      DRY_RUN,
      ...OUTPUTS,
      ...BASELINE,
      ALLOW_OBSERVED,
    ],
  },
  breakpoint: {
    summary: "find the highest rate that a target sustains",
    positionals: [SOURCE_ARGUMENT],
    examples: [
      [
        "loadswarm breakpoint http://localhost:8080/ --max-rate 5000",
        "Find the rate from which 1 % of the requests fail.",
      ],
      [
        "loadswarm breakpoint plan.yaml --rate 1000 --to http://127.0.0.1:7480",
        "Search with a swarm, by the plan's thresholds.",
      ],
    ],
    options: BREAKPOINT,
  },
  watch: {
    summary: "follow a run (default: the latest) until it ends",
    positionals: [{ name: "RUN", required: false }],
    options: [...CLIENT, ...OUTPUTS],
  },
  report: {
    summary: "show the summary of a run (default: the latest), or of a file written by --json",
    positionals: [{ name: "RUN|FILE", required: false }],
    options: [...CLIENT, ...OUTPUTS],
  },
  failures: {
    summary: "show the failed and the slowest requests of a run (default: the latest) or a file",
    positionals: [{ name: "RUN|FILE", required: false }],
    options: [
      { ...TO, default: null, help: "the swarm of the run (default: the runs of this machine)" },
      TOKEN_FILE,
      KUBE_CONTEXT,
      flag("json", "string", "[FILE]", "write them as JSON, to stdout without a file", { bare: "-" }),
      flag("har", "string", "[FILE]", "write them as HAR, to stdout without a file", { bare: "-" }),
      toggle("curl", "print curl commands that repeat them"),
    ],
  },
  compare: {
    summary: "compare two runs or searches, or show the trend of more runs",
    positionals: [
      { name: "RUN|FILE", required: true },
      { name: "RUN|FILE", required: true, isRepeated: true },
    ],
    options: [
      option(
        "max-worse",
        "number",
        "P",
        "exit with 99 if the last run is worse by more than P percent and by more than noise",
        { min: 0 },
      ),
      flag("html", "string", "FILE", "write an HTML page with charts; - means stdout"),
      flag("markdown", "string", "FILE", "write Markdown; - means stdout"),
      ...CLIENT,
      JSON_FLAG,
    ],
  },
  accept: {
    summary: "accept a slower run as the new level of --baseline last",
    positionals: [{ name: "RUN", required: true }],
    options: CLIENT,
  },
  status: { summary: "show the members of a swarm and its runs", positionals: [], options: [...CLIENT, JSON_FLAG] },
  console: {
    summary: "open the console of a swarm in the browser, through any agent that responds",
    positionals: [],
    examples: [["loadswarm console --to k8s://loadswarm", "Open the console of the swarm in a Kubernetes namespace."]],
    options: [
      ...CLIENT,
      flag("port", "integer", "PORT", "serve the console on this port of 127.0.0.1; 0 picks a free port", {
        default: 0,
        min: 0,
        max: 65_535,
      }),
      { name: "no-browser", type: "boolean", default: false, help: "only print the address, also at a terminal" },
    ],
  },
  stop: {
    summary: "stop one run, or all runs, within a second",
    positionals: [{ name: "RUN", required: false }],
    options: [
      ...CLIENT,
      {
        name: "all",
        type: "boolean",
        default: false,
        help: "stop all runs, with --to k8s://NAMESPACE those of every swarm there",
      },
      {
        name: "graceful",
        type: "boolean",
        default: false,
        help: "let running iterations finish within their gracefulStop",
      },
      JSON_FLAG,
    ],
  },
  scale: {
    summary: "change the rate or the users of an active run",
    positionals: [{ name: "RUN", required: true }],
    options: [
      ...CLIENT,
      option("factor", "number", "F", "multiple of the planned rate: 2 doubles it, 1 restores it, 0 pauses the run", {
        min: 0,
        max: MAX_FACTOR,
      }),
      flag("vus", "integer", "N", "run N virtual users in all", { min: 0 }),
      flag(
        "spawn-rate",
        "number",
        "R",
        "with --vus: start or stop R users per second, and then hold N whatever the plan's stages say",
        { min: 0.001 },
      ),
      flag("rate", "number", "R", "start R iterations per second in all", { min: 0 }),
      JSON_FLAG,
    ],
  },
  up: UP,
  down: DOWN,
  job: JOB,
  validate: {
    summary: "the same as run --dry-run, but can also print JSON",
    positionals: [{ name: "PLAN|SCRIPT", required: true }],
    flagsOnly: LOAD,
    options: [...LOAD, ...INPUTS, ...SCRIPT_OPTIONS, JSON_FLAG],
  },
  debug: {
    summary: "run one iteration of each scenario and print its requests, the failed ones in full",
    positionals: [SOURCE_ARGUMENT],
    options: [
      flag("scenario", "list", "NAME,…", "run only these scenarios (default: all)", { default: [] }),
      ...URL_LOAD,
      ...REQUEST,
      ...INPUTS,
      ...SCRIPT_OPTIONS,
      ALLOW_TARGET,
      SECRETS_DIR,
      toggle("verbose", "also print the headers and bodies of requests that passed"),
      { name: "full-bodies", type: "boolean", default: false, help: "like --verbose, and cut no body or value short" },
      { name: "show-secrets", type: "boolean", default: false, help: "print credentials instead of masking them" },
    ],
  },
  init: {
    summary: "write a commented plan, or a k6 script if the name ends in .js or .ts",
    positionals: [{ name: "FILE", required: false }],
    options: [flag("target", "string", "URL", "the system to test", { default: "http://127.0.0.1:8080" })],
  },
  convert: {
    summary: "print a plan for an OpenAPI, HAR or Artillery file, or a curl command",
    positionals: [{ name: "FILE", required: true, restAfter: "curl" }],
    examples: [
      ["loadswarm convert http://localhost:8000/openapi.json > plan.yaml", "Convert the description of an API."],
      ["loadswarm convert test.yml --environment staging > plan.yaml", "Convert an Artillery file."],
      ["loadswarm convert visit.har > plan.yaml", "Convert what a browser has recorded."],
      ["loadswarm convert curl http://localhost:8080/orders -d item=7", "Convert a curl command."],
    ],
    options: [
      // For backward compatibility, --environment is also read from LOADSWARM_ENVIRONMENT and the config file.
      { ...ENVIRONMENT, flagOnly: false },
      ...ARTILLERY_INPUTS,
      ENV,
      flag(
        "host",
        "list",
        "HOST,…",
        "keep a HAR file's requests to these hosts (default: the site of its first page)",
        { default: [] },
      ),
      toggle("static", "also keep a HAR file's images, fonts, styles and scripts"),
      flag("only", "list", "TAG|/PATH,…", "keep an OpenAPI description's operations with these tags or paths", {
        default: [],
      }),
      toggle("writes", "let the plan of an OpenAPI description create objects, and change and delete those"),
    ],
  },
  "plan-capacity": {
    summary: "estimate how many agents a plan needs and which limit it reaches first",
    positionals: [{ name: "PLAN|SCRIPT", required: true }],
    options: [
      option("node-cores", "integer", "N", "CPU cores per node", { default: 16, min: 1, max: 1024 }),
      option("nodes", "integer", "N", "number of nodes available (default: as many as needed)", { min: 1 }),
      MEASURED,
      ...CLIENT,
      option("latency", "duration", "TIME", "expected response time of the target (default: as measured, or 100ms)", {
        min: 0.001,
      }),
      option(
        "requests-per-core",
        "number",
        "R",
        "requests per second of one load thread or process on your machines (default: assumed for each tool)",
        { min: 1 },
      ),
      option("target-addresses", "integer", "N", "number of addresses that the target has", { default: 1, min: 1 }),
      option(
        "exchange-bytes",
        "number",
        "B",
        "average bytes in a request plus its response, including headers, which cost CPU time and bandwidth (default: as measured, or 1000)",
        { min: 1 },
      ),
      option("node-gbps", "number", "G", "network bandwidth per node, in Gbit/s", { default: 10, min: 0.001 }),
      option("ports", "integer", "N", "local ports available per pod; k8s/ allows 1024 to 65535", {
        default: 64_512,
        min: 1,
      }),
      option(
        "snat-ports",
        "integer",
        "N",
        "ports that a cloud's outbound NAT gives each node, if the load passes through it",
        { min: 1 },
      ),
      option("conntrack", "integer", "N", "size of a node's connection tracking table", { default: 262_144, min: 1 }),
      ...PUSH_VOLUME,
      option(
        "requests-per-iteration",
        "number",
        "N",
        "requests in an average iteration (default: counted in a plan, and 1 for a script or a locustfile)",
        { min: 0.001 },
      ),
      option(
        "think-time",
        "duration",
        "TIME",
        "pauses in an average iteration (default: added up in a plan, and none for a script or a locustfile)",
      ),
      ...INPUTS,
      JSON_FLAG,
    ],
  },
  target: {
    summary: "run the demo target server (counts hits in Redis if REDIS_HOST is set)",
    positionals: [],
    options: [
      option("listen", "string", "HOST:PORT", "HTTP listen address; port 0 picks a free port", {
        default: "127.0.0.1:8080",
      }),
      option("latency", "duration", "TIME", "delay every response by this long, such as 20ms", {
        default: 0,
        max: 60_000,
      }),
      option("jitter", "duration", "TIME", "vary the delay randomly by up to this much in either direction", {
        default: 0,
        max: 60_000,
      }),
      option("error-rate", "number", "R", "fraction of responses that have status 500, from 0 to 1", {
        default: 0,
        min: 0,
        max: 1,
      }),
      option(
        "grpc-port",
        "integer",
        "PORT",
        "also serve examples/target/prediction.proto over gRPC on this port; 0 picks a free port",
        { min: 0, max: 65_535 },
      ),
      option(
        "sink-port",
        "integer",
        "PORT",
        "also accept and count TCP and UDP data on this port; 0 picks a free port",
        { min: 0, max: 65_535 },
      ),
    ],
  },
  keygen: {
    summary: "generate a swarm key or an operator key",
    positionals: [],
    options: [
      {
        name: "operator",
        type: "boolean",
        default: false,
        help: "generate an operator key, which signs plans, instead of a swarm key",
      },
      option("out", "string", "FILE", "write the key to this new file (default: stdout)"),
    ],
  },
  sim: {
    summary: "inject faults into a simulated swarm and check its guarantees",
    positionals: [],
    options: [
      option("scenario", "string", "NAME", "fault scenario to simulate; --list shows them all", { default: "calm" }),
      option("agents", "integer", "N", "number of simulated agents", { default: 20, min: 1, max: 10_000 }),
      option("seed", "integer", "S", "random seed; the same seed reproduces the same simulation", {
        default: 1,
        min: 0,
        max: 2 ** 32 - 1,
      }),
      option("without", "list", "N,…", "skip the faults with these numbers in the scenario", { default: [] }),
      option("html", "string", "FILE", "write an HTML page with a chart"),
      { name: "list", type: "boolean", default: false, help: "list the scenarios" },
      JSON_FLAG,
    ],
  },
  completion: {
    summary: "print the script that completes commands and options in bash, zsh or fish",
    positionals: [{ name: "SHELL", required: true }],
    examples: [["source <(loadswarm completion bash)", "Turn completion on in this shell."]],
    options: [],
  },
  demo: {
    summary: "show three local agents holding their rate while one is killed (takes under a minute)",
    positionals: [],
    options: [...OUTPUTS],
  },
} as const satisfies Record<string, CommandSpec>;

export type CommandName = keyof typeof COMMAND_SPECS;

/** The names of the options of all commands. One config file may serve several commands, so it may use any of them. */
export const OPTION_NAMES: ReadonlySet<string> = new Set(
  Object.values(COMMAND_SPECS).flatMap(({ options }) => options.map(({ name }) => name)),
);
