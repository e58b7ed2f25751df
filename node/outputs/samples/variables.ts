// Reads the K6_ variables of one output, and warns about those that it does not know.

import { invalidConfig } from "../../common/errors.ts";
import { truthOf } from "../../common/truth.ts";
import { readDuration } from "../../plan/syntax/units.ts";
import type { OutputContext } from "./output.ts";

/** Returns the variables that are set, without their prefix. */
export function variablesOf<N extends string>(
  prefix: string,
  names: readonly N[],
  { io, warn }: Pick<OutputContext, "io" | "warn">,
): Partial<Record<N, string>> {
  const values: Partial<Record<N, string>> = {};
  for (const [variable, value] of Object.entries(io.env)) {
    if (!variable.startsWith(prefix) || !value) continue;
    const name = names.find((each) => each === variable.slice(prefix.length));
    if (name === undefined) warn(`${variable} has no effect`);
    else values[name] = value;
  }
  return values;
}

/** Parses an interval such as `5s`. As in k6, a plain number means milliseconds. */
export function intervalMsOf(text: string, what: string): number {
  const read = readDuration(/^\d+$/.test(text) ? Number(text) : text);
  if (read.ok && read.value > 0) return read.value;
  throw invalidConfig(`${what} ${read.ok ? "must be more than 0" : read.message}`, "For example: 5s");
}

export function booleanOf(text: string | undefined, what: string): boolean {
  const truth = truthOf(text || "false");
  if (truth !== null) return truth;
  throw invalidConfig(`${what} must be true or false`, "");
}
