// `npm run sim:histories`: plays random histories of runs and faults, and tells which promises were broken.

import process from "node:process";
import { parseArgs } from "node:util";
import { EXIT, LoadswarmError } from "../../node/common/errors.ts";
import { type Kind, KINDS } from "./history.ts";
import type { Played } from "./run.ts";
import { shrink } from "./shrink.ts";
import { replay, type Trial, tryHistory } from "./trial.ts";

const USAGE = `npm run -s sim:histories -- [--seeds K] [--from SEED] [--kind ${KINDS.join("|")}] [--without NUMBER,…]

Plays K histories of each kind (or that one): runs at once and one after another, published and stopped anywhere, while
agents come and go (calm), crash (crash), are cut off or stand still (cut), and while two swarms meet (apart). Prints a line
for each broken promise with the command that plays it again, with as little as still breaks it. Exit code 1 if there was one.

One history alone is told in full.

--without  Leaves out what has these numbers in the history.
`;

function wishes(argv: readonly string[]): Trial[] | null {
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
  const [seeds, from] = [whole("seeds", values.seeds, 1), whole("from", values.from, 0)];
  const without = values.without?.split(",").map((text) => whole("without", text, 1)) ?? [];
  // Seed by seed, so that every kind has been seen soon.
  return Array.from({ length: seeds }, (_, i) => kinds.map((kind) => ({ kind, seed: from + i, without }))).flat();
}

function kindOf(text: string): Kind {
  const kind = KINDS.find((one) => one === text);
  if (kind !== undefined) return kind;
  throw new LoadswarmError("USAGE", `--kind: there is no ${text}`, `Choose one of ${KINDS.join(", ")}.`);
}

function whole(flag: string, text: string, least: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= least) return number;
  throw new LoadswarmError("USAGE", `--${flag}: ${text} is not a whole number from ${least} on`, USAGE);
}

function playAll(trials: readonly Trial[]): void {
  let [found, runs, arrivals] = [0, 0, 0];
  for (const trial of trials) {
    const { findings, played } = tryHistory(trial);
    if (played !== null) {
      runs += played.runs.length;
      arrivals += played.world.target.timesMs.length;
      if (trials.length === 1) tell(played);
    }
    found += findings.length;
    for (const { promise, detail } of findings) {
      const again = trials.length === 1 ? "" : `; again: ${replay(shrink(trial, promise))}`;
      process.stdout.write(`${trial.kind} ${trial.seed}: ${promise}: ${detail}${again}\n`);
    }
  }
  process.stdout.write(
    `${trials.length} histories with ${runs} runs and ${arrivals} arrivals: ${found || "no"} broken promises\n`,
  );
  process.exitCode = found === 0 ? EXIT.pass : EXIT.internal;
}

function tell({ history, timeline }: Played): void {
  const { agents, apart } = history;
  process.stdout.write(`${agents} agents${apart > 0 ? `, and ${apart} that they have not met` : ""}\n`);
  for (const { atMs, text } of timeline) process.stdout.write(`${(atMs / 1000).toFixed(2).padStart(8)} s  ${text}\n`);
}

try {
  const wanted = wishes(process.argv.slice(2));
  if (wanted === null) process.stdout.write(USAGE);
  else playAll(wanted);
} catch (error) {
  const isUsage = error instanceof TypeError || error instanceof LoadswarmError;
  if (!isUsage) throw error;
  process.stderr.write(`${error.message}\n  ${error instanceof LoadswarmError ? error.hint : USAGE}\n`);
  process.exitCode = EXIT.invalid;
}
