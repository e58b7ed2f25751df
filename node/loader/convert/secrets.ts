// Writes the texts of recorded requests as templates in which a secret stands wherever a credential did.

import { LIMITS } from "../../plan/defaults.ts";
import {
  type Escape,
  escapeCookie,
  type EscapeContext,
  escapeJson,
  escapeComponent,
  inBody,
  inUrl,
} from "../../plan/syntax/escape.ts";
import { MASK } from "../../plan/syntax/secrets.ts";
import { stringsIn } from "../../plan/syntax/template.ts";
import type { BodyFormat } from "../../plan/types.ts";
import { firstNames } from "../../summary/format.ts";
import { type Credential, isCredentialField } from "./credentials.ts";
import { EncodedSearch, type Fits, type Form, type Span } from "./encoded-search.ts";
import { Names, secretsNote } from "./names.ts";
import { commented, literal } from "./plan-text.ts";

/** Where a text of a request stands. */
export interface Place {
  /** Decides how a plan escapes the values that it inserts there. */
  readonly format: BodyFormat | "url" | "cookie";
  /** The name of the header, cookie or field whose value the text is. */
  readonly name?: string | undefined;
  /** Names the text in a note, as in "the body of entry 3". */
  readonly shown: string;
}

/** A part of a text for which a plan has an expression already. */
export interface Filled {
  readonly from: number;
  readonly to: number;
  readonly expression: string;
}

