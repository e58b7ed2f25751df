// Starts the process of a sandbox, or hands out one that was started ahead of time. A process knows nothing of its script
// until it gets its first message.

import { type ChildProcess, fork } from "node:child_process";
import type { Socket } from "node:net";
import { ignoresHangups } from "../../common/hangup.ts";
import { mayHaveTimestamps } from "../../timing/kernel-timestamps.ts";
import { restrictionsOf } from "./restrictions.ts";

/**
 * A spare that has not been taken by then is ended, because it holds 50 MB. With a lower value, a busy machine would start
 * its sandboxes twice.
 */
const MAX_SPARE_MS = 3000;

/** The spare processes, by `keyOf`. They are global because start-spares.ts has a bundle of its own. */
const spares: Map<string, ChildProcess> = ((globalThis as Record<symbol, Map<string, ChildProcess>>)[
  Symbol.for("loadswarm.spareSandboxes")
] ??= new Map());

export function forkSandbox(hasNetwork: boolean): ChildProcess {
  const key = keyOf(hasNetwork);
  const spare = spares.get(key);
  spares.delete(key);
  if (spare?.connected !== true || spare.exitCode !== null || spare.signalCode !== null) return start(hasNetwork);
  for (const handle of handlesOf(spare)) handle?.ref();
  return spare;
}

export function startSpareSandbox(hasNetwork: boolean): void {
  // Its replacement will fail in the same way, and report that.
  const spare = start(hasNetwork).on("error", () => {});
  for (const handle of handlesOf(spare)) handle?.unref();
  const key = keyOf(hasNetwork);
  spares.set(key, spare);
  setTimeout(() => {
    if (spares.get(key) !== spare) return;
    spares.delete(key);
    spare.kill("SIGKILL");
  }, MAX_SPARE_MS).unref();
}

/** Returns all that a sandbox's restrictions depend on and that a command could still change. */
function keyOf(hasNetwork: boolean): string {
  return JSON.stringify([hasNetwork, hasNetwork && mayHaveTimestamps(), ignoresHangups(), process.env]);
}

function start(hasNetwork: boolean): ChildProcess {
  const { execArgv, env, cwd } = restrictionsOf(hasNetwork);
  return fork(new URL("./main.ts", import.meta.url), [], {
    execArgv: [...execArgv],
    env: { ...env },
    cwd,
    detached: ignoresHangups(),
    serialization: "advanced",
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
}

function handlesOf(child: ChildProcess): ({ ref(): void; unref(): void } | null | undefined)[] {
  return [child, child.channel, child.stderr as Socket | null];
}
