// Wraps stdout and stderr so that control characters from a plan, a file or a peer cannot reach the terminal.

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

/** Returns the stream that `guarded` wrapped. Use it for trusted output that has colours or cursor movements. */
export function unguarded<S extends NodeJS.WritableStream>(stream: S): S {
  return (ORIGINALS.get(stream) as S | undefined) ?? stream;
}
