#!/usr/bin/env node
// The `loadswarm` command of the installed package. This folder is plain JavaScript, so that Node 20 can run it.
// @ts-check

import module from "node:module";
import { pathToFileURL } from "node:url";
import { callSystem } from "../common/system-call.mjs";
import { isUnderNohup } from "./nohup.mjs";
import { program } from "./program.mjs";

const M_MMAP_THRESHOLD = -3;

const args = process.argv.slice(2);
const [command = ""] = args;
/** If this guess is wrong, it costs only a little time. */
const namesScript =
  ["run", "publish", "k6"].includes(command) && args.some((arg) => /^(?!https?:)[^-=]\S*\.[cm]?[jt]s$/.test(arg));
/** A shell passes these file descriptors for `<(…)` or `3>FILE`. `process.execve` would close them. */
const descriptors = Array.from(args.join(" ").matchAll(/\/(?:dev|proc\/self)\/fd\/(\d{1,3})\b/g), ([, fd]) =>
  Number(fd),
);
if (isUnderNohup()) {
  process.on("SIGHUP", () => {});
  // The program may run as a child of this process, where it could not find that out.
  process.env["LOADSWARM_NOHUP"] = "1";
}
try {
  const { node, main, env } = await program((text) => process.stderr.write(`loadswarm: ${text}\n`));
  // Agents use other V8 flags, so they need a separate compile cache (see node/cli/heap.ts).
  if (command === "agent") env["NODE_COMPILE_CACHE"] += "/agent";
  const hasExecve = process.platform !== "win32" && process.execve !== undefined;
  const canReplace = hasExecve && process.send === undefined && descriptors.every((fd) => fd <= 2);
  if (node === process.execPath) {
    // malloc has read its variable when this process started, so only children get the setting from there.
    if (process.platform === "linux" && process.env["MALLOC_MMAP_THRESHOLD_"] === undefined)
      callSystem("libc.so.6", "mallopt", M_MMAP_THRESHOLD, Number(env["MALLOC_MMAP_THRESHOLD_"]));
    Object.assign(process.env, env);
    module.enableCompileCache(env["NODE_COMPILE_CACHE"]);
    if (namesScript && main.endsWith(".mjs") && process.env["LOADSWARM_NOHUP"] === undefined)
      await import(new URL("engine-sandbox-start-spares.mjs", pathToFileURL(main)).href);
    await import(pathToFileURL(main).href);
  } else if (canReplace) {
    process.execve?.(node, [node, main, ...args], { ...process.env, ...env });
  } else await supervise(node, [main, ...args], { ...process.env, ...env });
} catch (error) {
  process.stderr.write(`loadswarm: ${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}

/**
 * Runs the program as a child that gets this process's signals and gives it its exit code. The IPC channel carries no
 * data. It closes if this process is killed, and the child then stops its load.
 * @param {string} node
 * @param {string[]} argv
 * @param {NodeJS.ProcessEnv} env
 */
async function supervise(node, argv, env) {
  const [{ spawn }, { constants }] = await Promise.all([import("node:child_process"), import("node:os")]);
  const length = 1 + Math.max(2, ...descriptors);
  const passed = Array.from({ length }, (_, fd) => (fd <= 2 ? "inherit" : descriptors.includes(fd) ? fd : "ignore"));
  const child = spawn(node, argv, { env, stdio: [...passed, "ipc"] });
  // Forward signals, except on Windows, where the child gets Ctrl-C itself and `kill` would end it immediately.
  for (const signal of /** @type {const} */ (["SIGINT", "SIGTERM", "SIGHUP"]))
    process.on(signal, () => process.platform === "win32" || child.kill(signal));
  child.on("error", (error) => {
    process.stderr.write(`loadswarm: cannot start ${node}: ${error.message}\n`);
    process.exit(1);
  });
  child.on("exit", (code, signal) => process.exit(signal === null ? code : 128 + constants.signals[signal]));
}
