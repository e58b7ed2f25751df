// Finds known values in a text, however they are encoded, and says with which expression a plan can write them again.
//
// The text is decoded in every way that changes it, and each result is searched in turn. Encoding the values instead
// would miss the many ways in which one value can be written, such as %2f and %2F, or Base64 at three alignments.

import { isUtf8 } from "node:buffer";
import { orElse } from "../../common/or-else.ts";
import { percentDecoded } from "../../common/percent-decoded.ts";
import { escapeComponent } from "../../plan/syntax/escape.ts";

/** An expression, and the text that it gives for the recorded values. `nameOf` gives the expression of one value. */
export interface Form {
  readonly text: string;
  expression(nameOf: (value: string) => string): string;
}

interface Range {
  readonly from: number;
  readonly to: number;
}

/** An encoded value, which may hold more than the `value` that was searched for. It may have no form. */
export interface Span extends Range {
  readonly value: string;
  readonly forms: readonly Form[];
}

/** `core` is the part that would reveal the value. A hit with an empty core is used only if no other has a form. */
interface Hit extends Span {
  readonly core: Range;
}

/** Says whether a value counts between the decoded texts `before` and `after`. */
export type Accept = (value: string, before: string, after: string) => boolean;

/** Says whether a form can stand for what is `written` at the offset `from`. */
export type Fits = (form: Form, written: string, from: number) => boolean;

/** This is enough for Base64 of JSON, in nested JSON, in a form. Each further level multiplies the texts to search. */
const MAX_DEPTH = 5;
/** Values are looked up by a prefix of this length, so that many of them cost no more than one. */
const PREFIX_CHARS = 6;
const CONTEXT_CHARS = 200;

const PERCENT = String.raw`%[cd][\da-f]%[89ab][\da-f]|%e[\da-f](?:%[89ab][\da-f]){2}|%f[0-4](?:%[89ab][\da-f]){3}|%[\da-f]{2}`;
/** This matches text in UTF-8 among bytes that were read as Latin-1. */
const STRETCH = /(?:[\t\n\r -~]|[\xc2-\xf4][\x80-\xbf]{1,3}){7,}/g;
const IN_JSON: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };
const IN_XML: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' };

interface Escaping {
  readonly pattern: RegExp;
  decode(escape: string): string;
  /** The filter of a plan that writes such escapes. */
  readonly filter?: "urlencode" | "json";
}

/** A lone byte above 127 is taken for Latin-1. */
function fromPercent(escape: string): string {
  if (escape === "+") return " ";
  return escape.length === 3 ? String.fromCharCode(Number.parseInt(escape.slice(1), 16)) : percentDecoded(escape);
}

