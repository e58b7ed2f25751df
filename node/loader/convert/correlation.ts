// Correlates a recording: a value that a response gave and a later request uses becomes a capture and a variable.
//
// Values are matched by equality. That is enough for a token or a long id, which cannot be equal by chance. A `3` can
// be an id, a page or a quantity, so a short value is replaced only if both sides call it the same, as `{"id": 3}` in
// the response to `/orders` and `/orders/3` do. A value that the browser sent before any response had it is the user's
// own, and a response that repeats it is not its source.
//
// Names can mislead, so every id in a write is a doubt unless it comes from the response that made its object.

import { crc32 } from "node:zlib";
import { isCredentialName } from "../../plan/syntax/secrets.ts";
import { isPassword, looksLikeToken } from "./credentials.ts";
import type { Span } from "./encoded-search.ts";
import { findValues, type GivenValue, type RecordedResponse, tokenIn } from "./given-values.ts";
import { createdBy, isIdName, isStrictIdName, Names, singularOf, subjectOf, wordsOf } from "./names.ts";
import { commented } from "./plan-text.ts";
import type { Values } from "./recorded.ts";
import type { Filled, Place, Secrets } from "./secrets.ts";
import { type SentValue, wholeValue, wordsIn } from "./sent-values.ts";

/** A recorded request, as far as the correlation knows it. */
export interface Exchange {
  /** The position of its entry in the file, from 1. */
  readonly number: number;
  readonly isWrite: boolean;
  /** The `capture` of its step, which later requests add to. */
  readonly captures: Values;
  /** The exchanges whose captures its step needs. */
  readonly sources: Set<Exchange>;
  /** The values of its step that may name an object of the recording. */
  readonly doubts: Set<string>;
  /** True once it is shown to make an object, or to have a made one in its URL. */
  isOwn: boolean;
}

export type Part = "URL" | "body" | "headers" | "cookies";

interface Offer {
  readonly exchange: Exchange;
  readonly given: GivenValue;
  /** True if the value is an id that first appears in the response to a write. */
  readonly isFresh?: boolean;
  /** True if that write is also shown to create such an object, because a change or a search returns an id too. */
  readonly isMade?: boolean;
  variable?: string | null;
}

/** Only so many sources of one value are kept, and only so many of the latest responses are searched for a token. */
const MAX_OFFERS = 50;
const MAX_SEARCHED = 50;
/** The words of the requests are kept as hashes in a table of this size. A smaller one would keep more unused values. */
const WORD_SLOTS = 4 * 1024 * 1024;
const KEY = /^(?:(?:user)?name|slug|key|code|sku|path|url|email)$/;
const NUMBER = /(?<![a-z\d])\d+(?![a-z\d])/gi;
/** A value of this length is taken not to be a part of a credential. */
const MIN_LONG_CHARS = 4000;
const MAX_SHOWN_CHARS = 40;
const MAX_SHOWN_KEYS = 3;

/** Returns true if two such values are hardly equal by chance. Round numbers, decimals and dates often are. */
function isDistinctive(value: string): boolean {
  if (/\s/.test(value) || /^\d{1,2}0{3,}$|^-?\d+\.\d+$|^\d{4}-\d\d-\d\d$/.test(value)) return false;
  return (value.length >= 5 && /\d.*\d/.test(value)) || (value.length >= 16 && /\d|[a-z][A-Z].*[a-z][A-Z]/.test(value));
}

type Range = Pick<SentValue, "from" | "to">;
type Named = Pick<SentValue, "name" | "value" | "place">;

/** A segment such as `v1` is a version, and a form sends 0 for no object. */
function looksLikeId({ name, value }: Named): boolean {
  if (!/^\S+$/.test(value) || /^(?:0|v\d[\w.]*)$/.test(value)) return false;
  return isStrictIdName(name) || ((name === "" || isIdName(name)) && /\d/.test(value) && !isCredentialName(name));
}

const isSameSubject = (a: Named, b: Named): boolean => subjectOf(a.name, a.place) === subjectOf(b.name, b.place);
const isFollowed = ({ isFresh, variable, given }: Offer): boolean =>
  isFresh === true || (Boolean(variable) && looksLikeId(given));

