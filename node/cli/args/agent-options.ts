// Defines the options of `loadswarm agent`.

import {
  ENV,
  MAX_FILES_SIZE,
  MIN_AGENTS,
  QUEUE,
  TARGET,
  TARGET_URL,
  ZONES,
} from "../../loader/options/source-options.ts";
import { option, type OptionSpec } from "../../loader/options/spec.ts";
import { PROGRAMS } from "../../tools/flags.ts";
import { CEILINGS } from "./ceiling-options.ts";
import { API_DEFAULT, ENGINE, JSON_FLAG, logLevel } from "./common-options.ts";
import { PUSH } from "./push-options.ts";

/** Agents listen for peers on loopback by default, because any other address requires a swarm key. */
const LISTEN_DEFAULT = "127.0.0.1:7400";

export const AGENT = [
  option("listen", "string", "HOST:PORT", "listen address for other agents; port 0 picks a free port", {
    default: LISTEN_DEFAULT,
  }),
  option(
    "api",
    "string",
    "HOST:PORT",
    "listen address of the HTTP API; beyond loopback it needs --api-token-file; port 0 picks a free port",
    { default: API_DEFAULT },
  ),
  option("api-token-file", "string", "FILE", "require one of the tokens in this file from every client of the API"),
  option("api-cert", "string", "FILE", "serve the API over TLS with this certificate"),
  option("api-key", "string", "FILE", "private key of --api-cert"),
  option("api-host", "list", "NAME,…", "host names of the ingress that serves the API over TLS", { default: [] }),

  option("health", "string", "HOST:PORT", "extra read-only listen address for health probes and /metrics"),
  option(
    "advertise",
    "string",
    "HOST:PORT",
    "address at which agents of other networks reach this one, or none if it can only dial out",
  ),
  option("join", "list", "HOST:PORT,…", "addresses of agents to join", { default: [] }),
  option("join-dns", "list", "NAME:PORT,…", "DNS names that resolve to agents to join", { default: [] }),
  option("name", "string", "NAME", "name of this agent (default: host name and process id)", { default: "" }),
  option("zone", "string", "ZONE", "zone of this agent, by which load and results are divided", { default: "" }),
  option("node", "string", "NODE", "name of this agent's machine, shown in logs and metrics", { default: "" }),
  option(
    "publish",
    "string",
    "PLAN|SCRIPT",
    "publish this plan or script in every new swarm of start.minAgents agents, unless the history shows it stopped",
  ),
  { ...MIN_AGENTS, help: "start the run of --publish when the swarm has N agents; a script needs this" },
  { ...QUEUE, help: "let the run of --publish wait until earlier runs are over" },
  { ...ZONES, flagOnly: false, help: "divide the load of --publish among the agents' zones, as in eu=70,us=30" },
  {
    ...ENV,
    flagOnly: false,
    help: "set env.NAME or __ENV.NAME for --publish; may be repeated, or have one per line in the variable",
  },
  { ...TARGET, help: "send the load of the --publish plan here instead of to its target" },
  { ...TARGET_URL, help: "target for POST /tests and GET /stats, and for a --publish plan that does not set one" },
  ...ENGINE,
  ...CEILINGS,
  option(
    "operators",
    "list",
    "KEY,…",
    "run only plans signed by these public keys, from keygen --operator (default: run any plan)",
    { default: [] },
  ),
  {
    name: "allow-scripts",
    type: "boolean",
    default: false,
    help: "run tests that contain code, with a sandbox only for JavaScript; beyond loopback, only signed tests and that of --publish",
  },
  ...PROGRAMS.map((program) => ({ ...program.option, help: program.agentHelp })),
  {
    name: "local-python",
    type: "boolean",
    default: false,
    help: "let Python and Java use this agent's variables and working directory, as loadswarm run does",
  },
  option("share-env", "list", "NAME,…", "give locustfiles these variables of this agent, even if they hold secrets", {
    default: [],
  }),
  MAX_FILES_SIZE,
  option(
    "state-dir",
    "string",
    "DIR",
    "store finished runs here, and the state for rejoining a run after a restart (default: $XDG_STATE_HOME/loadswarm)",
  ),
  option("history-runs", "integer", "N", "keep at most this many stored runs; 0 stores none", {
    default: 500,
    min: 0,
    max: 5000,
  }),
  option("history-size", "size", "SIZE", "keep at most this much of stored runs, such as 1GiB (default: 256MiB)"),
  option(
    "exit-when-idle",
    "duration",
    "TIME",
    "exit with 0 this long after the last run has ended; a signal then gives 130, and stops the runs if all agents get one",
    { min: 1000 },
  ),
  ...PUSH,
  logLevel("info"),
  { ...JSON_FLAG, help: "print {member, api, listen} as one line of JSON when the agent is ready" },
] as const satisfies readonly OptionSpec[];
