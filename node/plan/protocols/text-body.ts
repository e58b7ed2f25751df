// Decides how the text body of an HTTP request becomes bytes.

import { charsetOf, encodingOf } from "../syntax/charset.ts";
import type { RequestStep } from "../types.ts";
import type { Written } from "./protocol.ts";

/** Returns the charset that a step declares for its text body, or null if it declares none or UTF-8. */
export function declaredCharsetOf({ protocol, headers, body }: RequestStep): string | null {
  if (protocol !== "http" || body === null) return null;
  const [, type] = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-type") ?? [];
  return type === undefined ? null : charsetOf(type);
}

/** Adds `textBody` to a step whose body needs a charset other than UTF-8, or is a form with variables. */
export function withTextBody(step: RequestStep, { form }: Written): RequestStep {
  const hasFields = form !== undefined;
  const charset = charsetToWrite(step, hasFields);
  const repeats = hasFields && step.body!.includes("{{");
  return charset !== null || repeats ? { ...step, textBody: { hasFields, charset } } : step;
}

/** Returns the charset to encode the body in. Null if UTF-8 gives the same bytes, or if the charset is unknown. */
function charsetToWrite(step: RequestStep, hasFields: boolean): string | null {
  const label = declaredCharsetOf(step);
  const encoding = label === null ? null : encodingOf(label);
  if (encoding === null) return null;
  // Like browsers, send a form as UTF-8 if the declared character set is not ASCII-compatible, such as UTF-16.
  if (/^(?:utf|ucs)/i.test(encoding)) return step.bodyFormat === "form" ? null : encoding;
  return (hasFields ? /\{\{|%[89A-F]/ : /\{\{|\P{ASCII}/u).test(step.body!) ? encoding : null;
}
