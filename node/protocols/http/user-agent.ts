// Defines the `user-agent` that a request carries unless its step sets one.

import { readFileSync } from "node:fs";
import type { HttpOptions } from "../contract/driver.ts";

const PACKAGE = new URL("../../../package.json", import.meta.url);

export const USER_AGENT = `loadswarm/${(JSON.parse(readFileSync(PACKAGE, "utf8")) as { version: string }).version}`;

/** Adds a `user-agent` to a list of alternating names and values if it lacks one. Clients cache the result per step. */
export function withUserAgent(headers: readonly string[], http?: HttpOptions): readonly string[] {
  if (http?.addsUserAgent === false) return headers;
  for (let i = 0; i < headers.length; i += 2) {
    if (headers[i]!.length === 10 && headers[i]!.toLowerCase() === "user-agent") return headers;
  }
  return [...headers, "user-agent", USER_AGENT];
}
