// Defines the options of `loadswarm breakpoint`.

import { INPUTS, REQUEST } from "../../loader/options/source-options.ts";
import type { OptionSpec } from "../../loader/options/spec.ts";
import { AGENTS, ENGINE, KUBE_CONTEXT, OPERATOR_KEY, TO, TOKEN_FILE, logLevel } from "./common-options.ts";
import { PUSH } from "./push-options.ts";

export const BREAKPOINT = [
  {
    name: "rate",
    type: "number",
    default: 50,
    min: 0.001,
    value: "START",
    help: "iterations per second in the first step",
    flagOnly: true,
  },
  { name: "max-rate", type: "number", default: 50_000, min: 0.001, value: "R", help: "never go above this rate" },
  {
    name: "vus",
    type: "integer",
    default: null,
    min: 1,
    value: "START",
    help: "users of a locustfile in the first step (default: 10)",
    flagOnly: true,
  },
  {
    name: "max-vus",
    type: "integer",
    default: null,
    min: 1,
    value: "N",
    help: "never go above this many users of a locustfile (default: 10000)",
    flagOnly: true,
  },
  { name: "step-duration", type: "duration", default: 10_000, min: 1000, value: "TIME", help: "length of each step" },
  {
    name: "recovery",
    type: "duration",
    default: null,
    value: "TIME",
    help: "pause after a step that failed (default: half a step)",
  },
  { ...TO, default: null, help: "k8s://NAMESPACE or API URL of the swarm that sends the load (default: this machine)" },
  TOKEN_FILE,
  KUBE_CONTEXT,
  OPERATOR_KEY,
  AGENTS,
  {
    name: "json",
    type: "string",
    default: null,
    bare: "-",
    value: "[FILE]",
    help: "write the result as JSON, to stdout without a file",
    flagOnly: true,
  },
  {
    name: "html",
    type: "string",
    default: null,
    value: "FILE",
    help: "write the result as a page with charts",
    flagOnly: true,
  },
  ...REQUEST,
  ...INPUTS,
  ...ENGINE,
  ...PUSH,
  logLevel("warn"),
] as const satisfies readonly OptionSpec[];
