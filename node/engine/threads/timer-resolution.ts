// Asks Windows for timers of 1 ms, as Go's runtime does. With the default of 15.6 ms, iterations would start in bursts,
// and a thread would take its late timers for pauses.

/** The request holds for this process until it ends. */
export function raiseTimerResolution(): void {
  const { emitWarning } = process;
  // Node warns that `node:ffi` is experimental, which a user can do nothing about.
  process.emitWarning = () => {};
  try {
    const signatures = { timeBeginPeriod: { arguments: ["u32"], return: "u32" } } as const;
    process.getBuiltinModule("node:ffi").dlopen("winmm.dll", signatures).functions.timeBeginPeriod(1);
  } catch {
    // The load is then less even, which the summary shows as its pacing error.
  } finally {
    process.emitWarning = emitWarning;
  }
}
