// Defines the options of `loadswarm breakpoint`.

import { FACTOR, INPUTS, LABEL, QUEUE, REQUEST } from "../../loader/options/source-options.ts";
import { flag, option, type OptionSpec } from "../../loader/options/spec.ts";
import {
  AGENTS,
  ENGINE,
  KUBE_CONTEXT,
  logLevel,
  OBSERVE,
  OBSERVE_TOKEN,
  OPERATOR_KEY,
  TO,
  TOKEN_FILE,
} from "./common-options.ts";
import { PUSH } from "./push-options.ts";

export const BREAKPOINT = [
  flag("rate", "number", "START", "iterations per second in the first step (default: 50)", { min: 0.001 }),
  option("max-rate", "number", "R", "never go above this rate", { default: 50_000, min: 0.001 }),
  flag("vus", "integer", "START", "users in the first step (default: 10)", { min: 1 }),
  flag("max-vus", "integer", "N", "never go above this many users (default: 10000)", { min: 1 }),
  { ...FACTOR, value: "START", help: "multiple of the test's load in the first step" },
  option("max-steps", "integer", "N", "end after this many steps", { default: 10, min: 1, max: 100 }),
  LABEL,
  option("step-duration", "duration", "TIME", "length of each step", { default: 10_000, min: 1000 }),
  option("recovery", "duration", "TIME", "pause after a step that failed (default: half a step)"),
  { ...TO, default: null, help: "k8s://NAMESPACE or API URL of the swarm that sends the load (default: this machine)" },
  TOKEN_FILE,
  KUBE_CONTEXT,
  OPERATOR_KEY,
  { ...QUEUE, help: "let each step wait until the runs that were published earlier are over" },
  AGENTS,
  flag("json", "string", "[FILE]", "write the result as JSON, to stdout without a file", { bare: "-" }),
  flag("html", "string", "FILE", "write the result as a page with charts"),
  OBSERVE,
  OBSERVE_TOKEN,
  ...REQUEST,
  ...INPUTS,
  ...ENGINE,
  ...PUSH,
  logLevel("warn"),
] as const satisfies readonly OptionSpec[];
