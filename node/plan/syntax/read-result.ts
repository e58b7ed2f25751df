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
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}
