// Defines the entries of a plan's `files` that are no files of the user.

/** Holds the files of a test that has more of them than a plan may list. */
export const PACKED_FILES = "(packed files)";
/** Holds the certificates of the authorities that the user has added, after a line with the variables that name them. */
export const AUTHORITIES = "(authorities)";
/** Holds the name of the user's time zone, and after that line its rules, as in /usr/share/zoneinfo. */
export const TIME_ZONE = "(time zone)";
/** This folder holds what is installed beside a test on the user's machine, such as JMeter's plug-ins. */
export const INSTALLED = ".loadswarm/installed/";
/** Each file in this folder holds a Python package, in the format of `packed`. */
export const PYTHON_PACKAGES = `${INSTALLED}python/`;
/** These packages have a .pth file, or Locust's own libraries import them. So they are loaded before Locust. */
export const PYTHON_PACKAGES_AT_START = `${PYTHON_PACKAGES}at-start/`;
/** These packages are compiled, and each is in the format of engine/child/archive.ts. */
export const COMPILED_PACKAGES = `${PYTHON_PACKAGES}compiled/`;
/** An agent lists its platform among its Python packages under this name, if compiled packages can travel to it. */
export const PYTHON_PLATFORM = "(platform)";

type Files = readonly (readonly [name: string, bytes: Uint8Array])[];

/** Returns a line of JSON with each name and size, followed by the contents. */
export function packed(files: Files): Uint8Array {
  const index = JSON.stringify(files.map(([name, bytes]) => [name, bytes.length]));
  return Buffer.concat([Buffer.from(`${index}\n`), ...files.map(([, bytes]) => bytes)]);
}

/** Returns false for a name that would leave the folder in which it is unpacked. */
export function isPackedName(name: unknown): name is string {
  return typeof name === "string" && name.split("/").every((part) => !/^\.{0,2}$|[\\\0]/.test(part));
}

/** @throws Error if the index is damaged, or has a name that would leave the folder of the run */
export function unpacked(bytes: Buffer, maxFiles: number): Files {
  let at = bytes.indexOf("\n") + 1;
  const index: unknown = JSON.parse(bytes.toString("utf8", 0, at));
  if (!Array.isArray(index) || index.length > maxFiles) throw new Error("the packed files have no valid index");
  return index.map(([name, size]) => {
    if (!isPackedName(name) || !Number.isInteger(size) || size < 0 || at + size > bytes.length)
      throw new Error("the packed files have an invalid name or size");
    at += size;
    return [name, bytes.subarray(at - size, at)];
  });
}
