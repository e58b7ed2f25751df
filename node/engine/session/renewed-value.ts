// Compares the result of a renewal with the value that it would replace.
//
// An ordinary login does not throw when it fails. It returns `{ token: undefined }`, an error in place of the token, or
// "Bearer undefined". Nobody knows which of the values is the credential, so each value that was there must be there again.

/** JavaScript ends a text in this way when a missing value or a whole response was appended to it. */
const OF_MISSING_VALUE = /(?:^|[\s=])(?:undefined|null|\[object Object\])$/;

type Type = "missing" | "list" | "map" | "boolean" | "scalar";

/** Returns why `after` must not replace `before`, or null. Both are parsed JSON. */
export function whyNotRenewed(before: unknown, after: unknown): string | null {
  const path = lostIn([before], [after], "");
  if (path === "") return "it returned nothing or another type than before, but must return the whole new data";
  return path && `its result lacks ${path.replace(/^\./, "")}, or has a value of another type there`;
}

/**
 * Returns the path of a value that all of `before` have, and one of `after` has not. The items of a list are compared as a
 * whole, because a list may change its length and order, and only some of its items may have a member.
 */
function lostIn(before: readonly unknown[], after: readonly unknown[], path: string): string | null {
  const type = typeOf(before[0]);
  if (type === "missing" || before.some((one) => typeOf(one) !== type)) return null;
  if (after.some((one) => typeOf(one) !== type)) return path;
  if (type === "list") return lostIn(before.flat(), after.flat(), `${path}[]`);
  for (const key of type === "map" ? Object.keys(before[0]!) : []) {
    const lost = lostIn(membersOf(before, key), membersOf(after, key), `${path}.${key}`);
    if (lost !== null) return lost;
  }
  return null;
}

function typeOf(value: unknown): Type {
  if (value === undefined || value === null || value === "") return "missing";
  if (typeof value === "string") return OF_MISSING_VALUE.test(value.slice(-20)) ? "missing" : "scalar";
  if (Array.isArray(value)) return "list";
  if (typeof value === "object") return JSON.isRawJSON(value) ? "scalar" : "map";
  return typeof value === "boolean" ? "boolean" : "scalar";
}

function membersOf(maps: readonly unknown[], key: string): unknown[] {
  return maps.map((map) => (Object.hasOwn(map as object, key) ? (map as Record<string, unknown>)[key] : undefined));
}
