// Runs esbuild, whose process would otherwise hold its memory for as long as ours runs.

import { type BuildOptions, type BuildResult, build as buildOnce, type SameShape, stop } from "esbuild";

/** The builds of one script follow each other within this time, so they share a process. */
const IDLE_MS = 50;

let running = 0;
let idle: NodeJS.Timeout | undefined;

export async function build<T extends BuildOptions>(options: SameShape<BuildOptions, T>): Promise<BuildResult<T>> {
  running++;
  clearTimeout(idle);
  try {
    return await buildOnce(options);
  } finally {
    if (--running === 0) idle = setTimeout(() => void stop(), IDLE_MS).unref();
  }
}