/** Returns true if the names or the places of a short value say that it is the same thing. */
function agrees(sent: SentValue, offer: Offer, isKnownId: boolean): boolean {
  const { given } = offer;
  if (given.isHidden === true && given.name === sent.name) return true;
  // A link such as `?p=5` shows what the target calls the id in a query.
  if (isKnownId && given.isParameter === true && given.name === sent.name) return true;
  if (isFollowed(offer) && sent.name !== "" && isSameSubject(sent, given)) return true;
  const isId = ({ name, value }: SentValue | GivenValue): boolean =>
    name === "" ? /\d/.test(value) || given.name !== "" : isIdName(name) || isCredentialName(name);
  if (!isId(sent) || !isId(given)) return false;
  const subject = subjectOf(sent.name, sent.place);
  return subject !== "" && subject === subjectOf(given.name, given.place);
}

export class Correlation {
  /** The values that look like a token or an id and have no source, each with where it was first sent. */
  readonly unexplained = new Map<string, string>();
  readonly #variables = new Names();
  readonly #secrets: Secrets;
  readonly #offers = new Map<string, Offer[]>();
  readonly #responses: { exchange: Exchange; response: RecordedResponse }[] = [];
  readonly #own = new Set<string>();
  /** The values that the user gave to fields, which may have become the names of objects. */
  readonly #typed = new Set<string>();
  /** The fields of each request by which a target may find an existing object instead of making one. */
  readonly #keys = new Map<Exchange, string[]>();
  readonly #logins = new Set<Exchange>();
  readonly #sentWords = new Uint8Array(WORD_SLOTS);

  /** `sent` has all texts of all requests. A value of a response is kept only if they hold each of its words. */
  constructor(sent: Iterable<string>, secrets: Secrets) {
    this.#secrets = secrets;
    for (const text of sent)
      for (const form of [text, text.replace(/%(?:25)*[\da-f]{2}|\\u[\da-f]{4}|\\./gi, " ")])
        for (const [word] of form.matchAll(/[a-z\d]+/gi)) this.#sentWords[crc32(word) % WORD_SLOTS] = 1;
  }

