// Names the functions of Node's `fs` that would write a file, which no test can do.

export const FILE_WRITES: readonly string[] =
  "appendFile copyFile cp createWriteStream mkdir mkdtemp rename truncate write writeFile".split(" ");

/** `flags` is the second argument of the call. */
export function isFileWrite(name: string, flags: unknown): boolean {
  return FILE_WRITES.includes(name) || (name === "open" && typeof flags === "string" && /[wa+]/.test(flags));
}
