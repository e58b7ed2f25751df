// Runs the command line as a user does, in a separate process, and returns its output and exit code.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MAIN } from "./program.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const NODE_COMPILE_CACHE = join(ROOT, "node_modules/.cache/node");

/** Tests use neither the developer's history, nor the hosts that the developer has allowed, nor the compiled tests. */
export const PRIVATE_FOLDERS = {
  LOADSWARM_HISTORY_RUNS: "0",
  XDG_STATE_HOME: join(tmpdir(), `loadswarm-test-state-${process.pid}`),
  XDG_CONFIG_HOME: join(tmpdir(), `loadswarm-test-config-${process.pid}`),
  LOADSWARM_COMPILED_TESTS: join(tmpdir(), `loadswarm-test-compiled-${process.pid}`),
};
// A test file that is started without the runner may compile scripts in its own process.
process.env["LOADSWARM_COMPILED_TESTS"] ??= PRIVATE_FOLDERS.LOADSWARM_COMPILED_TESTS;
process.once("exit", () => {
  for (const folder of [PRIVATE_FOLDERS.LOADSWARM_COMPILED_TESTS, PRIVATE_FOLDERS.XDG_STATE_HOME])
    rmSync(folder, { recursive: true, force: true });
});

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `loadswarm ARGS` in the repository's root. */
export function loadswarm(...args: string[]): Promise<Finished> {
  return finished(
    spawn(process.execPath, [MAIN, ...args], { cwd: ROOT, env: environment(), stdio: ["ignore", "pipe", "pipe"] }),
  );
}

/** Runs the program with no other variables than these and those that keep tests apart. */
export function loadswarmWith(env: NodeJS.ProcessEnv, ...args: string[]): Promise<Finished> {
  const options = { cwd: ROOT, env: { ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE, ...env } };
  return finished(spawn(process.execPath, [MAIN, ...args], { ...options, stdio: ["ignore", "pipe", "pipe"] }));
}

/** Runs `loadswarm ARGS` in a folder, with further variables. */
export function loadswarmIn(cwd: string, env: NodeJS.ProcessEnv, ...args: string[]): Promise<Finished> {
  const options = { cwd, env: { ...environment(), ...env } };
  return finished(spawn(process.execPath, [MAIN, ...args], { ...options, stdio: ["ignore", "pipe", "pipe"] }));
}

/** Runs a shell command in the repository's root. */
export function shell(line: string): Promise<Finished> {
  return finished(spawn("bash", ["-c", line], { cwd: ROOT, env: environment(), stdio: ["ignore", "pipe", "pipe"] }));
}

/** Runs a script of package.json, which must succeed. */
export async function npmRun(words: string): Promise<void> {
  // With this variable, a script that uses node:test would report in a binary format.
  const { code, stdout, stderr } = await shell(`env -u NODE_TEST_CONTEXT npm run -s ${words}`);
  assert.equal(code, 0, stdout.slice(-1500) + stderr.slice(-1400));
}

export function temporaryFolder(): string {
  return mkdtempSync(join(tmpdir(), "loadswarm-test-"));
}

function environment(): NodeJS.ProcessEnv {
  const own = Object.entries(process.env).filter(([name]) => !/^LOADSWARM_|^(https?|all|no)_proxy$/i.test(name));
  return { ...Object.fromEntries(own), ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE };
}

export function finished(child: ReturnType<typeof spawn>): Promise<Finished> {
  let stdout = "";
  let stderr = "";
  child.stdout!.on("data", (chunk) => (stdout += String(chunk)));
  child.stderr!.on("data", (chunk) => (stderr += String(chunk)));
  return new Promise((resolve) => child.once("close", (code) => resolve({ code, stdout, stderr })));
}
