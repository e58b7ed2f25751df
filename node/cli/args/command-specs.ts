// Defines every command with its arguments and options. The parser, the help and docs/cli.md are generated from this
// table.

import { ARTILLERY_OPTIONS } from "../../loader/options/artillery-options.ts";
import { SCRIPT_OPTIONS } from "../../loader/options/script-options.ts";
import {
  DRY_RUN,
  ENV,
  INPUTS,
  LOAD,
  MIN_AGENTS,
  REQUEST,
  SOURCE,
  URL_LOAD,
} from "../../loader/options/source-options.ts";
import { MAX_FACTOR } from "../../plan/schedule/scaling.ts";
import { AGENT } from "./agent-options.ts";
import { BREAKPOINT } from "./breakpoint-options.ts";
import { ITERATION_OPTIONS } from "./capacity-options.ts";
import {
  AGENTS,
  ALLOW_TARGET,
  OPERATOR_KEY,
  CLIENT,
  ENGINE,
  JSON_FLAG,
  logLevel,
  OUTPUTS,
  SECRETS_DIR,
} from "./common-options.ts";
import type { CommandSpec } from "./options.ts";
import { PUSH } from "./push-options.ts";
import { REQUESTS_PER_CORE } from "./requests-per-core.ts";

const [ENVIRONMENT, ...ARTILLERY_INPUTS] = ARTILLERY_OPTIONS;
const SOURCE_ARGUMENT = { name: "PLAN|SCRIPT|URL", required: true } as const;

