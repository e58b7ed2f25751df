// Converts Artillery's templates to plan templates, which support only plain names.

import type { Notes } from "./notes.ts";

const REFERENCE = /\{\{\{?\s*([^{}]*?)\s*\}?\}\}/g;
const NAME = /^[A-Za-z_]\w*$/;
const ENVIRONMENT = /^\$(?:processEnvironment|env)\.([A-Za-z_]\w*)$/;
const RANDOM_NUMBER = /^\$randomNumber\(\s*(-?\d+)\s*,\s*(-?\d+)\s*\)$/;
/** A `$randomNumber` range becomes a data column only if it has at most this many values. */
const MAX_RANGE = 1000;

/**
 * Converts the references in a text. Unsupported ones get a note and stay in place, so that `validate` reports them.
 */
export function template(text: string, notes: Notes): string {
  return text.replace(REFERENCE, (whole, inside: string) => {
    const replaced = referenceOf(inside, notes);
    if (replaced !== null) return replaced;
    notes.add(`${whole} has no equivalent; capture the value under a plain name, or put it in a data column`);
    return whole;
  });
}

function referenceOf(inside: string, notes: Notes): string | null {
  if (NAME.test(inside)) return `{{ ${inside} }}`;
  const variable = ENVIRONMENT.exec(inside)?.[1];
  if (variable !== undefined) {
    notes.needs(variable);
    return `\${${variable}}`;
  }
  if (/^\$(?:uuid|randomUUID|randomString)\b/.test(inside)) {
    notes.add(
      `$${/\w+/.exec(inside)![0]} was replaced by the run id and the iteration number, which is also unique for each user`,
    );
    return "{{ run }}-{{ iterationInTest }}";
  }
  const range = RANDOM_NUMBER.exec(inside);
  if (range === null) return null;
  const [first, last] = [Number(range[1]), Number(range[2])];
  if (last >= first && last - first < MAX_RANGE) return `{{ ${notes.range(first, last)} }}`;
  notes.add(`${inside} was replaced by a random integer that is not limited to that range`);
  return "{{ randomInt }}";
}

/** Converts the references in every string of a nested value. */
export function templates(value: unknown, notes: Notes): unknown {
  return inTexts(value, (text) => template(text, notes));
}

/** Fills in `$loopCount` and `$loopElement` for one round of an unrolled loop. */
export function inRound(step: unknown, count: unknown, element: unknown): unknown {
  return inTexts(step, (text) =>
    text.replace(/\{\{\s*\$loopCount\s*\}\}/g, String(count)).replace(/\{\{\s*\$loopElement\s*\}\}/g, String(element)),
  );
}

function inTexts(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === "string") return change(value);
  if (Array.isArray(value)) return value.map((each) => inTexts(each, change));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, inTexts(each, change)]));
}
