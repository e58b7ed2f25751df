// Converts the `expect` and `capture` keys of a step into its checks and captures.

import { parseJsonPath } from "../syntax/json-path.ts";
import { MASK, isCredentialName, maskText, maskValue } from "../syntax/secrets.ts";
import { formatDuration, ms } from "../syntax/units.ts";
import type { Capture, Check } from "../types.ts";

type Scalar = string | number | boolean;

/** The `expect` key as the user wrote it, after schema validation. */
export interface ExpectOptions {
  readonly status?: number | readonly number[];
  readonly json?: Readonly<Record<string, Scalar | null>>;
  readonly body?: string | { readonly contains: string };
  readonly headers?: Readonly<Record<string, Scalar>>;
  readonly maxDuration?: unknown;
}

/** The `capture` key as the user wrote it, after schema validation. Each entry has exactly one source. */
type CaptureOptions = Readonly<
  Record<string, { readonly json?: string; readonly header?: string; readonly regex?: string }>
>;

/** Returns the checks of a step, named after the step. Their order does not depend on the order in the plan. */
export function checksOf(step: string, expect: ExpectOptions): Check[] {
  const checks: Check[] = [];
  if (expect.status !== undefined) {
    const anyOf = typeof expect.status === "number" ? [expect.status] : [...new Set(expect.status)];
    checks.push({ name: `${step}: status is ${anyOf.join(" or ")}`, kind: "status", anyOf });
  }
  for (const [path, equals] of Object.entries(expect.json ?? {})) {
    checks.push({ name: `${step}: json ${path} is ${clipped(maskedAt(path, equals))}`, kind: "json", path, equals });
  }
  if (expect.body !== undefined) {
    const contains = typeof expect.body === "string" ? expect.body : expect.body.contains;
    checks.push({ name: `${step}: body contains ${clipped(maskText(contains))}`, kind: "body", contains });
  }
  for (const [name, value] of Object.entries(expect.headers ?? {})) {
    const equals = String(value);
    const header = name.toLowerCase();
    checks.push({
      name: `${step}: header ${header} is ${clipped(maskValue(name, equals))}`,
      kind: "header",
      header,
      equals,
    });
  }
  if (expect.maxDuration !== undefined) {
    const maxMs = ms(expect.maxDuration, 0);
    checks.push({ name: `${step}: duration < ${formatDuration(maxMs)}`, kind: "maxDuration", maxMs });
  }
  return checks;
}

/** Masks an expected JSON value if the last member name in its path is that of a credential. */
function maskedAt(path: string, value: Scalar | null): Scalar | null {
  const member = parseJsonPath(path)?.findLast((segment) => typeof segment === "string") ?? "";
  if (typeof value === "string") return maskValue(member, value);
  return typeof value === "number" && isCredentialName(member) ? MASK : value;
}

function clipped(value: Scalar | null): string {
  const text = JSON.stringify(value);
  return text.length > 64 ? `${text.slice(0, 61)}...` : text;
}

export function capturesOf(capture: unknown): Capture[] {
  return Object.entries((capture ?? {}) as CaptureOptions).map(([variable, { json, header, regex }]) => {
    if (json !== undefined) return { variable, source: { kind: "json", path: json } };
    if (header !== undefined) return { variable, source: { kind: "header", header: header.toLowerCase() } };
    return { variable, source: { kind: "regex", pattern: regex! } };
  });
}