/** The warnings describe this many secrets. The plan's last comment describes all. */
const MAX_LISTED = 10;
/** A note quotes this much of the text before an encoded value, so that the user can find the value. */
const LEAD_CHARS = 20;
/** The spans of this many headers are kept. More would only take memory. */
const MAX_KNOWN = 200;
const NAME_BEFORE = /([^"'&?;,=:<>{}\\\r\n]{1,100})["'\\]*\s*(?:[=:>]|\r?\n\r?\n)[\s"'\\[]*(?:<!\[CDATA\[)?$/;
const TAG_BEFORE = /<([\w:.-]+)\s[^<>]*>$/;

const ESCAPES = { json: escapeJson, form: escapeComponent, cookie: escapeCookie, text: null };

/** Returns true if a value hardly occurs by chance. `test`, `1234` and `password` do. */
function isUnusual(value: string): boolean {
  return value.length >= 12 || (value.length >= 6 && /[a-z]/i.test(value) && /[^a-z]/i.test(value));
}

export class Secrets {
  readonly #credentials = new Map<string, Credential>();
  readonly #users = new Set<string>();
  readonly #search = new EncodedSearch((value, before, after) => this.#counts(value, before, after));
  /** Most headers are the same in every request, so their spans are kept. */
  readonly #known = new Map<string, Span[]>();
  readonly #names = new Names();
  /** The secrets that the plan uses, by their values. */
  readonly #used = new Map<string, { name: string; content: string }>();

  constructor(credentials: Iterable<Credential>) {
    for (const credential of credentials) {
      if (credential.user !== undefined) this.#users.add(credential.user);
      if (this.#credentials.getOrInsert(credential.value, credential) === credential)
        this.#search.add(credential.value);
    }
  }

  /** A usual value counts only where the text before it says that it is a credential. */
  #counts(value: string, before: string, after: string): boolean {
    if (isUnusual(value)) return true;
    if (/[a-z\d]/i.test(after)) return false;
    if (before === "" && after === ":") return !this.#credentials.get(value)!.isPassword;
    if (/authorization\W+[\w-]+ +$/i.test(before.slice(-60))) return true;
    if (before.endsWith(":") && this.#users.values().some((user) => `/${before}`.endsWith(`/${user}:`))) return true;
    if (!/[=:>\n][\s"'\\[]*$|CDATA\[$/.test(before.slice(-20))) return false;
    return [NAME_BEFORE, TAG_BEFORE].some((pattern) => isCredentialField(pattern.exec(before)?.[1] ?? "", value));
  }

  spansIn(text: string, { format, name }: Omit<Place, "shown"> = { format: "text" }): Span[] {
    const search = (): Span[] => this.#search.spansIn(text, name === undefined ? "" : `${name}=`, fits);
    const fits: Fits = (form, written, from) => {
      const escape = format === "url" ? inUrl(text.slice(0, from)) : ESCAPES[format];
      return spellingsOf(written, escape, name).some((each) => writes(form, escape, each)) && isShort(form);
    };
    if (this.#known.size > MAX_KNOWN) this.#known.clear();
    return name === undefined ? search() : this.#known.getOrInsertComputed(`${format} ${name}=${text}`, search);
  }

  occursIn(text: string): boolean {
    return this.spansIn(text).length > 0;
  }

  masked(text: string): string {
    return this.spansIn(text).reduceRight((rest, { from, to }) => rest.slice(0, from) + MASK + rest.slice(to), text);
  }

  /** Returns the expression for a credential's secret. */
  referenceTo(value: string): string {
    const { name, place, isPassword } = this.#credentials.get(value)!;
    return this.#use(value, isPassword ? "password" : name, place);
  }

  #use(value: string, wanted: string, content: string): string {
    const made = () => ({ name: this.#names.take(this.masked(wanted)), content: this.masked(content) });
    return `secret.${this.#used.getOrInsertComputed(value, made).name}`;
  }

  /**
   * Returns a text as a template. Each of `parts` is a span of the text, or has its expression already. `variableOf`
   * gives the capture that has a fresh value for a token, or null.
   */
  templateOf(
    text: string,
    place: Place,
    parts: readonly (Span | Filled)[] = this.spansIn(text, place),
    variableOf: (credential: Credential) => string | null = () => null,
  ): string {
    const literals = [...parts, undefined].map((part, i) => text.slice(parts[i - 1]?.to ?? 0, part?.from));
    const escapeAfter = escapesOf(place.format, literals);
    const nameOf = (value: string): string => {
      const credential = this.#credentials.get(value)!;
      return (credential.isPassword ? null : variableOf(credential)) ?? this.referenceTo(value);
    };
    const filled = parts.map((part, i) => {
      const escape = escapeAfter(text.slice(0, part.from)) ?? String;
      const start = literal(literals[i]!, true);
      if ("expression" in part) return `${start}{{ ${part.expression} }}`;
      const spellings = spellingsOf(text.slice(part.from, part.to), escape, place.name);
      const written = spellings.find((each) => part.forms.some((form) => writes(form, escape, each))) ?? spellings[0]!;
      const isEscaped = (form: Form): boolean => escape(form.text) === written;
      const form =
        part.forms.find((each) => isEscaped(each) && !isUrlEncoded(each)) ??
        part.forms.find((each) => each.text === written) ??
        part.forms.find(isEscaped);
      const expression = form?.expression(nameOf) ?? this.#encodedSecret(part, written, literals[i]!, place);
      // A plan escapes every value, unless its last filter is `raw` or `urlencode`.
      const isRaw = form !== undefined && isUrlEncoded(form);
      const asWritten = form?.text ?? written;
      const filter = isRaw ? (asWritten === written ? "" : " | string") : escape(asWritten) === written ? "" : " | raw";
      return `${start}{{ ${expression}${filter} }}`;
    });
    return filled.join("") + literal(literals.at(-1)!);
  }

  /** Makes a secret of a whole encoded value, which no expression can build from the credential in it. */
  #encodedSecret({ value }: Span, written: string, before: string, { shown }: Place): string {
    const { name, isPassword } = this.#credentials.get(value)!;
    const what = isPassword ? "password" : name;
    const where = before === "" ? "at the start of" : `after '${before.slice(-LEAD_CHARS)}' in`;
    const why = `they are an encoded form of the ${what} that the plan cannot compute`;
    return this.#use(
      written,
      `${what} encoded`,
      `the ${written.length} characters ${where} ${shown}, copied exactly; ${why}`,
    );
  }

  /** Returns what the user must know about the secrets of the finished `plan`, and lists them in its last comment. */
  finish(plan: object): string[] {
    const used = [...this.#used.values()];
    const contents = used.map(({ name, content }) => `the secret "${name}" must hold ${content}`);
    if (used.length > 0) commented(plan, ...contents.map((text) => `T${text.slice(1)}.`));
    const notes = [...secretsNote(used.map(({ name }) => name)), ...contents.slice(0, MAX_LISTED)];
    if (used.length > MAX_LISTED) notes.push("the comment at the plan's end says what the other secrets must hold");
    const usual = [...this.#used].filter(([value]) => this.#credentials.has(value) && !isUnusual(value));
    if (usual.length > 0)
      notes.push(
        `the value of ${firstNames(
          usual.map(([, { name }]) => name),
          MAX_LISTED,
        )} is so short or plain that it may occur by chance, ` +
          "so it was replaced only where a name marks it as a credential; search the plan for it before you share the plan",
      );
    const left = [...new Set(stringsIn(plan))].filter((text) =>
      this.spansIn(text).some(({ value }) => isUnusual(value)),
    );
    for (const text of left.slice(0, MAX_LISTED))
      notes.push(
        `the plan still has a credential in plain text, in "${this.masked(text).slice(0, 80)}", because a secret cannot be used there; remove it before you share the plan`,
      );
    return notes;
  }
}

/** A name in an expression has at most this many characters, with `secret.` and its number. */
const LONGEST_NAME = "x".repeat(60);

function writes(form: Form, escape: Escape | null, written: string): boolean {
  return form.text === written || escape?.(form.text) === written;
}

/**
 * Returns the texts that a plan may send for one that was recorded. A browser encodes a space and `!'()~` in a form or
 * a query differently from a plan, but a server decodes both to the same value.
 */
function spellingsOf(written: string, escape: Escape | null, name: string | undefined): string[] {
  if (escape !== escapeComponent && name?.toLowerCase() !== "referer") return [written];
  return [written, written.replaceAll("+", "%20").replace(/%(?:2[1789]|7E)/g, decodeURIComponent)];
}

function isUrlEncoded(form: Form): boolean {
  return form.expression(() => "x").endsWith("| urlencode");
}

function isShort(form: Form): boolean {
  return `${form.expression(() => LONGEST_NAME)} | string }}`.length < LIMITS.expressionLength;
}

/** Returns how a plan escapes the placeholders between `literals`. Call the result once for each, in order. */
function escapesOf(format: Place["format"], literals: readonly string[]): EscapeContext {
  if (format === "url") return inUrl;
  if (format === "cookie") return () => escapeCookie;
  return inBody(format, literals.map((text) => text.replaceAll("{", " ")).join("{{ x }}"));
}
