// Keeps words out of the code and the manual for which the field has a standard term.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FILES, read } from "./repository.ts";

const REPLACEMENTS: [RegExp, string][] = [
  [/\baccus(e[ds]?|er|ation)s?\b/i, "suspect, observer or suspicion"],
  [/\berrands?\b/i, "query"],
  [/\bknock(s|ed|ing)?\b/i, "dial, or request to join"],
  [/\boctets?\b(?!-stream)/i, "byte"],
  [/\bpatience\b/i, "timeout"],
  [/\brehears/i, "warm-up"],
  [/\broll[ -]calls?\b/i, "heartbeat"],
  [/\bwhoever\b/i, "the party that is meant"],
  [/\bwish(es|ed)?\b/i, "request or pending change"],
  [/\bDESIGN\b|\bP[1-9]\b/, "the name of the guarantee"],
];

const TEXT_FILES = FILES.filter((file) => !/\.png$|package-lock\.json$|wording\.test\.ts$/.test(file));

/** Splits camelCase, so that a word inside an identifier is found too. */
const wordsOf = (file: string) => read(file).replace(/(?<=[a-z])(?=[A-Z][a-z])/g, " ");

it("uses the standard terms", () => {
  const found = TEXT_FILES.flatMap((file) => {
    const text = `${file} ${wordsOf(file)}`;
    return REPLACEMENTS.flatMap(([word, better]) => {
      const match = word.exec(text);
      return match === null ? [] : [`${file}: "${match[0]}" should be ${better}`];
    });
  });
  assert.deepEqual(found, []);
});
