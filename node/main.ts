#!/usr/bin/env node
// This is the program's entry point. It imports nothing large until the command is known.

import { enableCompileCache } from "node:module";
import { ignoreHangups } from "./common/hangup.ts";
import { isUnderNohup } from "./package/nohup.mjs";

/** The process exits this long after its output is read, so that a handle left open cannot hang a pipeline. */
const LINGER_MS = 2000;

/** Copies of `EXIT.internal` and `EXIT.interrupted`, which must not be imported before the compile cache is enabled. */
const INTERNAL = 1;
const INTERRUPTED = 130;

if (isUnderNohup()) ignoreHangups();
// The variable is no option, so the command must not read it as one.
delete process.env["LOADSWARM_NOHUP"];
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
const [{ cli }, { flushed, processIo }] = await Promise.all([
  import("./cli/cli.ts"),
  import("./common/io.ts"),
  import("./tools/table.ts"),
]);
const io = processIo();
const code = await cli(process.argv.slice(2), io);
process.exitCode ??= code;
// Exiting would discard what a full pipe has not taken yet, so only a signal ends this wait.
const undo = io.onInterrupt(() => process.exit(INTERRUPTED));
await Promise.all([flushed(process.stdout), flushed(process.stderr)]);
undo();
// A user who has interrupted the command does not want to wait for open handles.
if (code === INTERRUPTED) process.exit();
setTimeout(() => process.exit(), LINGER_MS).unref();
