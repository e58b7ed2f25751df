// Prints what a script logs while it runs in a sandbox of the command line.

import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import type { LogLine } from "../../engine/resources.ts";

export function printLogLine({ level, text }: LogLine, io: Pick<Io, "stderr" | "onScriptLog">): void {
  if (io.onScriptLog !== undefined) return io.onScriptLog({ level, text });
  // As in k6, console.debug is hidden. `loadswarm debug` shows it.
  if (level === "debug") return;
  io.stderr.write(`${level.toUpperCase()} ${text.split("\n").map(printable).join("\n  ")}\n`);
}
