// Guards stdout and stderr, so that no command can pass control characters from a plan, a file or a peer to a terminal.

import { printableLines } from "../../common/printable.ts";

const ORIGINALS = new WeakMap<NodeJS.WritableStream, NodeJS.WritableStream>();

/**
 * Wraps the stream so that it escapes every control character except the line feed. Callers must still pass names
 * through `printable`, because the wrapper cannot tell a line feed inside a name from the end of a line.
 */
export function guarded<S extends NodeJS.WritableStream>(stream: S): S {
  const write = (text: string, ...rest: []): boolean => stream.write(printableLines(String(text)), ...rest);
  const view = new Proxy(stream, { get: (target, key) => (key === "write" ? write : Reflect.get(target, key)) });
  ORIGINALS.set(view, stream);
  return view;
}

/** Returns the stream behind the guard, for output that has its own colours or cursor movements and is already safe. */
export function unguarded<S extends NodeJS.WritableStream>(stream: S): S {
  return (ORIGINALS.get(stream) as S | undefined) ?? stream;
}
