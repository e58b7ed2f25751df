// Wraps stdout and stderr so that control characters from a plan, a file or a peer cannot reach the terminal.

import { printableLines } from "../../common/printable.ts";

/** A tab, or a carriage return before a line feed, cannot hide text, and a program may split the output at it. */
const BETWEEN_SEPARATORS = /[^\t\r]+|\r(?!\n)/g;
const ORIGINALS = new WeakMap<NodeJS.WritableStream, NodeJS.WritableStream>();

/**
 * Wraps the stream so that it escapes every control character except tabs and the ends of lines. Callers must still pass
 * names through `printable`, because the wrapper cannot tell a line feed inside a name from the end of a line.
 */
export function guarded<S extends NodeJS.WritableStream>(stream: S): S {
  const write = (text: string, ...rest: []): boolean =>
    stream.write(String(text).replace(BETWEEN_SEPARATORS, printableLines), ...rest);
  const view = new Proxy(stream, { get: (target, key) => (key === "write" ? write : Reflect.get(target, key)) });
  ORIGINALS.set(view, stream);
  return view;
}

/** Returns the stream that `guarded` wrapped. Use it for trusted output that has colours or cursor movements. */
export function unguarded<S extends NodeJS.WritableStream>(stream: S): S {
  return (ORIGINALS.get(stream) as S | undefined) ?? stream;
}

/** Returns the stream for a document that a program may read. Its format may have no escapes, so only a terminal gets them. */
export function forPrograms<S extends NodeJS.WritableStream & { readonly isTTY?: boolean }>(stream: S): S {
  return stream.isTTY ? stream : unguarded(stream);
}
