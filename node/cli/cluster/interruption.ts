// Ends `up` or `down` at Ctrl-C, and says what is left in the cluster.

import { EXIT } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";

/** Runs `work` and resolves to the exit code. On Ctrl-C, prints the lines in `left`, which say what is left behind. */
export async function untilInterrupted(
  io: Io,
  left: readonly string[],
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const controller = new AbortController();
  const { promise, resolve } = Promise.withResolvers<number>();
  const undo = io.onInterrupt(() => {
    io.stderr.write(printableLines(`interrupted: ${left.join("\n  ")}\n`));
    resolve(EXIT.interrupted);
    controller.abort();
  });
  return Promise.race([promise, work(controller.signal)]).finally(undo);
}
