// Defines the response bodies of the benchmark's nginx. No two are the same, so no tool can gain by remembering one.

/** nginx replaces these variables with the numbers of the connection and of the request on it. */
const ID = "tt$connection-$connection_requests";

/** A body check looks for this text. */
export const NEEDLE = "The Matrix";
export const MOVIE = `{"id":"${ID}","title":"${NEEDLE}","year":1999}`;

/** The script with 550 requests gets this list of ten objects. */
export const MOVIES = `[${Array.from({ length: 10 }, (_, i) => (i === 0 ? MOVIE : MOVIE.replace(ID, `tt${i}`))).join(",")}]`;
/** Everything below this path gets the status 503. Its body is JSON, or a check would throw and end the iteration. */
export const FAILING_PATH = "/failing";
export const FAILURE = `{"id":"${ID}","error":"The service is overloaded."}`;

export const CATALOG_PATH = "/catalog";
export const LARGE_CATALOG_PATH = "/large-catalog";
const ITEMS = 108;
/** nginx limits an argument to 4 kB, so the catalog is put together from variables with this many items. */
const ITEMS_PER_VARIABLE = 18;
/** The checked item is near the end, so that a tool cannot gain by stopping early. */
export const CHECKED_ITEM = 100;

export function titleOf(item: number): string {
  return `Movie number ${item}`;
}

/** Returns the directives that respond with a JSON document of 17 kB, or with one that has its items several times. */
export function catalogDirectives(times: number): string {
  const items = Array.from({ length: ITEMS }, (_, i) =>
    JSON.stringify({
      id: 1_000_000 + i,
      title: titleOf(i),
      rating: 5 + (i % 50) / 10,
      genres: ["drama", "action"],
      director: { name: "Zoë Example", born: 1900 + i },
      inStock: i % 3 !== 0,
      sequel: null,
    }),
  );
  const parts = Array.from({ length: ITEMS / ITEMS_PER_VARIABLE }, (_, i) =>
    items.slice(i * ITEMS_PER_VARIABLE, (i + 1) * ITEMS_PER_VARIABLE).join(","),
  );
  const variables = parts.map((part, i) => `set $items${i} '${part}';`).join(" ");
  const once = parts.map((_, i) => `$items${i}`).join(",");
  return `${variables} return 200 '{"id":"${ID}","items":[${Array(times).fill(once).join(",")}]}';`;
}
