// Names a statement for the table of steps. Its values are left out, because each name is a series and may be a secret.

/** Longer names would not fit into a table. Statements that differ only after this length share a row. */
const MAX_NAME_LENGTH = 100;
/** A bulk insert has the same start as a short one, so only so much of a statement is read. */
const MAX_READ_LENGTH = 2000;
/** Each VU remembers the names of so many statements, which covers a script that passes its values as arguments. */
const MAX_REMEMBERED = 100;

const COMMENT_OR_VALUE = /--.*|\/\*[^]*?(?:\*\/|$)|'(?:[^'\\]|\\[^]?|'')*(?:'|$)|(?<![\w$])\d[\w.]*/g;
/** MySQL takes these for strings, and PostgreSQL for names. */
const DOUBLE_QUOTED = /"(?:[^"\\]|\\[^]?)*(?:"|$)/g;

const known = new Map<string, string>();

export function nameOf(statement: string, quotesValues: boolean): string {
  const remembered = known.get(statement);
  if (remembered !== undefined) return remembered;
  const start = statement.slice(0, MAX_READ_LENGTH);
  const name = start
    .replace(COMMENT_OR_VALUE, (found) => (/^[-/]/.test(found) ? " " : "?"))
    .replace(DOUBLE_QUOTED, (found) => (quotesValues ? "?" : found))
    .replace(/\s+/g, " ")
    .replace(/-?\?(?: ?, ?-?\?)*/g, "?")
    .replace(/\( ?\? ?\)(?: ?, ?\( ?\? ?\))+/g, "(?)")
    .replace(/^ |[ ;]+$/g, "")
    .slice(0, MAX_NAME_LENGTH);
  if (known.size < MAX_REMEMBERED && start === statement) known.set(statement, name || "SQL");
  return name || "SQL";
}
