// Recognises the name of a script.

/** Returns true for a file of JavaScript or TypeScript, but not for a URL that ends like one. */
export function isScriptFile(file: string): boolean {
  return /\.[cm]?[jt]s$/i.test(file) && !/^[a-z][a-z\d+.-]*:\/\//i.test(file);
}

const EXPORTS_SCENARIOS =
  /\bexport\s+(?:const|let|var)\s+scenarios\b|\bexport\s*\{[^{}]*\bscenarios\b|\bexports\.scenarios\s*=/;
const MAY_BE_OF_K6 =
  /["']k6[/"']|\bexport\s*(?:\*|\{[^{}]*\b(?:default|options)\b|default\b|(?:async\s+)?function\b|(?:const|let|var)\s+options\b)|\bexports\.(?:default|options)\b/;

/**
 * Tells an Artillery test that is a module from a k6 script, by the start of its text. It exports `scenarios`, and
 * nothing that k6 could run. `loadswarm artillery` and `loadswarm k6` do not guess.
 */
export function isArtilleryModule(file: string, head: Buffer): boolean {
  const text = isScriptFile(file) ? head.toString() : "";
  return EXPORTS_SCENARIOS.test(text) && !MAY_BE_OF_K6.test(text);
}
