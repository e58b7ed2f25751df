// Reads the API's tokens from their file and finds the one that a request presents.

import { createHash, timingSafeEqual } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Logger } from "../../agent/log.ts";
import { invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { readOptionFile } from "../../common/option-file.ts";
import { decodeText } from "../../common/text-encoding.ts";

/** A random token of this length cannot be guessed at any rate of attempts that a network allows. */
const MIN_STRONG_CHARS = 16;
const READ_ONLY = "read-only";
const NAME = /^[\w.@+-]{1,100}$/;
/** A token must fit into a header. */
const TOKEN = /^[\x21-\x7e]{1,4096}$/;

export interface Token {
  readonly name: string;
  readonly isReadOnly: boolean;
  readonly isShort: boolean;
  /** The token's SHA-256. Hashes are compared instead of tokens, because `timingSafeEqual` needs equal lengths. */
  readonly digest: Buffer;
}

export interface ParsedTokens {
  readonly tokens: readonly Token[];
  /** One message for each invalid line. A message never quotes the line, which may contain a token. */
  readonly problems: readonly string[];
}

/** Parses lines of the form `TOKEN`, `NAME TOKEN` or `NAME TOKEN read-only`. A word that begins with # starts a comment. */
export function parseTokens(text: string): ParsedTokens {
  const tokens: Token[] = [];
  const problems: string[] = [];
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const words = wordsOf(line);
    if (words === null) continue;
    const read = readLine(words.length === 1 ? [`line-${index + 1}`, ...words] : words, tokens);
    if (typeof read === "string") problems.push(`line ${index + 1} ${read}`);
    else tokens.push(read);
  }
  return { tokens, problems };
}

/** Returns the token named `preferredName`, or else the first token that is not read-only, or else the first token. */
export function chooseToken(text: string, preferredName: string): string | null {
  const { tokens } = parseTokens(text);
  const chosen =
    tokens.find(({ name }) => name === preferredName) ?? tokens.find(({ isReadOnly }) => !isReadOnly) ?? tokens[0];
  const words = text.split(/\r\n?|\n/).flatMap((line) => wordsOf(line) ?? []);
  return words.find((word) => chosen?.digest.equals(digestOf(word))) ?? null;
}

function wordsOf(line: string): string[] | null {
  return line.replace(/(^|\s)#.*/s, "").match(/\S+/g);
}

function readLine([name, token, ...marks]: readonly string[], earlier: readonly Token[]): Token | string {
  // Reject a line of the form `TOKEN read-only`. It would be parsed as `NAME TOKEN`, so the word "read-only" would
  // become a valid token, and the real token would be logged as its name.
  if (/^read[-_]?only$|^ro$/i.test(token!)) return `needs a name and a token before "${READ_ONLY}"`;
  if (marks.length > 1 || (marks.length === 1 && marks[0] !== READ_ONLY))
    return `has something other than "${READ_ONLY}" after its token`;
  if (!NAME.test(name!)) return "has a name with characters other than letters, digits and . _ @ + -";
  if (!TOKEN.test(token!)) return "has a token that is not printable ASCII of at most 4096 characters";
  const digest = digestOf(token!);
  if (earlier.some((other) => other.digest.equals(digest))) return "repeats the token of an earlier line";
  return { name: name!, isReadOnly: marks.length === 1, isShort: token!.length < MIN_STRONG_CHARS, digest };
}

function digestOf(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}

export class TokenFile {
  readonly #path: string;
  readonly #log: Logger;
  /** The text that `#tokens` was parsed from, or null if the file could not be read. */
  #text: string | null = null;
  #tokens: readonly Token[] = [];

  private constructor(path: string, log: Logger) {
    this.#path = path;
    this.#log = log;
  }

  /** Throws CONFIG_INVALID unless the file has a token and no invalid line. */
  static async open(path: string, log: Logger): Promise<TokenFile> {
    const file = new TokenFile(path, log);
    const hint = `write one token on each line, as NAME TOKEN or NAME TOKEN ${READ_ONLY}; \`openssl rand -hex 32\` makes one`;
    const text = readOptionFile("--api-token-file", path, hint);
    const parsed = parseTokens(text);
    const problem = parsed.problems[0] ?? (parsed.tokens.length === 0 ? "there is no token" : null);
    if (problem !== null) throw invalidConfig(`--api-token-file ${path}: ${problem}`, hint);
    file.#take(text, parsed);
    return file;
  }

  /** Returns the matching token, or null. The comparison takes constant time, so that timing reveals nothing. */
  async find(presented: string): Promise<Token | null> {
    await this.#refresh();
    const digest = digestOf(presented);
    return this.#tokens.filter((token) => timingSafeEqual(token.digest, digest))[0] ?? null;
  }

  /**
   * Rereads the file on every request, because a file watcher misses the symlink swaps of Kubernetes. If the file has
   * become unreadable, no token is accepted, since the operator may have removed the file to revoke the tokens.
   */
  async #refresh(): Promise<void> {
    try {
      const text = decodeText(await readFile(this.#path));
      if (text === this.#text) return;
      this.#take(text, parseTokens(text));
      this.#log.info({ tokens: this.#tokens.length }, "the API's tokens were read again");
    } catch (cause) {
      if (this.#text !== null)
        this.#log.error(`--api-token-file cannot be read, so no token is accepted: ${fileReason(cause, "read")}`);
      this.#text = null;
      this.#tokens = [];
    }
  }

  #take(text: string, { tokens, problems }: ParsedTokens): void {
    this.#text = text;
    this.#tokens = tokens;
    for (const problem of problems) this.#log.error(`--api-token-file: ${problem}, so it is left out`);
    for (const { name } of tokens.filter(({ isShort }) => isShort))
      this.#log.warn({ token: name }, `a token of fewer than ${MIN_STRONG_CHARS} characters may be guessed`);
  }
}
