// Runs `loadswarm run` as a separate process against the benchmark's nginx, and returns its summary and its cost.

import { readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import type { Summary } from "../../node/core/summary-type.ts";
import { installedCommand } from "../installed.ts";
import { count } from "../options.ts";
import { type Cost, type Listener, measure } from "../peers/measure.ts";
import { cores, type Pin, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { write } from "../peers/scripts.ts";
import { Target } from "../peers/target.ts";

const GRACE_MS = 60_000;

export interface Steady {
  readonly url: string;
  readonly rate: number;
  readonly seconds: number;
  readonly precision: string;
}

export interface OursOptions extends Listener {
  readonly target: Target;
  readonly pin: Pin;
  /** These flags are passed to Node and not to loadswarm. */
  readonly nodeFlags?: readonly string[];
}

/** Returns the options of a benchmark at a constant rate. */
export function steadyOptions(usualSeconds: number, usualRate = 20_000) {
  return { rate: count(usualRate, 400), seconds: count(usualSeconds, 2), precision: (text = "normal") => text };
}

export interface Result {
  readonly summary: Summary;
  readonly cost: Cost;
}

/** Runs a constant rate on one load thread. `more` has further keys of the scenario. */
export function runOurs({ url, rate, seconds, precision }: Steady, options: OursOptions, more = {}): Promise<Result> {
  const scenario = { executor: "constant-arrival-rate", rate, flow: [{ get: "/" }], ...more };
  return runScenario(scenario, seconds, options, { target: url, precision });
}

/** Runs a plan with one scenario on one load thread. `more` has further keys of the plan. */
export function runScenario(scenario: object, seconds: number, options: OursOptions, more = {}): Promise<Result> {
  const { folder, urls, authority } = options.target;
  const scenarios = { one: { duration: `${seconds}s`, gracefulStop: "5s", ...scenario } };
  const plan = { name: "bench", target: urls.plain, scenarios, ...more };
  const tls = plan.target.startsWith("https:") ? { tls: { ca: basename(authority) } } : {};
  return runFile([write(folder, "plan.json", JSON.stringify({ ...plan, ...tls }))], seconds, options);
}

/** `args` name a plan or a script that lasts `seconds`. */
export async function runFile(args: readonly string[], seconds: number, options: OursOptions): Promise<Result> {
  const { folder } = options.target;
  const json = join(folder, "summary.json");
  rmSync(json, { force: true });
  const argv = pinned(options.pin, [
    ...installedCommand(options.nodeFlags),
    "run",
    ...args,
    "--workers",
    "1",
    "--json",
    json,
  ]);
  const before = await options.target.counted();
  const cost = await measure({ argv, cwd: folder }, seconds * 1000 + GRACE_MS, options);
  // Asking for the count is a request too.
  if ((await options.target.counted()) === before + 1) throw new Error(`loadswarm run sent no request: ${cost.output}`);
  try {
    return { summary: JSON.parse(readFileSync(json, "utf8")) as Summary, cost };
  } catch (cause) {
    throw new Error(`loadswarm run gave no summary: ${cost.output}`, { cause });
  }
}

/** Starts nginx on one core for as long as `use` takes, and leaves the other core to loadswarm. */
export async function withTarget<T>(use: (options: OursOptions) => Promise<T>): Promise<T> {
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    return await use({ target, pin: pins.generator });
  } finally {
    await target.stop();
  }
}
