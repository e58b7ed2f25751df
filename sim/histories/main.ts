// Implements `npm run sim:histories`, which executes random histories of runs and faults and reports violated
// guarantees.
//
// The kinds are calm (joins and leaves), crash, cut (partitions and pauses), apart (two swarms meet), restart (most
// agents restart with their state), queue (runs take turns) and refuse (agents refuse runs).
// invariants.ts lists the known defects that are tolerated.

import process from "node:process";
import { parseArgs } from "node:util";
import { EXIT, LoadswarmError } from "../../node/common/errors.ts";
import { type Kind, KINDS } from "./history.ts";
import type { Execution } from "./run.ts";
import { shrink } from "./shrink.ts";
import { replay, type Trial, runTrial } from "./trial.ts";

const USAGE = `npm run -s sim:histories -- [--seeds K] [--from SEED] [--kind ${KINDS.join("|")}] [--without NUMBER,…]

Executes K random histories of each kind, or of the given kind. In a history, several runs are published and stopped
on random agents while agents join and leave (calm), crash (crash), are partitioned or paused (cut), or while two
swarms meet (apart). Prints one line per violated guarantee, with a command that replays the history with as few
actions as possible. Exit code 1 if a guarantee was violated.

If only one history is selected, its timeline is printed.

--without  Omits the actions with these numbers from the history.
`;

function parseTrials(argv: readonly string[]): Trial[] | null {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      seeds: { type: "string", default: "100" },
      from: { type: "string", default: "1" },
      kind: { type: "string" },
      without: { type: "string" },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help === true) return null;
  const kinds = values.kind === undefined ? KINDS : [kindOf(values.kind)];
  const [seeds, from] = [integerFlag("seeds", values.seeds, 1), integerFlag("from", values.from, 0)];
  const without = values.without?.split(",").map((text) => integerFlag("without", text, 1)) ?? [];
  // The trials are ordered by seed, so that every kind of history is covered early.
  return Array.from({ length: seeds }, (_, i) => kinds.map((kind) => ({ kind, seed: from + i, without }))).flat();
}

function kindOf(text: string): Kind {
  const kind = KINDS.find((one) => one === text);
  if (kind !== undefined) return kind;
  throw new LoadswarmError("USAGE", `--kind: unknown kind ${text}`, `Choose one of ${KINDS.join(", ")}.`);
}

function integerFlag(flag: string, text: string, min: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= min) return number;
  throw new LoadswarmError("USAGE", `--${flag}: ${text} is not an integer of at least ${min}`, USAGE);
}

function runAll(trials: readonly Trial[]): void {
  let [found, runs, arrivals] = [0, 0, 0];
  for (const trial of trials) {
    const { findings, execution } = runTrial(trial);
    if (execution !== null) {
      runs += execution.runs.length;
      arrivals += execution.world.target.timesMs.length;
      if (trials.length === 1) printTimeline(execution);
    }
    found += findings.length;
    for (const { guarantee, detail } of findings) {
      const replayHint = trials.length === 1 ? "" : `; replay: ${replay(shrink(trial, guarantee))}`;
      process.stdout.write(`${trial.kind} ${trial.seed}: ${guarantee}: ${detail}${replayHint}\n`);
    }
  }
  process.stdout.write(
    `${trials.length} histories with ${runs} runs and ${arrivals} arrivals: ${found || "no"} violations\n`,
  );
  process.exitCode = found === 0 ? EXIT.pass : EXIT.internal;
}

function printTimeline({ history, timeline }: Execution): void {
  const { agents, apart } = history;
  process.stdout.write(`${agents} agents${apart > 0 ? `, and ${apart} in a separate swarm` : ""}\n`);
  for (const { atMs, text } of timeline) process.stdout.write(`${(atMs / 1000).toFixed(2).padStart(8)} s  ${text}\n`);
}

try {
  const wanted = parseTrials(process.argv.slice(2));
  if (wanted === null) process.stdout.write(USAGE);
  else runAll(wanted);
} catch (error) {
  const isUsage = error instanceof TypeError || error instanceof LoadswarmError;
  if (!isUsage) throw error;
  process.stderr.write(`${error.message}\n  ${error instanceof LoadswarmError ? error.hint : USAGE}\n`);
  process.exitCode = EXIT.invalid;
}
