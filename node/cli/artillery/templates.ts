// Artillery's templates in the words of a plan, which knows names only.

import type { Notes } from "./notes.ts";

const REFERENCE = /\{\{\{?\s*([^{}]*?)\s*\}?\}\}/g;
const NAME = /^[A-Za-z_]\w*$/;
const ENVIRONMENT = /^\$(?:processEnvironment|env)\.([A-Za-z_]\w*)$/;
const RANDOM_NUMBER = /^\$randomNumber\(\s*(-?\d+)\s*,\s*(-?\d+)\s*\)$/;
/** A column has so many rows at most. */
const MAX_RANGE = 1000;

/** Text with its references replaced; those that mean nothing in a plan are noted and stay, so that `validate` finds them. */
export function template(text: string, notes: Notes): string {
  return text.replace(REFERENCE, (whole, inside: string) => {
    const replaced = referenceOf(inside, notes);
    if (replaced !== null) return replaced;
    notes.add(`${whole} has no counterpart; capture a value under a plain name, or give it a column of data`);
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
      `$${/\w+/.exec(inside)![0]} is the name of the run and the number of the iteration: as there, one for each user`,
    );
    return "{{ run }}-{{ iterationInTest }}";
  }
  const range = RANDOM_NUMBER.exec(inside);
  if (range === null) return null;
  const [first, last] = [Number(range[1]), Number(range[2])];
  if (last >= first && last - first < MAX_RANGE) return `{{ ${notes.range(first, last)} }}`;
  notes.add(`${inside} is any whole number, not one of that range`);
  return "{{ randomInt }}";
}

/** The same within any value. */
export function templates(value: unknown, notes: Notes): unknown {
  return inTexts(value, (text) => template(text, notes));
}

/** What a round of a loop calls itself, filled in. */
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
