// Finds the selectors of series in a PromQL query, such as `up{job="api"}`. Only they have the times of their samples.

const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/.source;
const MATCHERS = String.raw`\{(?:${STRING}|[^"'\x60}])*\}`;

/** These parts of a query may hold names that are no metrics. */
const SKIPPED = [
  STRING,
  /#.*/.source,
  /\[[^\]]*\]/.source,
  /[\d.][\w.]*/.source,
  /(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/.source,
  /(?:and|or|unless|atan2|bool|offset|group_left|group_right|anchored|smoothed|inf|nan)(?![\w:])/.source,
  // This is a function, or an aggregation whose labels come first.
  /\w+(?=\s*\(|\s+(?:by|without)\s*\()/.source,
];
const TOKEN = new RegExp(String.raw`${SKIPPED.join("|")}|([a-z_:][\w:]*(?:\s*${MATCHERS})?|${MATCHERS})`, "gi");

export function selectorsOf(query: string): string[] {
  return [...new Set(query.matchAll(TOKEN).flatMap(([, selector]) => (selector === undefined ? [] : [selector])))];
}
