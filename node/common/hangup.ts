// Lets a command under `nohup` outlive its terminal. The shell sends SIGHUP to the whole process group, and the children
// of Node do not inherit that it is ignored.

let isIgnored = false;
let hangups = 0;

export function ignoreHangups(): void {
  isIgnored = true;
  process.on("SIGHUP", () => hangups++);
}

/** If this is true, a child process needs `detached`, which takes it out of the process group. */
export function ignoresHangups(): boolean {
  return isIgnored;
}

/** Repeats `work` if it fails during an ignored hangup. This is for a child process that cannot be detached. */
export async function despiteHangup<T>(work: () => Promise<T>, reset?: () => Promise<void>): Promise<T> {
  for (;;) {
    const before = hangups;
    try {
      return await work();
    } catch (error) {
      // Node may see the child's pipe close before it handles the signal.
      if (isIgnored) await new Promise((resolve) => setImmediate(resolve));
      if (hangups === before) throw error;
      await reset?.();
    }
  }
}
