// Finds the known word that is closest to a misspelt one, for "did you mean" hints.
//
// The package `fastest-levenshtein` counts two swapped letters as two edits, so `raet` would not suggest `rate`.

/** Returns ` (did you mean x?)`, or an empty string if no known word is close enough. */
export function didYouMean(word: string, known: Iterable<string>): string {
  const near = nearest(word, known);
  return near === null ? "" : ` (did you mean ${near}?)`;
}

/** Maps the keys of k6, Artillery, Locust and HTTP libraries to the key that does the same in a plan. */
const HABITS: ReadonlyMap<string, string> = new Map([
  ["params", "query"],
  ["qs", "query"],
  ["check", "expect"],
  ["checks", "expect"],
  ["assert", "expect"],
  ["extract", "capture"],
  ["formData", "multipart"],
  ["files", "multipart"],
  ["then", "flow"],
  ["steps", "flow"],
  ["tasks", "flow"],
  ["users", "vus"],
]);

/** If `word` is a key of another tool, returns a hint that names the plan's key. Otherwise returns "". */
export function hintForHabit(word: string, known: readonly string[]): string {
  // An unrecognised step is validated as a request, so `known` has `get` but not `think`. Suggest `think` anyway.
  if (["sleep", "wait", "pause"].includes(word) && known.includes("get"))
    return " (a pause is a step such as think: 1s)";
  const key = HABITS.get(word);
  return key !== undefined && known.includes(key) ? ` (did you mean ${key}?)` : "";
}

/** Returns the known word with the smallest edit distance, or null if more than a third of the letters would change. */
export function nearest(word: string, known: Iterable<string>): string | null {
  if (word.length > 64) return null;
  let best: string | null = null;
  let fewest = Number.POSITIVE_INFINITY;
  for (const candidate of known) {
    if (candidate.length > 64) continue;
    const allowed = Math.min(fewest - 1, Math.max(1, Math.floor(Math.max(candidate.length, word.length) / 3)));
    const edits = distance(word.toLowerCase(), candidate.toLowerCase(), allowed);
    if (edits <= allowed) {
      fewest = edits;
      best = candidate;
    }
  }
  return best;
}

/**
 * Returns the optimal string alignment distance. Each insertion, deletion, substitution or adjacent swap counts as 1.
 * The search gives up above `allowed`, because a plan can have thousands of names to compare.
 */
function distance(a: string, b: string, allowed: number): number {
  if (Math.abs(a.length - b.length) > allowed) return Number.POSITIVE_INFINITY;
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      let edits = Math.min(last[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1), last[j]! + 1, row[j - 1]! + 1);
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (swapped) edits = Math.min(edits, beforeLast[j - 2]! + 1);
      row.push(edits);
    }
    if (Math.min(...row) > allowed) return Number.POSITIVE_INFINITY;
    beforeLast = last;
    last = row;
  }
  return last[b.length]!;
}
