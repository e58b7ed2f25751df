// Reads the options of `npm run bench -- swarm`, which the usage in bench/main.ts describes.

import { parseArgs } from "node:util";
import { sized } from "../options.ts";

/** The target for an agent's overhead is stated at this rate. */
const RATE_PER_AGENT = 60;

export interface Options {
  readonly agents: number;
  readonly first: number;
  readonly rate: number;
  readonly seconds: number;
  readonly idle: number;
  readonly kill: number;
  readonly join: number;
  readonly perProcess: number;
  readonly delay: number;
  readonly files: boolean;
  readonly script: boolean;
  readonly slower: number;
  readonly logs: string | undefined;
}

export function optionsOf(args: string[]): Options {
  const text = { type: "string" } as const;
  const numbers = {
    agents: text,
    first: text,
    rate: text,
    seconds: text,
    idle: text,
    kill: text,
    join: text,
    slower: text,
    delay: text,
    "per-process": text,
  };
  const { values } = parseArgs({
    args,
    options: {
      ...numbers,
      logs: text,
      files: { type: "boolean", default: false },
      script: { type: "boolean", default: false },
    },
  });
  const whole = (name: keyof typeof numbers, usual: number, min: number): number => {
    const value = Number(values[name] ?? usual);
    if (Number.isInteger(value) && value >= min) return value;
    throw new Error(`--${name} must be a whole number of at least ${min}`);
  };
  const perProcess = whole("per-process", 1, 1);
  const [agents, kill, join] = [whole("agents", sized(6, 2 * perProcess), 2), whole("kill", 0, 0), whole("join", 0, 0)];
  const first = Math.min(agents, whole("first", agents, 1));
  if (agents === perProcess || [agents, first, kill, join].some((count) => count % perProcess !== 0))
    throw new Error(
      "--agents, --first, --kill and --join must be multiples of --per-process, with at least two processes",
    );
  if (values.script && (values.files || values.delay !== undefined))
    throw new Error("--files and --delay change the plan, so they cannot be combined with --script");
  if (2 * kill >= agents) throw new Error("--kill must leave more than half of the agents, or they have no quorum");
  return {
    agents,
    first,
    rate: whole("rate", RATE_PER_AGENT * agents, 1),
    seconds: whole("seconds", sized(45, 5), 5),
    idle: whole("idle", sized(20, 1), 0),
    kill,
    join,
    perProcess,
    delay: whole("delay", 0, 0),
    files: values.files,
    script: values.script,
    slower: whole("slower", 1, 1),
    logs: values.logs,
  };
}
