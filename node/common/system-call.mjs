// Calls a function of the operating system that only tunes the process, and that Node does not offer. It is plain
// JavaScript, because the launcher uses it too.
// @ts-check

/**
 * Does nothing if the library or `node:ffi` is not available.
 * @param {string} library
 * @param {string} name
 * @param {number[]} values
 */
export function callSystem(library, name, ...values) {
  const { emitWarning } = process;
  // Node warns that `node:ffi` is experimental, which a user can do nothing about.
  process.emitWarning = () => {};
  try {
    const int = /** @type {const} */ ("i32");
    const signatures = { [name]: { arguments: values.map(() => int), return: int } };
    process
      .getBuiltinModule("node:ffi")
      .dlopen(library, signatures)
      .functions[name]?.(...values);
  } catch {
    // The process works without the tuning.
  } finally {
    process.emitWarning = emitWarning;
  }
}
