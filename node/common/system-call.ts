// Calls a function of the operating system that only tunes the process, and that Node does not offer.

/** Does nothing if the library or `node:ffi` is not available. */
export function callSystem(library: string, name: string, argument: number): void {
  const { emitWarning } = process;
  // Node warns that `node:ffi` is experimental, which a user can do nothing about.
  process.emitWarning = () => {};
  try {
    const signatures = { [name]: { arguments: ["u32"], return: "u32" } } as const;
    process.getBuiltinModule("node:ffi").dlopen(library, signatures).functions[name]!(argument);
  } catch {
    // The process works without the tuning.
  } finally {
    process.emitWarning = emitWarning;
  }
}
