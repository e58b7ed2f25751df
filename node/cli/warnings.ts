// Prints the warnings and notes of commands.

import type { Io } from "../common/io.ts";
import { printable } from "../common/printable.ts";
import type { Warning } from "../loader/source.ts";
import { formatDiagnostics } from "../plan/syntax/diagnostics.ts";

export function warn(warning: string, io: Pick<Io, "stderr">): void {
  io.stderr.write(`warning: ${printable(warning)}\n`);
}

/** Says what the command is doing. */
export function note(text: string, io: Pick<Io, "stderr">): void {
  io.stderr.write(`${printable(text)}\n`);
}

/** Prints a loader warning, with its file and line if they are known. */
export function printWarning(warning: string | Warning, io: Pick<Io, "stderr">): void {
  const {
    file,
    line,
    column = 1,
    path = "",
    message,
  } = typeof warning === "string" ? ({ message: warning } as Warning) : warning;
  if (file === undefined) warn(message, io);
  else
    warn(line === undefined ? `${file}: ${message}` : formatDiagnostics(file, [{ line, column, path, message }]), io);
}
