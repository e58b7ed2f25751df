// Stores runs that passed on disk, for `--baseline last`. A run on this machine has no swarm to keep its history.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { SEARCHED_RUNS } from "../../summary/baseline.ts";
import { withoutSamples } from "../../summary/failures.ts";
import { readSummary } from "../../summary/read.ts";
import { checkWritable, destinationOf, writeAtomically } from "../output/atomic-file.ts";
import { defaultStateDir } from "../state-dir.ts";
import { warn } from "../warnings.ts";

export class LocalRuns {
  readonly #root: string;
  readonly #io: Io;

  /** @throws LoadswarmError USAGE if runs cannot be stored, because every run would then pass for lack of a baseline */
  constructor(io: Io) {
    this.#io = io;
    try {
      this.#root = join(io.env["LOADSWARM_STATE_DIR"] || defaultStateDir(io), "baselines");
      mkdirSync(this.#root, { recursive: true, mode: 0o700 });
      checkWritable(destinationOf(join(this.#root, "run.json")));
    } catch (error) {
      const message = `--baseline last cannot keep runs in the state directory: ${fileReason(error, "write")}`;
      throw usageError(message, "Set LOADSWARM_STATE_DIR to a folder that you can write.", error);
    }
  }

  /** Returns the runs of a test, the oldest first. */
  read(plan: string): Summary[] {
    return this.#filesOf(plan).flatMap((file) => {
      try {
        return [readSummary(readFileSync(file, "utf8"), file)];
      } catch (error) {
        warn(`a baseline is left out: ${(error as Error).message}`, this.#io);
        return [];
      }
    });
  }

  keep(summary: Summary): void {
    if (summary.outcome?.result !== "passed") return;
    const folder = this.#folderOf(summary.plan);
    try {
      mkdirSync(folder, { recursive: true });
      const file = join(folder, `${summary.startedAt?.replace(/\W/g, "")}.json`);
      writeAtomically(destinationOf(file), JSON.stringify(withoutSamples(summary)));
      for (const old of this.#filesOf(summary.plan).slice(0, -SEARCHED_RUNS)) rmSync(old, { force: true });
    } catch (error) {
      warn(`the run cannot be kept as a baseline in ${folder}: ${fileReason(error, "write")}`, this.#io);
    }
  }

  #folderOf(plan: string): string {
    const hash = createHash("sha256").update(plan).digest("hex").slice(0, 12);
    return join(this.#root, `${plan.replace(/\W+/g, "-").slice(0, 50)}-${hash}`);
  }

  #filesOf(plan: string): string[] {
    const folder = this.#folderOf(plan);
    const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".json")) : [];
    return names.sort().map((name) => join(folder, name));
  }
}
