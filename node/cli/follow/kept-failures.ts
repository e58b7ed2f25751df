// Keeps the failures of the latest runs whose agents end with the command, so that `loadswarm failures` finds them.

import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { FailureReport } from "../../common/exchange-schema.ts";
import type { Io } from "../../common/io.ts";
import { orElse } from "../../common/or-else.ts";
import { chosenStateDir } from "../state-dir.ts";

export const MAX_KEPT_RUNS = 20;
/** The latest run is kept whatever its size, which the limits of the recording bound. */
export const MAX_KEPT_BYTES = 32_000_000;

const folderOf = (io: Io): string => join(chosenStateDir(io), "failures");

/** A file's name begins with the time at which it was written, so the latest comes first. */
function filesIn(folder: string): string[] {
  return readdirSync(folder)
    .sort()
    .reverse()
    .map((name) => join(folder, name));
}

/** Returns false if the state folder cannot be written. A run does not depend on it, so that is no error. */
export function keepFailures(report: FailureReport, io: Io): boolean {
  return orElse(() => {
    const folder = folderOf(io);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const time = String(Math.round(1000 * (performance.timeOrigin + performance.now())));
    const file = join(folder, `${time}-${process.pid}.json`);
    // Unlike an output, this is not worth a wait for the disk. A reader skips a file that a crash has damaged.
    writeFileSync(`${file}.tmp`, JSON.stringify(report), { mode: 0o600, flag: "wx" });
    renameSync(`${file}.tmp`, file);
    let usedBytes = 0;
    for (const [i, other] of [file, ...filesIn(folder).filter((one) => one !== file)].entries()) {
      usedBytes += statSync(other, { throwIfNoEntry: false })?.size ?? 0;
      if (i > 0 && (i >= MAX_KEPT_RUNS || usedBytes > MAX_KEPT_BYTES)) rmSync(other, { force: true });
    }
    return true;
  }, false);
}

/** Returns the latest kept run that `isWanted` accepts. */
export async function keptFailures(
  isWanted: (report: FailureReport) => boolean,
  io: Io,
): Promise<FailureReport | undefined> {
  // A run only writes, so it does not load the validator.
  const { readFailureReport } = await import("../../summary/read.ts");
  return orElse(() => filesIn(folderOf(io)), [])
    .values()
    .flatMap((file) => orElse(() => [readFailureReport(readFileSync(file, "utf8"), file)!], []))
    .find((report) => report !== null && isWanted(report));
}
