// Compares the names of ids, and names the variables of a converted plan.

import { BUILTINS } from "../../plan/syntax/template.ts";
import { firstNames } from "../../summary/format.ts";

/** These words say that a value identifies something, but not what. */
const ID_WORD = /^(?:id|ids|uid|gid|sid|uuid|guid|pk|key|number|no|index|code|slug|ref|sku|name)$/;
/** These segments of a path say what is done, but not to what. */
const VERB = /^(?:add|new|create|edit|change|update|save|show|view|delete|remove)$/i;
/** Nothing but its name can show that a GET changes something. */
const ACTION =
  /^(?:(?:log|sign)_?(?:out|off)|delete|remove|destroy|purge|prune|clear|flush|reset|revoke|regenerate|rotate|shutdown|restart|reboot|reload|stop|kill|cancel|enable|disable|toggle|set|unsubscribe)(?:_|$)/;
/** These verbs are hardly ever nouns, so they also count at the end of a name. */
const LAST_ACTION =
  /_(?:(?:log|sign)_?(?:out|off)|delete|remove|destroy|purge|clear|flush|shutdown|restart|reboot)$|^(?:clear|flush|purge|delete)(?:caches?|all)$/;
const CREATION = /^(?:add|new|create)$/;
const TAKEN = ["env", "secret", "true", "false", "null", "and", "or", "not", "in", ...Object.keys(BUILTINS)];
const MAX_NAME_CHARS = 40;
const MAX_LISTED_SECRETS = 50;

/** Splits `orderId`, `order_id` and `Order-ID` alike. */
export function wordsOf(name: string): string[] {
  const spaced = name.slice(0, 200).replace(/([a-z\d])([A-Z])/g, "$1 $2");
  return spaced.toLowerCase().match(/[a-z][a-z\d]*/g) ?? [];
}

export function singularOf(word: string): string {
  return word.replace(/ies$/, "y").replace(/(?<=ss|x|ch|sh|us)es$|(?<![su])s$/, "");
}

export function isIdName(name: string): boolean {
  return ID_WORD.test(wordsOf(name).at(-1) ?? "");
}

/** Unlike a `name` or a `code`, such a value is hardly ever anything but an id. */
export function isStrictIdName(name: string): boolean {
  return /^(?:id|uid|uuid|guid|gid|sid|pk)s?$/.test(wordsOf(name).at(-1) ?? "");
}

export function isActionName(name: string): boolean {
  const text = wordsOf(name).join("_");
  return ACTION.test(text) || (LAST_ACTION.test(text) && !/^(?:get|list|can|is|last)_/.test(text));
}

/** Returns what a path says that a POST makes: `order` for `/orders`, `/order/new` and `/createOrder`, but not for `/order`. */
export function createdBy(path: string): string | null {
  const words = wordsOf(path.replace(/\.\w+$/, "").replace(/\/\d+(?=\/|$)/g, "/id"));
  const noun = words.findLast((word) => !CREATION.test(word)) ?? "";
  return singularOf(noun) !== noun || words.slice(-2).some((word) => CREATION.test(word)) ? singularOf(noun) : null;
}

/** Returns what an id belongs to: `order` for `orderId`, and for `id` in a `place` such as `orders`. */
export function subjectOf(name: string, place: string): string {
  const own = wordsOf(name).filter((word) => !ID_WORD.test(word));
  return singularOf(own.at(-1) ?? wordsOf(place).at(-1) ?? "");
}

/** Returns the last segment of a path that is a noun, such as `orders` in `/api/orders/7`. */
export function collectionOf(path: string): string {
  return (
    path
      .replace(/\.json$/, "")
      .split("/")
      .findLast((segment) => /^[a-z][a-z_-]*$/i.test(segment) && !VERB.test(segment)) ?? ""
  );
}

/** Gives out names that are valid in a template and differ from each other. */
export class Names {
  readonly #counts = new Map<string, number>(TAKEN.map((name) => [name, 1]));

  /** A name that does not say what it identifies, such as `id`, gets its subject in front. */
  take(name: string, place = ""): string {
    const words = wordsOf(name);
    const isBare = words.every((word) => ID_WORD.test(word));
    const all = isBare ? [subjectOf(place, place), words.at(-1) ?? "id"] : words;
    const wanted = all.filter(Boolean).join("_").slice(0, MAX_NAME_CHARS);
    const count = (this.#counts.get(wanted) ?? 0) + 1;
    this.#counts.set(wanted, count);
    // No word begins with a digit, so a numbered name cannot be wanted by anyone else.
    return count === 1 ? wanted : `${wanted}_${count}`;
  }
}

/** Tells the user how to give a plan its secrets. */
export function secretsNote(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  const what =
    names.length === 1
      ? `the secret ${names[0]}; put it`
      : `the secrets ${firstNames(names, MAX_LISTED_SECRETS)}; put each`;
  return [`the plan needs ${what} into a file of that name, and run the plan with --secrets-dir FOLDER`];
}
