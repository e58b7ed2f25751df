// Runs esbuild. Its child process is stopped when idle, because it would otherwise hold memory until we exit.

import { type BuildOptions, type BuildResult, build as buildOnce, type SameShape, stop } from "esbuild";
import { despiteHangup } from "./hangup.ts";

/** esbuild stops after this idle time. The gaps between one script's builds are shorter, so they share a process. */
const IDLE_MS = 50;

let running = 0;
let idle: NodeJS.Timeout | undefined;

export async function build<T extends BuildOptions>(options: SameShape<BuildOptions, T>): Promise<BuildResult<T>> {
  running++;
  clearTimeout(idle);
  try {
    return await despiteHangup(() => buildOnce(options), stop);
  } finally {
    if (--running === 0) idle = setTimeout(() => void stop(), IDLE_MS).unref();
  }
}

/** Stops esbuild now. A caller that is about to compute for long would keep the timer from doing that. */
export async function stopIfIdle(): Promise<void> {
  if (running === 0) await stop();
}
