// Formats the result of a check for `debug`, with the expected and the actual value.

import { NO_VALUE } from "../../engine/session/evaluation.ts";
import { placeOf } from "../../plan/protocols/checks.ts";
import { GRPC_CODES } from "../../plan/schema/grpc-codes.ts";
import type { Check } from "../../plan/types.ts";
import type { Style } from "./body-lines.ts";

/** Values are truncated to this length. The full response is printed above the check. */
const MAX_VALUE_CHARS = 200;
/** Masking covers this many characters before a value is truncated, so that it finds a credential cut in half. */
const MAX_MASKED_CHARS = 4096;

/** `actual` is null if no complete response arrived. */
export function checkLine(check: Check, passed: boolean, actual: string | null, style: Style): string {
  const field =
    check.kind === "match"
      ? placeOf(check.source)
      : check.kind === "json" || check.kind === "header"
        ? placeOf(check)
        : "";
  if (check.kind === "condition")
    return `${passed ? "✓" : "✗"} check ${check.name}${actual === null ? ": no response" : ""}`;
  const shown = (value: string): string => shortened(value, (start) => style.masking.value(field, start), style);
  const found = actual === null ? "no response" : actual === NO_VALUE ? actual : shown(actual);
  return `${passed ? "✓" : "✗"} check ${check.name}: expected ${shown(expectedOf(check))}, actual ${found}`;
}

/** Masks a value and cuts it short, unless bodies are shown in full. */
export function shortened(value: string, mask: (text: string) => string, { hasFullBodies }: Style): string {
  if (hasFullBodies) return mask(value);
  const masked = mask(value.slice(0, MAX_MASKED_CHARS));
  return masked.length > MAX_VALUE_CHARS ? `${masked.slice(0, MAX_VALUE_CHARS).toWellFormed()}…` : masked;
}

function expectedOf(check: Exclude<Check, { kind: "condition" }>): string {
  switch (check.kind) {
    case "status":
      return (check.grpc?.map((code) => GRPC_CODES[code]![0]) ?? check.anyOf).join(" or ");
    case "json":
      return JSON.stringify(check.equals);
    case "body":
      return `a body with ${JSON.stringify(check.contains)}`;
    case "header":
      return check.equals;
    case "maxDuration":
      return `at most ${check.maxMs} ms`;
    case "match":
      return `a value that ${check.expected}`;
  }
}
