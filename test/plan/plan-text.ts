// Builds the text of small plans for the parser's tests.

import { type ParseOptions, type ParsedPlan, parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";

export const HEAD = "name: x\ntarget: http://127.0.0.1:8080\n";

/** Returns a plan with one scenario `a` that has the given options. `more` adds top-level keys. */
export function plan(options: Record<string, unknown>, more: Record<string, unknown> = {}): string {
  const base = { executor: "constant-arrival-rate", rate: 10, duration: "1s", flow: [{ get: "/" }] };
  return JSON.stringify(
    { name: "x", target: "http://127.0.0.1:8080", scenarios: { a: { ...base, ...options } }, ...more },
    null,
    1,
  );
}

export function flow(...steps: unknown[]): string {
  return plan({ flow: steps });
}

/** Parses a plan and returns each of its errors as `path: message`. */
export function errorsOf(text: string, options?: ParseOptions): string[] {
  const result = parsePlan(text, options);
  return result.ok ? [] : result.faults.map(({ path, message }) => `${path}: ${message}`);
}

/** Returns the plan and its document. The rest of a result describes the text that they were read from. */
export function meaningOf(parsed: ParsedPlan) {
  return parsed.ok ? { plan: parsed.plan, document: parsed.document } : parsed;
}
