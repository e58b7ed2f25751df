// Lets an agent stop a test at the moment that it reads a variable which its user has and has not sent. The command would learn
// of the miss only a second later, when the test has already sent load to its fallback.
//
// A copy or a listing of the variables hides which of them the test reads. It stops the test if an address has stayed behind.
//
// The plan has short hashes of the names, and no value. Only the names of the user's addresses are in it as they are, because
// an agent must tell which to send. variables.py and Uses.java read the same list.

import { hash } from "node:crypto";
import type { RunResources } from "../resources.ts";
import type { Misses, Reader } from "./misses.ts";

/** This entry of a plan's variables holds the list, with spaces between its items. */
export const UNSENT = "LOADSWARM_UNSENT";
/** This precedes the hash of a variable that holds an address. Only those matter if a library reads them. */
export const OF_ADDRESS = "@";
/** This precedes the name of a variable that holds an address which the user may have set for the test. */
export const OF_USERS_ADDRESS = "*";
/** A thread hashes further names at each read. */
const MAX_REMEMBERED = 1000;

export const hashOfName = (name: string): string => hash("sha256", name).slice(0, 10);

export function isUnsent(list: string, name: string, reader: Reader): boolean {
  return list !== "" && list.includes((reader === "test" ? "" : OF_ADDRESS) + hashOfName(name));
}

/** Returns whether two plans are the same, but for the variables that their shells have besides. */
export function isSameDocument(a: string, b: string): boolean {
  const list = new RegExp(`(?<="${UNSENT}":")[^"]*`);
  return a.replace(list, "") === b.replace(list, "");
}

export function unsentReason(name: string): string {
  return `the test read the variable ${name}, which the shell that started it has but the agents lack; add --include-env ${name}`;
}

export function listedReason(names: readonly string[]): string {
  const flags = names.map((name) => `--include-env ${name}`).join(" ");
  return `the test copies or lists the variables, so it may take an address from ${names.join(" or ")}, which the agents lack; add ${flags}, or unset what the test does not need`;
}

export type OnMiss = (name: string, reader: Reader) => void;

/** Returns the function that a script's thread calls for each variable that is read in vain. It throws if the user has that one. */
export function missWatcher(list: string, misses: Misses, { abort }: Pick<RunResources, "abort">): OnMiss {
  // A script may ask in every iteration, and a hash takes a microsecond.
  const harmless = new Set<string>();
  return (name, reader) => {
    if (harmless.has(name)) return misses.noteVariable(name, reader);
    if (isUnsent(list, name, reader)) {
      misses.noteVariable(name);
      // The abort keeps the thread from sending, even if the script catches the error.
      abort(unsentReason(name), "unsent");
      throw new Error(unsentReason(name));
    }
    if (harmless.size < MAX_REMEMBERED && !isUnsent(list, name, "test")) harmless.add(name);
    misses.noteVariable(name, reader);
  };
}

/** Returns the function that stops a test whose own code copies or lists the variables, or null if that does no harm. */
export function listingWatcher(
  list: string,
  misses: Misses,
  { abort }: Pick<RunResources, "abort">,
): (() => never) | null {
  const names = list.split(" ").flatMap((item) => (item.startsWith(OF_USERS_ADDRESS) ? item.slice(1) : []));
  if (names.length === 0) return null;
  return () => {
    for (const name of names) misses.noteVariable(name);
    abort(listedReason(names), "unsent");
    throw new Error(listedReason(names));
  };
}
