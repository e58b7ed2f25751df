// Warns about checks and captures that no response can satisfy.

import { allRequestsOf } from "../requests.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { HEADER_VALUE_PATTERN } from "../syntax/headers.ts";
import type { Plan, RequestStep } from "../types.ts";

/** Responses with these statuses never have a body (RFC 9110, 6.4.1 and 15.3.6). */
const WITHOUT_BODY = [204, 205, 304];

export function* neverHolding(plan: Plan): Generator<Problem> {
  for (const { step, path } of allRequestsOf(plan)) yield* ofStep(step, path);
}

function* ofStep(step: RequestStep, path: Path): Generator<Problem> {
  const noBody = whyNoBody(step);
  for (const check of step.checks) {
    const never = (key: string, reason: string): Problem => ({
      path: [...path, "expect", key],
      message: `can never pass, because ${reason}`,
    });
    if ((check.kind === "json" || check.kind === "body") && noBody !== null) yield never(check.kind, noBody);
    if (check.kind === "status" && check.anyOf.length === 0) yield never("status", "no status fits its bounds");
    else if (check.kind === "status" && check.anyOf.every((status) => status < 200))
      yield never("status", "a status below 200 is never the final one");
    if (check.kind === "header" && (/^[ \t]|[ \t]$/.test(check.equals) || !HEADER_VALUE_PATTERN.test(check.equals)))
      yield never("headers", `the value of ${check.header} has surrounding blanks or a character that no header has`);
  }
  for (const { variable, source } of step.captures) {
    if (source.kind === "header" || source.kind === "status" || noBody === null) continue;
    yield { path: [...path, "capture", variable], message: `can never find a value, because ${noBody}` };
  }
}

/** Returns why the expected response has no body, or null if it may have one. */
function whyNoBody({ method, checks, protocol }: RequestStep): string | null {
  if (method === "HEAD") return "the response to a HEAD request has no body";
  const expected = checks.find((check) => check.kind === "status")?.anyOf;
  if (protocol === "grpc" || !expected?.every((status) => WITHOUT_BODY.includes(status))) return null;
  return `a response with status ${expected.join(" or ")} has no body`;
}
