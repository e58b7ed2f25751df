// Splits command lines into words as bash and the Windows command prompt do, without running or expanding anything.

export class ShellError extends Error {
  readonly line: number;

  constructor(text: string, at: number, message: string) {
    super(message);
    this.line = text.slice(0, at).split("\n").length;
  }
}

export interface Command {
  readonly words: readonly string[];
  readonly line: number;
}

/** Detects a command copied for Windows cmd: browsers put a caret before each quote and at each line continuation. */
const FOR_CMD = /^[^'"]*\^"|^[^'\n]*\s\^\n/;
/** Matches the start of a bash expansion. A `$` before any other character is literal. */
const EXPANSION = /`|\$[\w({]/y;
const C_ESCAPE = /(?:\\x[\da-fA-F]{1,2}|\\[0-7]{1,3})+|\\u[\da-fA-F]{1,4}|\\U[\da-fA-F]{1,8}|\\./gs;
const C_CHARACTERS: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  e: "\x1b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

class Commands {
  readonly all: Command[] = [];
  #words: string[] = [];
  #word: string | null = null;
  #line = 1;
  #counted = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  get isInWord(): boolean {
    return this.#word !== null;
  }

  add(part: string, at: number): void {
    if (this.#word === null && this.#words.length === 0) {
      this.#line += this.#text.slice(this.#counted, at).split("\n").length - 1;
      this.#counted = at;
    }
    this.#word = (this.#word ?? "") + part;
  }

  endWord(): void {
    if (this.#word !== null) this.#words.push(this.#word);
    this.#word = null;
  }

  endCommand(): Command[] {
    this.endWord();
    if (this.#words.length > 0) this.all.push({ words: this.#words, line: this.#line });
    this.#words = [];
    return this.all;
  }
}

/** Returns the commands of a text. @throws ShellError */
export function splitCommands(written: string): Command[] {
  const text = written.replace(/\r\n?/g, "\n");
  return FOR_CMD.test(text) ? splitForCmd(text) : splitForBash(text);
}

function splitForBash(text: string): Command[] {
  const commands = new Commands(text);
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!;
    const continuation = character === "\\" ? /^\\[ \t]*\n/.exec(text.slice(at, at + 80)) : null;
    if (continuation !== null) at += continuation[0].length - 1;
    else if (character === "\\") commands.add(text[++at] ?? "", at);
    else if (character === " " || character === "\t" || character === "\u00a0") commands.endWord();
    else if ("\n;|".includes(character) || text.startsWith("&&", at)) {
      commands.endCommand();
      if (character === "&") at++;
    } else if ("&<>".includes(character)) throw new ShellError(text, at, `has ${character} outside quotes`);
    else if (character === "#" && !commands.isInWord) at = `${text}\n`.indexOf("\n", at) - 1;
    else if (character === "'" || character === '"' || text.startsWith("$'", at)) at = readQuoted(text, at, commands);
    else {
      refuseExpansion(text, at);
      commands.add(character, at);
    }
  }
  return commands.endCommand();
}

/** Adds a quoted part to the current word, and returns the position of its closing quote. */
function readQuoted(text: string, start: number, commands: Commands): number {
  const hasCEscapes = text[start] === "$";
  const from = start + (hasCEscapes ? 2 : 1);
  const quote = text[from - 1]!;
  let end = from;
  for (; end < text.length && text[end] !== quote; end++) {
    if (text[end] === "\\" && (hasCEscapes || quote === '"')) end++;
    else if (quote === '"') refuseExpansion(text, end);
  }
  if (end >= text.length) throw new ShellError(text, start, `has a ${quote} that is not closed`);
  const inner = text.slice(from, end);
  if (hasCEscapes) commands.add(inner.replace(C_ESCAPE, unescaped), start);
  else commands.add(quote === "'" ? inner : inner.replace(/\\(?:\n|([\\"$`]))/g, "$1"), start);
  return end;
}

function refuseExpansion(text: string, at: number): void {
  EXPANSION.lastIndex = at;
  if (!EXPANSION.test(text)) return;
  const shown = /^\S{1,30}?(?=["'\s]|$)/.exec(text.slice(at, at + 30))?.[0] ?? text[at];
  throw new ShellError(text, at, `has ${shown}, which only a shell can fill in`);
}

/**
 * Decodes an escape in bash's `$'…'`. Escaped bytes are read as UTF-8. If they are not valid UTF-8, they are read as
 * Latin-1, which Firefox sometimes writes.
 */
function unescaped(escape: string): string {
  const kind = escape[1]!;
  if (/^\\(?:x[\da-fA-F]|[0-7])/.test(escape)) {
    const codes = escape.split("\\").slice(1);
    const bytes = Buffer.from(codes.map((code) => (code[0] === "x" ? parseInt(code.slice(1), 16) : parseInt(code, 8))));
    return bytes.toString(bytes.toString().includes("\ufffd") ? "latin1" : "utf8");
  }
  if (escape.length > 2 && /u/i.test(kind))
    return String.fromCodePoint(Math.min(parseInt(escape.slice(2), 16), 0x10ffff));
  return C_CHARACTERS[kind] ?? ("\\'\"?".includes(kind) ? kind : escape);
}

/** Splits as Windows does: cmd removes the `^` escapes, and then the program splits at the blanks outside quotes. */
function splitForCmd(text: string): Command[] {
  const commands = new Commands(text);
  let [isQuotedForCmd, isQuoted, isEscaped, quoteAt] = [false, false, false, 0];
  for (let at = 0; at < text.length; at++) {
    const hasCaret = text[at] === "^" && !isQuotedForCmd;
    // A `^` at the end of a line continues the line. A line break inside a value is written as `^` and two line breaks.
    if (hasCaret && text[++at] === "\n" && text[at + 1] !== "\n") continue;
    if (hasCaret && text[at] === "\n") at++;
    const character = text[at] ?? "";
    if (character === '"' && !hasCaret) isQuotedForCmd = !isQuotedForCmd;
    // Browsers escape each backslash and each quote with a backslash.
    if (isEscaped) commands.add(character === "\\" || character === '"' ? character : `\\${character}`, at);
    else if (character === '"') {
      // Inside a quoted string, `""` stands for one literal quote.
      commands.add(!isQuoted && quoteAt === at - 1 ? '"' : "", at);
      isQuoted = !isQuoted;
      quoteAt = at;
    } else if (!isQuoted && !hasCaret && "\n&|".includes(character)) commands.endCommand();
    else if (!isQuoted && /\s/.test(character)) commands.endWord();
    else if (character !== "\\") commands.add(character, at);
    isEscaped = !isEscaped && character === "\\";
  }
  if (isQuoted) throw new ShellError(text, quoteAt, 'has a " that is not closed');
  return commands.endCommand();
}