export const COMMAND_SPECS = {
  agent: {
    summary: "run one agent of a swarm until it is stopped",
    positionals: [],
    options: AGENT,
  },
  run: {
    summary: "run a plan, k6 script, locustfile or Artillery file, or load a URL, on this machine",
    positionals: [SOURCE_ARGUMENT],
    examples: [
      ["loadswarm run http://localhost:8080/ --rate 200 -d 30s", "Send 200 requests per second for 30 seconds."],
      ["loadswarm run http://localhost:8080/ -c 50 -n 10000", "Send 10,000 requests over 50 connections."],
      [`loadswarm run http://localhost:8080/orders -H 'X-Api-Key: test' --body '{"item":7}'`, "Post JSON."],
      ["loadswarm run plan.yaml --vus 100 --spawn-rate 10 -d 2m --html report.html", "Run a plan with 100 users."],
      [
        "loadswarm run script.js -e HOST=shop.test --allow-target shop.test",
        "Run a k6 script against another machine.",
      ],
    ],
    options: [
      ...SOURCE,
      DRY_RUN,
      AGENTS,
      {
        name: "ui",
        type: "boolean",
        default: false,
        help: "serve the console on a free port and print its address; at a terminal it stays open after the run",
        flagOnly: true,
      },
      ...ENGINE,
      ...PUSH,
      logLevel("warn"),
      ...OUTPUTS,
    ],
  },
  publish: {
    summary: "publish what run takes to a swarm and follow the run",
    positionals: [SOURCE_ARGUMENT],
    examples: [
      ["loadswarm publish plan.yaml --junit results.xml", "Run a plan on the swarm of the agent on this machine."],
      [
        "loadswarm publish script.js --to https://load.example.com --token-file token",
        "Run a k6 script on a team's swarm.",
      ],
      ["loadswarm publish plan.yaml --to k8s://loadswarm", "Run a plan on the swarm in a Kubernetes namespace."],
    ],
    flagsOnly: LOAD,
    options: [
      ...CLIENT,
      {
        name: "detach",
        type: "boolean",
        default: false,
        help: "print the run's id and exit without waiting for the run",
      },
      {
        name: "key",
        type: "string",
        default: null,
        value: "KEY",
        help: "idempotency key; publishing again with the same key returns the same run",
      },
      OPERATOR_KEY,
      MIN_AGENTS,
      ...SOURCE,
      DRY_RUN,
      ...OUTPUTS,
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
  compare: {
    summary: "compare two runs and mark the differences that exceed noise",
    positionals: [
      { name: "RUN|FILE", required: true },
      { name: "RUN|FILE", required: true },
    ],
    options: [
      {
        name: "max-worse",
        type: "number",
        default: null,
        min: 0,
        value: "P",
        help: "exit with 99 if the second run is worse by more than P percent and by more than noise",
      },
      ...CLIENT,
      JSON_FLAG,
    ],
  },
  status: { summary: "show the members of a swarm and its runs", positionals: [], options: [...CLIENT, JSON_FLAG] },
  console: {
    summary: "open the console of a swarm in the browser, through any agent that responds",
    positionals: [],
    examples: [["loadswarm console --to k8s://loadswarm", "Open the console of the swarm in a Kubernetes namespace."]],
    options: [
      ...CLIENT,
      {
        name: "port",
        type: "integer",
        default: 0,
        min: 0,
        max: 65_535,
        value: "PORT",
        help: "serve the console on this port of 127.0.0.1; 0 picks a free port",
        flagOnly: true,
      },
      { name: "no-browser", type: "boolean", default: false, help: "only print the address, also at a terminal" },
    ],
  },
  stop: {
    summary: "stop one run, or all runs",
    positionals: [{ name: "RUN", required: false }],
    options: [...CLIENT, { name: "all", type: "boolean", default: false, help: "stop all runs" }, JSON_FLAG],
  },
  scale: {
    summary: "change the rate or the users of an active run",
    positionals: [{ name: "RUN", required: true }],
    options: [
      ...CLIENT,
      {
        name: "factor",
        type: "number",
        default: null,
        min: 0,
        max: MAX_FACTOR,
        value: "F",
        help: "multiple of the planned rate: 2 doubles it, 1 restores it, 0 pauses the run",
      },
      {
        name: "vus",
        type: "integer",
        default: null,
        min: 0,
        value: "N",
        help: "run N virtual users in all",
        flagOnly: true,
      },
      {
        name: "spawn-rate",
        type: "number",
        default: null,
        min: 0.001,
        value: "R",
        help: "with --vus: start or stop R users per second, and then hold N whatever the plan's stages say",
        flagOnly: true,
      },
      {
        name: "rate",
        type: "number",
        default: null,
        min: 0,
        value: "R",
        help: "start R iterations per second in all",
        flagOnly: true,
      },
      JSON_FLAG,
    ],
  },
  validate: {
    summary: "check what run takes and describe the load it will generate",
    positionals: [{ name: "PLAN|SCRIPT", required: true }],
    flagsOnly: LOAD,
    options: [...LOAD, ...INPUTS, ...SCRIPT_OPTIONS, JSON_FLAG],
  },
  debug: {
    summary: "run one iteration of each scenario and print every request and response",
    positionals: [SOURCE_ARGUMENT],
    options: [
      {
        name: "scenario",
        type: "list",
        default: [],
        value: "NAME,…",
        help: "run only these scenarios (default: all)",
        flagOnly: true,
      },
      ...URL_LOAD,
      ...REQUEST,
      ...INPUTS,
      ...SCRIPT_OPTIONS,
      ALLOW_TARGET,
      SECRETS_DIR,
      { name: "full-bodies", type: "boolean", default: false, help: "print bodies and values in full, however long" },
      { name: "show-secrets", type: "boolean", default: false, help: "print credentials instead of masking them" },
    ],
  },
  init: {
    summary: "write a commented plan, or a k6 script if the name ends in .js or .ts",
    positionals: [{ name: "FILE", required: false }],
    options: [
      {
        name: "target",
        type: "string",
        default: "http://127.0.0.1:8080",
        value: "URL",
        help: "the system to test",
        flagOnly: true,
      },
    ],
  },
  convert: {
    summary: "convert an Artillery file, a HAR file or a curl command to a plan and print it",
    positionals: [{ name: "FILE", required: true, restAfter: "curl" }],
    examples: [
      ["loadswarm convert test.yml --environment staging > plan.yaml", "Convert an Artillery file."],
      ["loadswarm convert visit.har > plan.yaml", "Convert what a browser has recorded."],
      ["loadswarm convert curl http://localhost:8080/orders -d item=7", "Convert a curl command."],
    ],
    options: [
      // Released versions also read the environment from LOADSWARM_ENVIRONMENT and the config file.
      { ...ENVIRONMENT, flagOnly: false },
      ...ARTILLERY_INPUTS,
      ENV,
      {
        name: "host",
        type: "list",
        default: [],
        value: "HOST,…",
        help: "keep a HAR file's requests to these hosts (default: the site of its first page)",
        flagOnly: true,
      },
      {
        name: "static",
        type: "boolean",
        default: false,
        help: "also keep a HAR file's images, fonts, styles and scripts",
        flagOnly: true,
      },
    ],
  },
  "plan-capacity": {
    summary: "estimate how many agents a plan needs and which limit it reaches first",
    positionals: [{ name: "PLAN|SCRIPT", required: true }],
    options: [
      { name: "node-cores", type: "integer", default: 16, min: 1, max: 1024, value: "N", help: "CPU cores per node" },
      {
        name: "nodes",
        type: "integer",
        default: null,
        min: 1,
        value: "N",
        help: "number of nodes available (default: as many as needed)",
      },
      {
        name: "latency",
        type: "duration",
        default: 100,
        min: 0.001,
        value: "TIME",
        help: "expected response time of the target",
      },
      {
        name: "requests-per-core",
        type: "number",
        default: null,
        min: 1,
        value: "R",
        help: `requests per second of one load thread on your machines (default: ${REQUESTS_PER_CORE.plan}, or ${REQUESTS_PER_CORE.script} for a script)`,
      },
      {
        name: "target-addresses",
        type: "integer",
        default: 1,
        min: 1,
        value: "N",
        help: "number of addresses that the target has",
      },
      {
        name: "exchange-bytes",
        type: "number",
        default: 1000,
        min: 1,
        value: "B",
        help: "bytes in one request plus its response, including headers",
      },
      {
        name: "node-gbps",
        type: "number",
        default: 10,
        min: 0.001,
        value: "G",
        help: "network bandwidth per node, in Gbit/s",
      },
      {
        name: "ports",
        type: "integer",
        default: 64_512,
        min: 1,
        value: "N",
        help: "local ports available per pod; k8s/ allows 1024 to 65535",
      },
      {
        name: "snat-ports",
        type: "integer",
        default: null,
        min: 1,
        value: "N",
        help: "ports that a cloud's outbound NAT gives each node, if the load passes through it",
      },
      {
        name: "conntrack",
        type: "integer",
        default: 262_144,
        min: 1,
        value: "N",
        help: "size of a node's connection tracking table",
      },
      ...ITERATION_OPTIONS,
      ...INPUTS,
      JSON_FLAG,
    ],
  },
  target: {
    summary: "run the demo target server (counts hits in Redis if REDIS_HOST is set)",
    positionals: [],
    options: [
      {
        name: "listen",
        type: "string",
        default: "127.0.0.1:8080",
        value: "HOST:PORT",
        help: "HTTP listen address; port 0 picks a free port",
      },
      {
        name: "latency",
        type: "duration",
        default: 0,
        max: 60_000,
        value: "TIME",
        help: "delay every response by this long, such as 20ms",
      },
      {
        name: "jitter",
        type: "duration",
        default: 0,
        max: 60_000,
        value: "TIME",
        help: "vary the delay randomly by up to this much in either direction",
      },
      {
        name: "error-rate",
        type: "number",
        default: 0,
        min: 0,
        max: 1,
        value: "R",
        help: "fraction of responses that have status 500, from 0 to 1",
      },
      {
        name: "grpc-port",
        type: "integer",
        default: null,
        min: 0,
        max: 65_535,
        value: "PORT",
        help: "also serve examples/target/prediction.proto over gRPC on this port; 0 picks a free port",
      },
      {
        name: "sink-port",
        type: "integer",
        default: null,
        min: 0,
        max: 65_535,
        value: "PORT",
        help: "also accept and count TCP and UDP data on this port; 0 picks a free port",
      },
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
      {
        name: "out",
        type: "string",
        default: null,
        value: "FILE",
        help: "write the key to this new file (default: stdout)",
      },
    ],
  },
  sim: {
    summary: "inject faults into a simulated swarm and check its guarantees",
    positionals: [],
    options: [
      {
        name: "scenario",
        type: "string",
        default: "calm",
        value: "NAME",
        help: "fault scenario to simulate; --list shows them all",
      },
      {
        name: "agents",
        type: "integer",
        default: 20,
        min: 1,
        max: 10_000,
        value: "N",
        help: "number of simulated agents",
      },
      {
        name: "seed",
        type: "integer",
        default: 1,
        min: 0,
        max: 2 ** 32 - 1,
        value: "S",
        help: "random seed; the same seed reproduces the same simulation",
      },
      {
        name: "without",
        type: "list",
        default: [],
        value: "N,…",
        help: "skip the faults with these numbers in the scenario",
      },
      { name: "html", type: "string", default: null, value: "FILE", help: "write an HTML page with a chart" },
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
