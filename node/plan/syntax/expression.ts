// Parses the expressions of conditions and templates. The language has no assignment, no loop and no access to
// JavaScript, so a plan remains data.

import { LIMITS } from "../defaults.ts";
import { FUNCTIONS, type FunctionName, argumentError } from "./functions.ts";
import { type Read, bad, good } from "./read-result.ts";
import { didYouMean } from "./suggest.ts";

/** The binary operators, from lowest to highest precedence. */
const LEVELS = [["or"], ["and"], ["==", "!=", "<", "<=", ">", ">=", "in"], ["+", "-"], ["*", "/", "%"]] as const;
const COMPARISONS = 2;
const SYNONYMS: ReadonlyMap<string, string> = new Map(Object.entries({ "||": "or", "&&": "and", "!": "not" }));
const KEYWORDS: ReadonlyMap<string, boolean | null> = new Map(Object.entries({ true: true, false: false, null: null }));

export type Operator = (typeof LEVELS)[number][number];

export type Reference = { readonly kind: "variable" | "env" | "secret"; readonly name: string };

export type Expression =
  | Reference
  | { readonly kind: "literal"; readonly value: string | number | boolean | null }
  /** For `member`, `args` holds the map or list, and then the key or index. */
  | { readonly kind: "list" | "member" | "not"; readonly args: readonly Expression[] }
  | { readonly kind: "operator"; readonly operator: Operator; readonly args: readonly Expression[] }
  | { readonly kind: "call"; readonly name: FunctionName; readonly args: readonly Expression[] };

/** Matches one token. `secret.NAME` may contain dots and hyphens, because NAME is a file name in a Kubernetes Secret. */
const TOKEN =
  /secret\.\w[\w.-]*|env\.[A-Za-z_]\w*|[A-Za-z_]\w*|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|[=!<>]=|&&|\|\||\}\}|\S|$/sy;
const BLANKS = /\s*/y;
const NAME = /^[A-Za-z_]\w*$/;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", f: "\f" };

class Mistake extends Error {}

class Parser {
  readonly #text: string;
  readonly #start: number;
  #depth = 0;
  /** This is the current token. It is empty at the end of the text. */
  token = "";
  /** This is the position of the current token. */
  at: number;

  constructor(text: string, start: number) {
    this.#text = text;
    this.#start = this.at = start;
  }

