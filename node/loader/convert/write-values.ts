// Chooses the values that a write sends, so that none of them names an object that was there before.
//
// An example is often the name or the id of something real, and many APIs answer a known name by changing or returning
// that object. So text becomes random, and a reference is to an object of the iteration's own or is not sent.

import { isMap, mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { isIdName, isStrictIdName, singularOf, subjectOf, wordsOf } from "./names.ts";
import { literal } from "./plan-text.ts";
import type { Values } from "./recorded.ts";
import { flattened, isLabel, listOf } from "./schemas.ts";

/** A shorter random text could be the name of an existing object by chance. */
const MIN_RANDOM_CHARS = 6;
const RANDOM_CHARS = 10;
/** A number whose maximum is at most this is no id. A higher value would reach the range of a 16-bit key. */
const MAX_SCALE = 10_000;
/** A target accepts only certain values for a date, a decimal, a colour, a currency, a language or a media type. */
const CODE = /^(?:[\d\s*:.,/+TZ-]*|#[\da-fA-F]+|[A-Z]{2,3}|[a-z]{2}(?:[-_][A-Z]{2})?|(?:text|image|application)\/\S+)$/;
/** Text such as "7", "1,2" or "1-5" may select objects by their ids. A date begins with its year and month. */
const ID_LIST = /^(?!\d{4}-\d\d\b)\d[\d\s,-]*$/;

/** Such a member says nothing about its content. */
const WRAPPER = /^(?:data|attributes)$/;
/** A number under such a name is an id, although the name does not say of what. */
const RELATION = /^(?:parent|owner|author|assignee|source|target|from|to|into|by)s?$/;
/** A number with such a word at the end of its name measures something. */
const QUANTITY =
  /^(?:count|quantity|qty|amount|total|price|cost|cent|stock|size|length|width|height|weight|age|year|month|day|hour|minute|second|ms|time|timestamp|duration|timeout|interval|ttl|limit|max|min|capacity|byte|port|priority|rating|score|percent|percentage|rate)$/;

export interface Owner {
  /** The names under which the API addresses the object that is written. */
  readonly keys: readonly string[];
  /** For a change, the member that its path holds. A new value would rename the object, which later steps would miss. */
  readonly address: { readonly member: string | undefined; readonly variable: string } | null;
  /** What the object is, and all that the API has ids for. */
  readonly subject: string;
  readonly subjects: ReadonlyMap<string, unknown>;
  /** Returns the variable that holds `key` of an object that the iteration has made. */
  variableOf(subject: string, key: string, mustBeText: boolean): string | undefined;
}

export class WriteValues {
  /** The required values that may name an existing object. */
  readonly foreign: string[] = [];
  hasRandom = false;
  /** True if an example such as a date is sent, which may be the key of an existing object. */
  hasCode = false;
  readonly #owner: Owner;

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  /** Returns an example as templates. `path` has the names that lead to it, and `filter` is added to each variable. */
  of(example: unknown, given: unknown, path: readonly string[], filter = ""): unknown {
    const schema = flattened(given);
    if (Array.isArray(example)) return example.map((each) => this.of(each, schema["items"], path, filter));
    if (isMap(example)) return this.#members(example, schema, path, filter);
    // A flag such as `isDefault` or `overwrite` may affect other objects when it is on.
    if (typeof example === "boolean") return (schema["const"] ?? schema["default"]) === true;
    if (example === null) return null;
    const name = path.at(-1) ?? "";
    const { subject: own, subjects, keys, address } = this.#owner;
    const templateOf = (variable: string): string => `{{ ${variable}${typeof example === "string" ? "" : filter} }}`;
    // The `id` in `pet.category` is the category's, even if the API has no collection of those.
    const holder = path.slice(0, -1).findLast((each) => !WRAPPER.test(each));
    const subject = subjectOf(name, holder ?? path.at(-2) ?? "") || own;
    if (name === address?.member && (holder === undefined || subject === own)) return templateOf(address.variable);
    const isFree = typeof example === "string" && (schema["enum"] ?? schema["const"]) === undefined;
    const isId = isStrictIdName(name) || schema["format"] === "uuid";
    const words = wordsOf(name);
    const isKey =
      (words.length === 1 && isIdName(name)) ||
      (path.length < 3 && keys.some((key) => wordsOf(key).at(-1) === words.at(-1)));
    const mayRefer =
      typeof example !== "string" && words.some((word) => RELATION.test(word) || subjects.has(singularOf(word)));
    const isReference = subject !== own && subjects.has(subject) && schema["enum"] === undefined;
    const variable =
      isId || isReference ? this.#owner.variableOf(subject, isIdName(name) ? name : "id", isFree && !isId) : undefined;
    if (variable !== undefined) return templateOf(variable);
    const identifies = isId || isKey || isReference || mayRefer;
    if (!identifies && mayBeId(example, schema, words)) {
      // Databases count their rows from 1, so 0 names none.
      if (!allowsZero(schema)) this.foreign.push(name);
      return 0;
    }
    const mayListIds = ID_LIST.test(String(example));
    const isCode = (CODE.test(String(example)) && !mayListIds) || example === schema["default"];
    const isName = isFree && (identifies || isLabel(name) || !isCode);
    const random = isName && !(isId && subject !== own) ? randomLike(example, schema) : null;
    this.hasRandom ||= random !== null;
    if (random !== null) return random;
    if (identifies || (isName && (isLabel(name) || mayListIds))) this.foreign.push(name);
    this.hasCode ||= isFree;
    if (typeof example === "bigint") return filter === "" ? String(example) : `{{ '${example}' | parseJson | json }}`;
    return typeof example === "string" ? literal(example) : example;
  }

  #members(example: Values, schema: Values, path: readonly string[], filter: string): Values {
    const required = listOf(schema["required"]);
    const members = Object.entries(example).flatMap(([name, each]) => {
      const member = mapOrEmpty(schema["properties"])[name];
      const isOptional = !required.includes(name);
      if (flattened(member)["readOnly"] === true || (isOptional && required.length > 0 && !isLabel(name))) return [];
      const count = this.foreign.length;
      const { hasRandom, hasCode } = this;
      const value = this.of(each, member, [...path, name], filter);
      const mayBeEmpty = Array.isArray(each) && !flattened(member)["minItems"];
      if ((isOptional || mayBeEmpty) && this.foreign.splice(count).length > 0) {
        // What is not sent cannot show that the object is new.
        Object.assign(this, { hasRandom, hasCode });
        return isOptional ? [] : [[literal(name), []]];
      }
      if (isOptional && value === 0 && each !== 0) return [];
      return [[literal(name), value]];
    });
    return Object.fromEntries(members);
  }
}

/** Any whole number above 0 may be an id, unless the API itself has chosen it, or it is shown to be a quantity. */
function mayBeId(example: unknown, schema: Values, words: readonly string[]): boolean {
  const isWhole = typeof example === "bigint" || Number.isInteger(example);
  const isChosen = (schema["enum"] ?? schema["const"]) !== undefined || example === schema["default"];
  const last = words.at(-1) ?? "";
  const isQuantity =
    QUANTITY.test(last) ||
    QUANTITY.test(singularOf(last)) ||
    /^(?:max|min|num)$/.test(words[0] ?? "") ||
    Number(schema["maximum"]) <= MAX_SCALE;
  return isWhole && Number(example) > 0 && !isChosen && !isQuantity;
}

/** In OpenAPI 3.0, `exclusiveMinimum` is a flag on `minimum`. */
function allowsZero({ minimum, exclusiveMinimum }: Values): boolean {
  const excluded = exclusiveMinimum === true ? minimum : exclusiveMinimum;
  return !(Number(minimum) > 0 || (typeof excluded === "number" && excluded >= 0));
}

/** Returns a template for a new text of the same kind, or null if the schema leaves no room for one. */
function randomLike(example: string, { format, minLength, maxLength }: Values): string | null {
  const wanted = Math.max(RANDOM_CHARS, Math.min(Number(minLength) || 0, example.length));
  const length = Math.floor(Math.min(wanted, Number(maxLength) || Infinity));
  if (length < MIN_RANDOM_CHARS) return null;
  const text = `t{{ randomString(${length - 1}) | lower }}`;
  if (format === "uuid" || /^[\da-f]{8}-[\da-f-]{27}$/i.test(example)) return "{{ uuid() }}";
  if (/^https?:/.test(example)) return `https://example.com/${text}`;
  return /^\S+@\S+$/.test(example) ? `${text}@example.com` : text;
}
