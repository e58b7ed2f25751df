// Turns mistakes that the bundler refuses into code that throws. k6 meets them only in code that runs, so a script may
// have one in a branch that is never taken.

import type { Message } from "esbuild";

/** Assigning to this throws, as assigning to a constant or an import does. It begins with a word, so it may start a line. */
const constantOf = (name: string): string =>
  `new class{get v(){return ${name}}set v(_){throw new TypeError("Assignment to constant variable.")}}().v`;

/**
 * Returns the text with each name that an error points at made into a target that throws, or null if an error points at
 * something else. If an error was not about an assignment, the result is invalid too, and the bundler fails again.
 */
export function withThrowingAssignments(text: string, errors: readonly Message[]): string | null {
  const lines = text.split(/(?<=\r\n|\r(?!\n)|[\n\u2028\u2029])/);
  const places = errors.map(({ location }) => location!).sort((a, b) => b.column - a.column);
  for (const { line, column, length } of places) {
    // esbuild counts columns in bytes.
    const bytes = Buffer.from(lines[line - 1] ?? "");
    const [before, name] = [bytes.toString("utf8", 0, column), bytes.toString("utf8", column, column + length)];
    if (!/^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(name)) return null;
    const namespace = /(?<![\w$.])[\w$]+\.$/.exec(before)?.[0] ?? "";
    const head = before.slice(0, before.length - namespace.length);
    lines[line - 1] = head + constantOf(namespace + name) + bytes.toString("utf8", column + length);
  }
  return lines.join("");
}

/** Returns a module that throws the error when it is required. It is CommonJS, so that any name can be imported from it. */
export function throwingModule({ text, location }: Message): string {
  const { file, line, column } = location!;
  return `module.exports = {}; throw new SyntaxError(${JSON.stringify(`${file}:${line}:${column + 1}: ${text}`)});`;
}
