// Stores runs on disk, for `--baseline last`. A run on this machine has no swarm to keep its history.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { LastRuns } from "../../summary/comparing/last-runs.ts";
import { checkAcceptable } from "../../summary/comparing/run-figures.ts";
import { withoutExamples, withoutSamples } from "../../summary/failures.ts";
import { readSummary } from "../../summary/read.ts";
import { checkWritable, destinationOf, writeAtomically } from "../output/atomic-file.ts";
import { chosenStateDir } from "../state-dir.ts";
import { warn } from "../warnings.ts";

/** Tests and loads that share a name have at most this many runs in all, so that those no longer in use are removed. */
const MAX_RUNS_OF_A_NAME = 500;

export class LocalRuns {
  readonly #root: string;
  readonly #io: Io;

  /** @throws LoadswarmError USAGE if runs cannot be stored, because every run would then pass for lack of a baseline */
  constructor(io: Io) {
    this.#io = io;
    try {
      this.#root = rootOf(io);
      mkdirSync(this.#root, { recursive: true, mode: 0o700 });
      checkWritable(destinationOf(join(this.#root, "run.json")));
    } catch (error) {
      const message = `--baseline last cannot keep runs in the state directory: ${fileReason(error, "write")}`;
      throw usageError(message, "Set LOADSWARM_STATE_DIR to a folder that you can write.", error);
    }
  }

  /**
   * Marks a kept run as accepted. Returns false if there is no such run.
   * @throws LoadswarmError RUN_FIXED if it cannot be a baseline, OUTPUT_FAILED
   */
  static accept(run: string, io: Io): boolean {
    const folders = existsSync(rootOf(io)) ? readdirSync(rootOf(io), { withFileTypes: true }) : [];
    for (const folder of folders.filter((one) => one.isDirectory())) {
      const found = runsIn(join(rootOf(io), folder.name), () => {}).findLast(({ summary }) => summary.run === run);
      if (found === undefined) continue;
      checkAcceptable(found.summary);
      try {
        writeAtomically(destinationOf(found.file), JSON.stringify({ ...found.summary, accepted: true }));
      } catch (error) {
        const message = `cannot write ${found.file}: ${fileReason(error, "write")}`;
        throw new LoadswarmError("OUTPUT_FAILED", message, "The run was not accepted.", error);
      }
      return true;
    }
    return false;
  }

  /** Returns the runs that have this name, the oldest first. */
  read(plan: string): Summary[] {
    const leftOut = (error: Error): void => warn(`a baseline is left out: ${error.message}`, this.#io);
    return runsIn(this.#folderOf(plan), leftOut).map(({ summary }) => summary);
  }

  /** Keeps a run that did not pass too, so that it can be accepted. */
  keep(summary: Summary): void {
    if (summary.state !== "finished" || summary.partial) return;
    const folder = this.#folderOf(summary.plan);
    try {
      mkdirSync(folder, { recursive: true });
      const file = join(folder, `${summary.startedAt?.replace(/\W/g, "")}.json`);
      writeAtomically(destinationOf(file), JSON.stringify(withoutExamples(withoutSamples(summary))));
      const last = new LastRuns(summary);
      for (const [i, one] of runsIn(folder, () => {})
        .reverse()
        .entries())
        if (!last.add(one.summary) || i >= MAX_RUNS_OF_A_NAME) rmSync(one.file, { force: true });
    } catch (error) {
      warn(`the run cannot be kept as a baseline in ${folder}: ${fileReason(error, "write")}`, this.#io);
    }
  }

  #folderOf(plan: string): string {
    const hash = createHash("sha256").update(plan).digest("hex").slice(0, 12);
    return join(this.#root, `${plan.replace(/\W+/g, "-").slice(0, 50)}-${hash}`);
  }
}

function rootOf(io: Io): string {
  return join(chosenStateDir(io), "baselines");
}

/** Returns the runs in a folder that can be read, the oldest first. */
function runsIn(folder: string, onError: (error: Error) => void): { file: string; summary: Summary }[] {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".json")) : [];
  return names.sort().flatMap((name) => {
    const file = join(folder, name);
    try {
      return [{ file, summary: readSummary(readFileSync(file, "utf8"), file) }];
    } catch (error) {
      onError(error as Error);
      return [];
    }
  });
}