  /** Call this for each response in order, after `templateOf` for all texts of its request. */
  addResponse(exchange: Exchange, response: RecordedResponse): void {
    if (this.#responses.unshift({ exchange, response }) > MAX_SEARCHED) this.#responses.pop();
    const mayCreate =
      exchange.isWrite && (response.status === 201 || (response.status < 400 && !this.#logins.has(exchange)));
    const subjects = mayCreate ? wordsOf(response.path).map(singularOf) : [];
    const created =
      response.method !== "POST"
        ? null
        : (createdBy(response.path) ?? (response.status === 201 ? subjects.at(-1) : null));
    findValues(response, (given) => {
      const { value, name, place, isListed } = given;
      if (value === "" || value.match(/[a-z\d]+/gi)?.some((word) => !this.#sentWords[crc32(word) % WORD_SLOTS])) return;
      const offers = this.#offers.getOrInsert(value, []);
      const isFresh =
        mayCreate &&
        !isListed &&
        looksLikeId(given) &&
        subjects.includes(subjectOf(name, place)) &&
        this.#isNew(exchange, given, offers);
      const isMade = isFresh && subjectOf(name, place) === created;
      // The first source of a long value is the one that made it, and for a short one the latest are the likeliest.
      if (offers.push({ exchange, given, isFresh, isMade }) <= MAX_OFFERS) return;
      offers.splice(
        offers.findIndex((each, i) => i >= MAX_OFFERS / 2 && !isFollowed(each)),
        1,
      );
    });
  }

  /** Returns false if a request or an earlier response had the same id. */
  #isNew(exchange: Exchange, given: GivenValue, offers: readonly Offer[]): boolean {
    if ([given.name, ""].some((name) => this.#own.has(keyOf({ ...given, name })))) return false;
    const isSame = (other: GivenValue): boolean =>
      isDistinctive(given.value) || (looksLikeId(other) && isSameSubject(other, given));
    return !offers.some((offer) => offer.exchange !== exchange && isSame(offer.given));
  }

  /** Returns a text of a request as a template. */
  templateOf(exchange: Exchange, text: string, values: readonly SentValue[], where: Part, place: Place): string {
    const encodes = place.format === "url" || place.format === "form";
    // Searching is slow, and needless in a long value that a capture replaces, such as the state of a form.
    const long = new Map<SentValue, string | null>();
    let searched = text;
    for (const whole of values) {
      if (whole.value.length < MIN_LONG_CHARS || isPassword(whole.name, whole.value)) continue;
      long.set(whole, this.#expressionFor(exchange, text, whole, where, encodes));
      if (long.get(whole) !== null)
        searched = searched.slice(0, whole.from) + "*".repeat(whole.to - whole.from) + searched.slice(whole.to);
    }
    const spans = this.#secrets.spansIn(searched, place);
    const spansAt = (sent: Range): Span[] => spans.filter(({ from, to }) => from < sent.to && sent.from < to);
    const filled = values.flatMap((whole): Filled[] => {
      const hidden = spansAt(whole);
      const isLogin = whole.value !== "" && isPassword(whole.name, whole.value);
      if (isLogin) this.#logins.add(exchange);
      // A capture may stand for a whole credential, but must not leave a part of one in the plan.
      const mayCapture = !isLogin && hidden.every(({ from, to }) => whole.from <= from && to <= whole.to);
      const expression =
        long.get(whole) ?? (mayCapture ? this.#expressionFor(exchange, text, whole, where, encodes) : null);
      if (expression !== null) return [{ ...whole, expression }];
      const parts = this.#inWords(exchange, text, whole, where, hidden);
      if (hidden.length > 0) this.#own.add(keyOf(whole));
      else if (parts.length === 0) this.#leave(exchange, whole, where);
      return parts;
    });
    const captured = new Set(filled.flatMap(spansAt));
    const parts = [...filled, ...spans.filter((span) => !captured.has(span))].sort((a, b) => a.from - b.from);
    return this.#secrets.templateOf(text, place, parts, ({ name, value }) => {
      const offers = this.#candidatesFor(wholeValue(value, name, "")).filter(({ given }) => !given.isUrlEncoded);
      return offers.reduce<string | null>((found, offer) => found ?? this.#variableOf(offer, exchange), null);
    });
  }

  #expressionFor(exchange: Exchange, text: string, sent: SentValue, where: Part, encodes: boolean): string | null {
    const { value } = sent;
    if (value === "") return null;
    const isEncoded = sent.isUrlEncoded && text.slice(sent.from, sent.to) !== value;
    const filter = isEncoded && !encodes ? " | urlencode" : "";
    for (const offer of this.#candidatesFor(sent)) {
      // A plan has no filter that decodes, so an encoded capture can only go where it is encoded too.
      if (offer.given.isUrlEncoded && !sent.isUrlEncoded) continue;
      const variable = this.#variableOf(offer, exchange);
      if (variable === null) continue;
      this.#judge(exchange, sent, where, offer);
      return variable + (offer.given.isUrlEncoded ? " | raw" : filter);
    }
    return null;
  }

  #candidatesFor(sent: SentValue): Offer[] {
    const { value } = sent;
    const offers = this.#offers.get(value) ?? [];
    if (this.#own.has(keyOf(sent))) return [];
    if (isDistinctive(value) && offers.length === 0) return this.#search(value);
    if (isDistinctive(value)) return offers;
    // A request that has made something is its best source, and a URL there says more than a field does.
    const rank = ({ exchange, given, variable, isFresh }: Offer): number =>
      (isFresh ? 8 : 0) + (exchange.isWrite ? 4 : 0) + (variable ? 2 : 0) + (given.name === sent.name ? 1 : 0);
    const agreeing = offers.filter((offer) => agrees(sent, offer, offers.some(isFollowed)));
    return agreeing.reverse().sort((a, b) => rank(b) - rank(a));
  }

  #search(value: string): Offer[] {
    const found = this.#responses.toReversed().flatMap(({ exchange, response }) => {
      const given = tokenIn(response, value);
      return given === null ? [] : [{ exchange, given }];
    });
    if (found.length > 0) this.#offers.set(value, found);
    return found;
  }

  /** Finds ids inside a longer value, such as a GraphQL query, an XML body or a URL in a parameter. */
  #inWords(exchange: Exchange, text: string, whole: SentValue, where: Part, hidden: readonly Span[]): Filled[] {
    const isText = isCredentialName(whole.name) || /^[\d.:TZ+-]+$/.test(whole.value);
    return [...wordsIn(text, whole)]
      .filter((word) =>
        isDistinctive(word.value) ? this.#offers.has(word.value) : !isText && /^\d+$/.test(word.value),
      )
      .filter((word) => hidden.every(({ from, to }) => word.to <= from || word.from >= to))
      .flatMap((part) => {
        const expression = this.#expressionFor(exchange, text, part, where, false);
        if (expression === null && (part.name !== "" || part.place !== "")) this.#judge(exchange, part, where);
        return expression === null ? [] : [{ ...part, expression }];
      });
  }

  #variableOf(offer: Offer, user: Exchange): string | null {
    const { exchange, given } = offer;
    if (offer.variable === undefined) {
      const capture = given.capture();
      const secrets = this.#secrets;
      // A capture may quote the text around its value, and a variable is named after that text.
      const isUsable = capture !== null && !secrets.occursIn(Object.values(capture).join(" ").replaceAll("\\", ""));
      offer.variable = isUsable ? this.#variables.take(secrets.masked(given.name), secrets.masked(given.place)) : null;
      const isHarmless = given.value.length <= 12 && !isCredentialName(given.name) && /^[\w-]+$/.test(given.value);
      const was = isHarmless && !secrets.occursIn(given.value) ? ` It was ${given.value} in the recording.` : "";
      if (offer.variable !== null)
        exchange.captures[offer.variable] = commented(capture!, `A later step sends this.${was}`);
    }
    if (offer.variable !== null) user.sources.add(exchange);
    return offer.variable;
  }

  /** Notes whether a value may name an object of the recording. Without a `source`, it stays as it was recorded. */
  #judge(exchange: Exchange, sent: SentValue, where: Part, source?: Offer): void {
    const { name, value } = sent;
    if (isCredentialName(name) || where === "cookies" || (where === "headers" && !/^x-.*id$/.test(name))) return;
    const offers = this.#offers.get(value) ?? [];
    const shown = (): string =>
      `"${name === "" ? "" : `${name}=`}${this.#secrets.masked(value).slice(0, MAX_SHOWN_CHARS)}"`;
    if (source === undefined) {
      if (KEY.test(wordsOf(name).at(-1) ?? "") && value !== "") this.#keys.getOrInsert(exchange, []).push(shown());
      if (exchange.isWrite ? this.#mayBeId(sent, offers) : offers.some(({ isFresh }) => isFresh))
        exchange.doubts.add(`${shown()} stays as recorded`);
      return;
    }
    // An `id` and a `number` may be equal in the recording, and differ when the plan runs.
    const isAmbiguous =
      !isDistinctive(value) &&
      source.given.name !== name &&
      source.given.name !== "" &&
      offers.some(
        ({ exchange: other, isFresh, given }) =>
          isFresh && other === source.exchange && ![source.given.name, ""].includes(given.name),
      );
    if (source.isMade && !isAmbiguous) {
      source.exchange.isOwn = true;
      exchange.isOwn ||= where === "URL" && isSameSubject(sent, { ...sent, name: "" });
      const keys = this.#keys.get(source.exchange)?.slice(0, MAX_SHOWN_KEYS).join(" and ");
      if (exchange.isWrite && keys)
        exchange.doubts.add(
          `${shown()} comes from entry ${source.exchange.number}, which sends ${keys} every time and so may get an existing object instead of a new one`,
        );
    } else if (exchange.isWrite && (name === "" || looksLikeId(sent) || looksLikeId(source.given)))
      exchange.doubts.add(
        `${shown()} is taken from the response of entry ${source.exchange.number}, which may not have created it`,
      );
  }

  #mayBeId(sent: SentValue, offers: readonly Offer[]): boolean {
    const { name, value } = sent;
    if (looksLikeId(sent) || offers.some(({ given }) => looksLikeId(given))) return true;
    if (name === "" && (this.#typed.has(value) || offers.some(({ given }) => isIdName(given.name)))) return true;
    // An id may be part of a name or of a word, as in `amount[5]` and `post-5`.
    const numbers = `${name} ${/^[a-z_-]+\d+$/i.test(value) ? value : ""}`.match(NUMBER) ?? [];
    return numbers.some((number) => this.#offers.get(number)?.some(isFollowed));
  }

  #leave(exchange: Exchange, sent: SentValue, where: Part): void {
    const { value, name } = sent;
    this.#judge(exchange, sent, where);
    if (where === "body") this.#typed.add(value);
    this.#own.add(keyOf(sent));
    const isId = /^\d{5,}$/.test(value) && isDistinctive(value) && (name === "" || isIdName(name));
    if (!isId && !looksLikeToken(value) && !(isCredentialName(name) && value !== "")) return;
    this.unexplained.getOrInsert(
      value,
      `${name === "" ? (isId ? value : "a value") : name} in the ${where} of entry ${exchange.number}`,
    );
  }
}

/** A short value is the user's own only under the name that it was sent with. */
function keyOf({ value, name, place }: Named): string {
  return isDistinctive(value) ? value : `${value} ${name} ${subjectOf(name, place)}`;
}
