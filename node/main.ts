#!/usr/bin/env node
// This is the program's entry point. It imports nothing large until the command is known.

import { enableCompileCache } from "node:module";

/** The process exits this long after the command ends, so that a handle left open cannot hang a pipeline. */
const LINGER_MS = 2000;

/** Copies of `EXIT.internal` and `EXIT.interrupted`, which must not be imported before the compile cache is enabled. */
const INTERNAL = 1;
const INTERRUPTED = 130;

enableCompileCache();
(await import("./common/own-modules.ts")).resolveOwnModulesDirectly();
// Keep running when stdout fails, because the command may still have results to write to files. A closed pipe
// (`loadswarm run … | head -1`) or a closed terminal does not count as an error.
let hasStdoutFailed = false;
process.stderr.on("error", () => {});
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (hasStdoutFailed || error.code === "EPIPE" || (error.code === "EIO" && process.stdout.isTTY)) return;
  hasStdoutFailed = true;
  process.stderr.write(`loadswarm: cannot write to stdout: ${error.message}\n`);
  process.exitCode = INTERNAL;
});
// If a parent process started this one with an IPC channel, as the library does, stop when the channel closes. It
// closes when the parent dies, and nothing else would stop the load.
if (process.send !== undefined) {
  const stop = (): unknown => process.emit("SIGTERM", "SIGTERM") || process.exit(INTERRUPTED);
  if (process.connected) process.once("disconnect", stop);
  else stop();
  process.channel?.unref();
}
const [{ cli }, { processIo }] = await Promise.all([
  import("./cli/cli.ts"),
  import("./common/io.ts"),
  import("./tools/table.ts"),
]);
const code = await cli(process.argv.slice(2), processIo());
process.exitCode ??= code;
// A user who has interrupted the command does not want to wait for open handles.
if (code === INTERRUPTED) process.exit();
setTimeout(() => process.exit(), LINGER_MS).unref();
