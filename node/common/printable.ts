// Makes untrusted text safe to show, by escaping the control characters that a terminal or browser would act on. JSON
// and YAML use the same escapes, so a quoted string keeps its value.

/** These are the C0 and C1 controls, the bidirectional controls, and the line and paragraph separators. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** Returns a name or a message as a single line without control characters. */
export function printable(text: string): string {
  return text.replace(CONTROLS, escapeOf);
}

/** Works like `printable`, but keeps line feeds. It suits whole documents, such as the output of `JSON.stringify`. */
export function printableLines(text: string): string {
  return text.replace(CONTROLS, (control) => (control === "\n" ? control : escapeOf(control)));
}

/** Assertion libraries colour their messages for a terminal, and `printable` would spell those codes out. */
export function withoutColours(text: string): string {
  // oxlint-disable-next-line no-control-regex
  return text.replace(/\u001b\[[\d;:]*m/g, "");
}

function escapeOf(control: string): string {
  return `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