const XML: Escaping = {
  pattern: /&(?:amp|apos|gt|lt|quot|#\d{1,6}|#[xX][\da-fA-F]{1,5});/g,
  decode: (escape) => IN_XML[escape.slice(1, -1)] ?? String.fromCodePoint(Number(`0${escape.slice(2, -1)}`)),
};

const ESCAPINGS: readonly Escaping[] = [
  { pattern: new RegExp(PERCENT, "gi"), decode: fromPercent, filter: "urlencode" },
  { pattern: new RegExp(`\\+|${PERCENT}`, "gi"), decode: fromPercent, filter: "urlencode" },
  {
    pattern: /\\(?:u[\da-fA-F]{4}|["'/\\bfnrt])/g,
    decode: (escape) =>
      escape.length > 2
        ? String.fromCharCode(Number.parseInt(escape.slice(2), 16))
        : (IN_JSON[escape[1]!] ?? escape[1]!),
    filter: "json",
  },
  XML,
  // MIME and PEM break long Base64 into lines.
  { pattern: /\r?\n(?<=[A-Za-z\d+/]{60}\r?\n)/g, decode: () => "" },
];

/** Each byte takes `width` characters, and a group of `group` characters begins at a byte. */
const ALPHABETS = [
  { encoding: "base64", run: /(?<=Basic )[\w+/-]{2,}|[\w+/-]{8,}/g, width: 4 / 3, group: 4 },
  { encoding: "hex", run: /[\da-f]{12,}/gi, width: 2, group: 2 },
] as const;

export function xmlDecoded(text: string): string {
  return text.replace(XML.pattern, XML.decode);
}

export class EncodedSearch {
  readonly #accept: Accept;
  /** Maps a prefix to the spellings that begin with it, each with its value. */
  readonly #byPrefix = new Map<string, Map<string, string>>();
  readonly #prefixLengths = new Set<number>();
  readonly #isFirstChar = new Uint8Array(2 ** 16);

  constructor(accept: Accept) {
    this.#accept = accept;
  }

  add(value: string): void {
    // Bytes that are not all UTF-8 are searched as Latin-1.
    for (const spelling of [value, Buffer.from(value).toString("latin1")]) {
      const prefix = spelling.slice(0, PREFIX_CHARS);
      this.#byPrefix.getOrInsert(prefix, new Map()).set(spelling, value);
      this.#prefixLengths.add(prefix.length);
      this.#isFirstChar[spelling.charCodeAt(0)] = 1;
    }
  }

  /** Returns spans in order, which do not overlap. `lead` is the context before the text. */
  spansIn(text: string, lead: string, fits: Fits): Span[] {
    return this.#byPrefix.size === 0 ? [] : spansOf(this.#hitsIn(text, lead, MAX_DEPTH, new Map()), text, fits);
  }

  /** `seen` has the depth at which each decoded text was searched, since several orders of decoding give the same. */
  #hitsIn(text: string, lead: string, depth: number, seen: Map<string, number>): Hit[] {
    if ((seen.get(text) ?? -1) >= depth) return [];
    seen.set(text, depth);
    const plain = this.#plainHitsIn(text, lead);
    if (depth === 0) return plain;
    const escaped = ESCAPINGS.flatMap((escaping) => {
      const inner = this.#hitsIn(text.replace(escaping.pattern, escaping.decode), lead, depth - 1, seen);
      const hits = inner.length === 0 ? [] : escapedHits(inner, text, escaping);
      return escaping.filter === "json" ? [...hits, ...this.#stringsAround(hits, text, depth - 1)] : hits;
    });
    return [...plain, ...escaped, ...this.#hitsInRuns(text, depth - 1)];
  }

  #plainHitsIn(text: string, lead: string): Hit[] {
    const hits: Hit[] = [];
    for (let from = 0; from < text.length; from++) {
      if (this.#isFirstChar[text.charCodeAt(from)] === 0) continue;
      for (const length of this.#prefixLengths)
        for (const [spelling, value] of this.#byPrefix.get(text.slice(from, from + length)) ?? []) {
          const to = from + spelling.length;
          if (!text.startsWith(spelling, from)) continue;
          const before = from < CONTEXT_CHARS ? lead + text.slice(0, from) : text.slice(from - CONTEXT_CHARS, from);
          if (!this.#accept(value, before, text.slice(to, to + 1))) continue;
          const forms: Form[] = [{ text: value, expression: (nameOf) => nameOf(value) }];
          hits.push({ from, to, value, forms, core: { from, to } });
        }
    }
    return hits;
  }

  /** A run may begin with other text, such as a path, so it is decoded from each of its first characters. */
  #hitsInRuns(text: string, depth: number): Hit[] {
    const hits: Hit[] = [];
    const known = new Map<string, Form[]>();
    const formsOf = (written: string) => known.getOrInsertComputed(written, () => this.#base64Forms(written, depth));
    for (const { encoding, run, width, group } of ALPHABETS)
      for (const { 0: written, index } of text.matchAll(run))
        for (let at = index; at < index + group; at++)
          for (const { value, from, to } of this.#coresIn(Buffer.from(written.slice(at - index), encoding), depth)) {
            // The tenth keeps an error of floating point from adding a character.
            const core = { from: Math.floor(at + width * from + 0.1), to: Math.ceil(at + width * to - 0.1) };
            if (encoding === "hex") hits.push({ ...widened(text, core, /[\da-f]/i), value, forms: [], core });
            else hits.push(...base64Hits(text, { value, core }, at, formsOf));
          }
    return hits;
  }

  /** Most runs decode to noise, so only its stretches of text are decoded further. The offsets count bytes. */
  #coresIn(bytes: Buffer, depth: number): (Range & { value: string })[] {
    const coresOf = (hits: readonly Hit[], offsetOf: (at: number) => number) =>
      hits
        .filter(({ core }) => core.from < core.to)
        .map(({ value, core }) => ({ value, from: offsetOf(core.from), to: offsetOf(core.to) }));
    const inText = (start: number, end: number) => {
      const charset = isUtf8(bytes.subarray(start, end)) ? "utf8" : "latin1";
      const decoded = bytes.toString(charset, start, end);
      const hits = this.#hitsIn(decoded, "", depth, new Map());
      return coresOf(hits, (at) => start + Buffer.byteLength(decoded.slice(0, at), charset));
    };
    if (isUtf8(bytes)) return inText(0, bytes.length);
    const noise = bytes.toString("latin1");
    const inStretches = [...noise.matchAll(STRETCH)].flatMap(({ 0: text, index }) =>
      inText(index, index + text.length),
    );
    return [...coresOf(this.#plainHitsIn(noise, ""), (at) => at), ...inStretches];
  }

  #base64Forms(written: string, depth: number): Form[] {
    const bytes = Buffer.from(written, "base64");
    const filter = (["base64", "base64url"] as const).find((each) => bytes.toString(each) === written);
    if (filter === undefined || !isUtf8(bytes)) return [];
    return this.#filteredForms(bytes.toString(), filter, written, depth);
  }

  /** The filter `json` writes the quotes too, so it can stand only for a whole string. */
  #stringsAround(hits: readonly Hit[], text: string, depth: number): Hit[] {
    const starts = new Set<number>();
    return hits.flatMap((hit) => {
      if (!text.slice(hit.from, hit.to).includes("\\")) return [];
      const [from, to] = [quoteFrom(text, hit.from - 1, -1), quoteFrom(text, hit.to, 1) + 1];
      if (from < 0 || starts.has(from)) return [];
      starts.add(from);
      const written = text.slice(from, to);
      const decoded = orElse(() => JSON.parse(written) as string, undefined);
      if (decoded === undefined || JSON.stringify(decoded) !== written) return [];
      const forms = this.#filteredForms(decoded, "json", written, depth);
      return [{ from, to, value: hit.value, forms, core: { from, to: from } }];
    });
  }

  /** Returns the form in which `filter` turns `decoded` into `written`, if every value in it has a form. */
  #filteredForms(decoded: string, filter: string, written: string, depth: number): Form[] {
    const spans = spansOf(this.#hitsIn(decoded, "", depth, new Map()), decoded, ({ text }, each) => text === each);
    if (spans.length === 0 || spans.some(({ forms }) => forms.length === 0)) return [];
    const expression: Form["expression"] = (nameOf) => {
      const textAfter = (i: number): string => JSON.stringify(decoded.slice(spans[i]?.to ?? 0, spans[i + 1]?.from));
      const all = [textAfter(-1), ...spans.flatMap(({ forms }, i) => [forms[0]!.expression(nameOf), textAfter(i)])];
      const parts = all.filter((part) => part !== '""');
      return `${parts.length === 1 ? parts[0] : `concat(${parts.join(", ")})`} | ${filter}`;
    };
    return [{ text: written, expression }];
  }
}

/** Both alphabets have characters that also separate values, so each is tried for where the value begins and ends. */
function base64Hits(
  text: string,
  { value, core }: Pick<Hit, "value" | "core">,
  groupAt: number,
  formsOf: (written: string) => Form[],
): Hit[] {
  const [standard, forUrls, ...others] = [/[a-z\d+/]/i, /[\w-]/, /[a-z\d+]/i, /[a-z\d]/i].map((alphabet) => {
    const { from, to } = widened(text, core, alphabet);
    return { from, to: to + /^={0,2}/.exec(text.slice(to, to + 2))![0].length };
  });
  const hits = [standard!, forUrls!, ...others].flatMap(({ from: start, to }) => {
    // Letters that stand directly before the value are left out, up to the start of a group.
    const from = start + ((groupAt - start) & 3);
    const forms = formsOf(text.slice(from, to));
    return forms.length === 0 ? [] : [{ from, to, value, forms, core }];
  });
  if (hits.length > 0) return hits;
  const start = text.slice(Math.max(0, standard!.from - 1), standard!.from + CONTEXT_CHARS);
  // Base64 may begin with a slash too, but then its groups begin there.
  const isPath =
    /^[.:]|^.?\/[a-z][a-z\d]*\//.test(start) || (text[standard!.from] === "/" && (groupAt - standard!.from) % 4 !== 0);
  const isWider = forUrls!.to - forUrls!.from > standard!.to - standard!.from;
  return [{ ...(isPath || isWider ? forUrls! : standard!), value, forms: [], core }];
}

/** Returns the offset of the nearest quote that is not escaped, or an offset outside the text. */
function quoteFrom(text: string, start: number, step: 1 | -1): number {
  let at = start;
  for (; at >= 0 && at < text.length; at += step) {
    let backslashes = 0;
    while (text[at] === '"' && text[at - 1 - backslashes] === "\\") backslashes++;
    if (text[at] === '"' && backslashes % 2 === 0) break;
  }
  return at;
}

/** Widens a range over the characters of an alphabet, but not into an escape before it, such as %20 or \n. */
function widened(text: string, core: Range, alphabet: RegExp): Range {
  let { from, to } = core;
  while (from > 0 && alphabet.test(text[from - 1]!)) from--;
  while (to < text.length && alphabet.test(text[to]!)) to++;
  const escape = /^(?:%(?:25)*[\da-f]{2}|\\u[\da-f]{4}|\\.)/i.exec(text.slice(Math.max(0, from - 1), core.from));
  return { from: from + (escape === null ? 0 : escape[0].length - 1), to };
}

/** Moves the hits in a decoded text to where they stand in `text`. Their forms stay, as a plan escapes by itself too. */
function escapedHits(inner: readonly Hit[], text: string, { pattern, decode, filter }: Escaping): Hit[] {
  const offsets: number[] = [];
  let at = 0;
  for (const { 0: escape, index } of text.matchAll(pattern)) {
    while (at < index) offsets.push(at++);
    offsets.push(...Array.from({ length: decode(escape).length }, () => index));
    at += escape.length;
  }
  while (at <= text.length) offsets.push(at++);
  const moved = ({ from, to }: Range): Range => ({ from: offsets[from]!, to: offsets[to]! });
  const encoded = (form: Form): Form => ({
    text: escapeComponent(form.text),
    expression: (nameOf) => `${form.expression(nameOf)} | urlencode`,
  });
  return inner.map((hit) => {
    const { from, to } = moved(hit);
    const isEncoded = filter === "urlencode" && /[%+]/.test(text.slice(from, to));
    const forms = isEncoded ? [...hit.forms, ...hit.forms.map(encoded)] : hit.forms;
    return { ...hit, from, to, forms, core: moved(hit.core) };
  });
}

const overlaps = (a: Range, b: Range): boolean => a.from < b.to && b.from < a.to;

function clustersOf<T extends Range>(ranges: readonly T[]): T[][] {
  const clusters: T[][] = [];
  let end = 0;
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    if (range.from >= end) clusters.push([]);
    clusters.at(-1)!.push(range);
    end = Math.max(end, range.to);
  }
  return clusters;
}

const rankOf = ({ from, to, core }: Hit): number => (core.from === core.to ? 0 : to - from);

/** Chooses the widest hits that have a form. What those leave of any core is joined to a span without a form. */
function spansOf(hits: readonly Hit[], text: string, fits: Fits): Span[] {
  return clustersOf(hits).flatMap((cluster) => {
    let chosen: Span[] = [];
    const isLeft = ({ core }: Hit): boolean =>
      core.from < core.to && !chosen.some(({ from, to }) => from <= core.from && core.to <= to);
    for (const hit of cluster.toSorted((a, b) => rankOf(b) - rankOf(a))) {
      const forms = hit.forms.filter((form) => fits(form, text.slice(hit.from, hit.to), hit.from));
      const isNeeded = rankOf(hit) > 0 || cluster.some((other) => overlaps(hit, other) && isLeft(other));
      if (forms.length === 0 || !isNeeded) continue;
      if (rankOf(hit) === 0) chosen = chosen.filter((other) => other.from < hit.from || other.to > hit.to);
      if (!chosen.some((other) => overlaps(hit, other))) chosen.push({ ...hit, forms });
    }
    const left = cluster.filter(isLeft).map((hit): Span => ({ ...hit, forms: [] }));
    return clustersOf([...chosen, ...left]).map((same) =>
      same.length === 1 ? same[0]! : { ...same[0]!, to: Math.max(...same.map(({ to }) => to)), forms: [] },
    );
  });
}
