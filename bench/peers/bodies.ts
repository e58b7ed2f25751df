// Defines the response bodies of the benchmark's nginx. No two are the same, so no tool can gain by remembering one,
// except for the lists that a workload asks to repeat.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Random } from "../../test/support/random.ts";

/** nginx replaces these variables with the numbers of the connection and of the request on it. */
const ID = "tt$connection-$connection_requests";

/** A body check looks for this text. */
export const NEEDLE = "The Matrix";
export const MOVIE = `{"id":"${ID}","title":"${NEEDLE}","year":1999}`;

export const LIST_ITEMS = 41;
/** The script with 550 requests gets this list of ten objects, unless its paths begin with one of the next two. */
export const MOVIES = `[${Array.from({ length: 10 }, (_, i) => (i === 0 ? MOVIE : MOVIE.replace(ID, `tt${i}`))).join(",")}]`;
/** The lists below this path are the same for every request of a URL. */
export const REPEATING_PATH = "/repeating-lists";
/** The lists below this path differ near their end. */
export const CHANGING_PATH = "/changing-lists";
/** The script with 550 requests asks for the lists with every third of this many numbers. */
export const RECORDED_URLS = 467;
/** nginx replaces this with 32 random digits in a location that has the directives `CHANGING`. */
export const NONCE = '<!--# echo var="request_id" -->';
export const CHANGING = "ssi on; ssi_types application/json;";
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

/** Returns a list of movies of about 1 kB each. `last` is the value of its last field. */
export function moviesOf(seed: number, last: string): string {
  const random = new Random(seed);
  const word = (): string => Array.from({ length: 7 }, () => random.pick([..."etaoinshrdlu"])).join("");
  const movies = Array.from({ length: LIST_ITEMS }, (_, id) => ({
    id,
    title: `${word()} ${word()}`,
    rating: random.integer(10, 99) / 10,
    roles: Array.from({ length: 14 }, (_role, order) => {
      return { order, name: `${word()} ${word()}`, born: random.integer(1930, 2000), parts: [word()] };
    }),
  }));
  return `${JSON.stringify(movies).slice(0, -2)},"request":"${last}"}]`;
}

/** Writes a list for each URL of the script with 550 requests, and returns the locations that serve that script. */
export function writeRecordedApi(folder: string): string {
  const root = join(folder, "lists");
  mkdirSync(root);
  for (let n = 0; n < RECORDED_URLS; n += 3) {
    writeFileSync(join(root, `changing-${n}`), moviesOf(n, NONCE));
    writeFileSync(join(root, `repeating-${n}`), moviesOf(n, "0".repeat(32)));
  }
  const lists = `root ${root}; default_type application/json; open_file_cache max=999;`;
  const movie = (id: string): string =>
    `default_type application/json; return 200 '${JSON.stringify({ ...JSON.parse(moviesOf(1, ""))[0], id })}';`;
  return `location ~ ^${CHANGING_PATH}/api/[a-z]+$ { ${lists} ${CHANGING} try_files /changing-$arg_page =404; }
    location ~ ^${REPEATING_PATH}/api/[a-z]+$ { ${lists} try_files /repeating-$arg_page =404; }
    location ${CHANGING_PATH} { ${movie(ID)} }
    location ${REPEATING_PATH} { ${movie("tt1")} }`;
}
