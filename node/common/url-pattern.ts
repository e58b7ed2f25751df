// Replaces the ids in a URL, so that the URLs of one route get the same name.

/** This stands for a segment that has more than `MAX_SIBLINGS` values, such as the names of users. */
export const ANY_SEGMENT = "*";
export const ID = "{id}";
/** Further segments and keys are left out, so that an endpoint stays short whatever the URL. */
const [MAX_SEGMENTS, MAX_KEYS] = [32, 16];
/** A longer segment is a token, and a longer key is cut. */
const MAX_WORD_LENGTH = 64;

const VERSION = /^v?\d{1,2}(?:\.\d{1,2}){1,2}$/;
/** This matches a number or a list of numbers, `order-7`, `vu3-17` and `sku12345`. */
const NUMBERED = /^-?\d[\d,:.-]*$|[a-z\d][_-]\d+$|\d{4}/i;
/** Most words that end in a short number are names, such as `oauth2` or `step1`, but scripts number these things. */
const NUMBERED_THING = /(?:user|vu|customer|account|tenant|client|device|session|item|product|order|key|id)\d+$/i;
const EMAIL = /.(?:@|%40).+\./;
const HEX = /^(?=.*\d)[\da-f-]{8,}$/i;
/** A random token switches between letters and digits more often than a word such as `oauth2` or `k8s` does. */
const TOKEN = /\d[a-z]+\d+[a-z]|[a-z]\d+[a-z]+\d/i;
const FILE = /^(.+?)((?:\.[a-z][a-z\d]{0,5})+)$/i;

/** Returns the origin and the path with `{id}` for each id, and the names of the query's keys. `url` may be a path. */
export function endpointOf(url: string): string {
  const fragmentAt = url.indexOf("#");
  const whole = fragmentAt < 0 ? url : url.slice(0, fragmentAt);
  const queryAt = whole.indexOf("?");
  const [origin, ...segments] = partsOf(queryAt < 0 ? whole : whole.slice(0, queryAt));
  let endpoint = origin!;
  for (const segment of segments) endpoint += `/${segmentOf(segment)}`;
  return queryAt < 0 ? endpoint : endpoint + keysOf(whole.slice(queryAt + 1));
}

/** Splits a URL or an endpoint into its origin, which is empty for a path, and its segments. */
export function partsOf(url: string): string[] {
  const pathAt = url.indexOf("/", url.startsWith("/") ? 0 : url.indexOf("://") + "://".length);
  if (pathAt < 0) return [url];
  const segments = url.slice(pathAt + 1).split("/", MAX_SEGMENTS + 1);
  if (segments.length > MAX_SEGMENTS) segments[MAX_SEGMENTS] = ANY_SEGMENT;
  return [url.slice(0, pathAt), ...segments];
}

function segmentOf(segment: string): string {
  if (segment.length > MAX_WORD_LENGTH || /^\d+$/.test(segment)) return ID;
  // Most segments are plain words. A template of a plan or an Artillery file already stands for all of its values.
  if (!/[\d@;]/.test(segment) || segment.includes("{") || VERSION.test(segment)) return segment;
  if (segment.includes(";")) return segmentOf(segment.slice(0, segment.indexOf(";")));
  if (EMAIL.test(segment)) return ID;
  const [, stem = segment, extension = ""] = FILE.exec(segment) ?? [];
  if (extension === "" || !stem.includes(".")) return isId(stem) ? ID + extension : segment;
  // A bundler puts a hash between a file's name and its extension, whereas `jquery-3.5.1` is a version.
  return stem.replace(/[^.]{6,}/g, (part) => (HEX.test(part) || TOKEN.test(part) ? ID : part)) + extension;
}

/** Returns true for an id that was recognised only because it happens to mix letters and digits. */
export function isRandomToken(text: string): boolean {
  return !HEX.test(text) && !/^[\d,:.-]*$|[_-]\d+$/.test(text) && !NUMBERED_THING.test(text) && isId(text);
}

function isId(text: string): boolean {
  return NUMBERED.test(text) || NUMBERED_THING.test(text) || HEX.test(text) || TOKEN.test(text);
}

function keysOf(query: string): string {
  const keys = query.split("&", MAX_KEYS).map((pair) => pair.split("=", 1)[0]!.slice(0, MAX_WORD_LENGTH));
  // A query may be nothing but a value, such as a number that defeats a cache.
  const names = [...new Set(keys.map((key) => (isId(key) ? ID : key)))].filter((key) => key !== "").sort();
  return names.length === 0 ? "" : `?${names.join("&")}`;
}

/** Returns true if a row such as `/users/*` would stand for this route in a run with more URLs. */
export function covers(row: string, route: string): boolean {
  const wanted = partsOf(row);
  const parts = partsOf(route);
  return wanted.length === parts.length && wanted.every((part, i) => part === ANY_SEGMENT || part === parts[i]);
}
