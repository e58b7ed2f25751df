// Defines the result of reading one value of a plan. Errors are returned instead of thrown, so that the parser can
// collect all of them.

/** An error's `message` completes a sentence whose subject is the value's path, as in "must be …, but is …". */
export type Read<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly message: string };

export function good<T>(value: T): Read<T> {
  return { ok: true, value };
}

export function bad(message: string): Read<never> {
  return { ok: false, message };
}

/** Calls a library that throws on invalid input. The error's message is appended to `prefix`. */
export function attempt<T>(prefix: string, make: () => T): Read<T> {
  try {
    return good(make());
  } catch (error) {
    return bad(`${prefix}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Unwraps the result for a value that was validated earlier. A failure here is a programming error. */
export function valid<T>(read: Read<T>): T {
  if (!read.ok) throw new TypeError(`read before it was validated: ${read.message}`);
  return read.value;
}

/** Formats a value for an error message, shortened and on one line. */
export function shown(value: unknown): string {
  if (value === undefined) return "missing";
  if (value === null) return "empty";
  if (Array.isArray(value)) return "a list";
  if (typeof value === "object") return "a map";
  return truncated(typeof value === "string" ? JSON.stringify(value) : String(value), 80);
}

export function truncated(text: string, maxLength: number): string {
  return text.length > maxLength ? `${text.slice(0, maxLength - 3)}...` : text;
}