  /** Moves to the next token, and returns the one that was current. */
  advance(): string {
    const { token } = this;
    BLANKS.lastIndex = this.at + token.length;
    BLANKS.test(this.#text);
    this.at = TOKEN.lastIndex = BLANKS.lastIndex;
    if (this.at - this.#start > LIMITS.expressionLength)
      throw new Mistake(`an expression may have at most ${LIMITS.expressionLength} characters`);
    this.token = TOKEN.exec(this.#text)![0];
    return token;
  }

  /** A filter (`|`) has the lowest precedence, so it applies to everything before it. */
  expression(): Expression {
    if (++this.#depth > LIMITS.depth) throw new Mistake("the expression is nested too deeply");
    let value = this.#binary(0);
    while (this.#takes("|")) {
      if (!NAME.test(this.token)) throw this.unexpected("the name of a filter");
      value = call(this.advance(), [value, ...(this.#takes("(") ? this.#items(")") : [])]);
    }
    this.#depth--;
    return value;
  }

  unexpected(wanted: string): Mistake {
    if (this.token === "=") return new Mistake("= and === are not operators; compare with == or !=");
    if (this.token === "'" || this.token === '"') return new Mistake(`the quote ${this.token} is not closed`);
    const found = this.token === "" || this.token === "}}" ? "nothing follows" : `${this.token.slice(0, 40)} follows`;
    return new Mistake(`${wanted} is expected, but ${found}`);
  }

  #takes(token: string): boolean {
    if ((SYNONYMS.get(this.token) ?? this.token) !== token) return false;
    this.advance();
    return true;
  }

  #expect(token: string): void {
    if (!this.#takes(token)) throw this.unexpected(token);
  }

  #binary(level: number): Expression {
    if (level === LEVELS.length) return this.#unary();
    // The word `not` applies to a whole comparison, as in Python, whereas `!` applies to one value, as in JavaScript.
    if (level === COMPARISONS && this.token === "not") {
      this.advance();
      return { kind: "not", args: [this.#binary(level)] };
    }
    let left = this.#binary(level + 1);
    for (let count = 0; ; count++) {
      const operator = (LEVELS[level] as readonly Operator[]).find((each) => this.#takes(each));
      if (operator === undefined) return left;
      if (level === COMPARISONS && count > 0) throw new Mistake("comparisons cannot be chained; join them with and");
      left = { kind: "operator", operator, args: [left, this.#binary(level + 1)] };
    }
  }

  #unary(): Expression {
    if (this.#takes("not")) return { kind: "not", args: [this.#unary()] };
    if (!this.#takes("-")) return this.#members(this.#primary());
    const value = this.#unary();
    if (value.kind === "literal" && typeof value.value === "number") return { kind: "literal", value: 0 - value.value };
    return { kind: "operator", operator: "-", args: [{ kind: "literal", value: 0 }, value] };
  }

  #members(of: Expression): Expression {
    for (let value = of; ;) {
      let key: Expression;
      if (this.#takes(".")) {
        // In `a.env.b`, the tokenizer reads `env.b` as one token, and likewise `secret.b`. Take only its first word.
        this.token = /^[A-Za-z_]\w*/.exec(this.token)?.[0] ?? this.token;
        if (!NAME.test(this.token)) throw this.unexpected("the name of a member, or an index in brackets,");
        key = { kind: "literal", value: this.advance() };
      } else if (this.#takes("[")) {
        key = this.expression();
        this.#expect("]");
      } else return value;
      value = { kind: "member", args: [value, key] };
    }
  }

  #primary(): Expression {
    const { token } = this;
    if (this.#takes("[")) return { kind: "list", args: this.#items("]") };
    if (this.#takes("(")) {
      const inner = this.expression();
      this.#expect(")");
      return inner;
    }
    if (!/^(?:\w|['"].)/s.test(token) || ["and", "or", "in"].includes(token)) throw this.unexpected("a value");
    this.advance();
    if (/^\d/.test(token)) return { kind: "literal", value: numberOf(token) };
    if (/^['"]/.test(token)) return { kind: "literal", value: unquoted(token) };
    const dot = token.indexOf(".");
    if (dot > 0) return { kind: token.slice(0, dot) as "env" | "secret", name: token.slice(dot + 1) };
    if (KEYWORDS.has(token)) return { kind: "literal", value: KEYWORDS.get(token)! };
    return this.#takes("(") ? call(token, this.#items(")")) : { kind: "variable", name: token };
  }

  #items(close: string): Expression[] {
    const items: Expression[] = [];
    if (this.#takes(close)) return items;
    do items.push(this.expression());
    while (this.#takes(","));
    this.#expect(close);
    return items;
  }
}

function numberOf(token: string): number {
  const value = Number(token);
  if (value > Number.MAX_SAFE_INTEGER) throw new Mistake(`${token.slice(0, 40)} is too large; put it in quotes`);
  return value;
}

function unquoted(token: string): string {
  return token
    .slice(1, -1)
    .replace(/\\(?:u([\da-fA-F]{4})|(.))/gs, (_, code: string | undefined, character: string) =>
      code === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
    );
}

function call(name: string, args: readonly Expression[]): Expression {
  if (!Object.hasOwn(FUNCTIONS, name)) {
    const names = Object.keys(FUNCTIONS);
    const hint = didYouMean(name, names) || `; there are ${names.join(", ")}`;
    throw new Mistake(`${name.slice(0, 40)} is not a function or filter${hint}`);
  }
  const literals = args.map((each) => (each.kind === "literal" ? each.value : undefined));
  const error = argumentError(name as FunctionName, literals);
  if (error !== null) throw new Mistake(error);
  return { kind: "call", name: name as FunctionName, args };
}

/** Parses the expression from `start` up to the token `close`, whose position is returned as `end`. */
export function parseUpTo(
  text: string,
  start: number,
  close: "" | "}}",
): Read<{ readonly expression: Expression; readonly end: number }> {
  const parser = new Parser(text, start);
  try {
    parser.advance();
    const expression = parser.expression();
    if (parser.token !== close) throw parser.unexpected("an operator or the end");
    return good({ expression, end: parser.at });
  } catch (error) {
    if (error instanceof Mistake) return bad(error.message);
    throw error;
  }
}

/** Parses a condition or another expression that stands alone. It may be written in one pair of braces. */
export function parseExpression(text: string): Read<Expression> {
  const isBraced = text.startsWith("{{");
  const read = isBraced ? parseUpTo(text, 2, "}}") : parseUpTo(text, 0, "");
  if (read.ok && (!isBraced || read.value.end + 2 === text.length)) return good(read.value.expression);
  if (!read.ok && (isBraced || !text.includes("{{"))) return bad(`is not a valid expression: ${read.message}`);
  return bad("must name its variables without braces, as in id != 2");
}

/** Returns the variables, environment variables and secrets that an expression reads. */
export function referencesOf(expression: Expression): Reference[] {
  if (expression.kind === "literal") return [];
  return "args" in expression ? expression.args.flatMap(referencesOf) : [expression];
}

export function variablesOf(references: readonly Reference[]): string[] {
  return references.flatMap(({ kind, name }) => (kind === "variable" ? name : []));
}
