// Compiles a text body that needs extra work: a form with list values, or a character set other than UTF-8.

import { isUtf8 } from "node:buffer";
import { createRequire } from "node:module";
import type { Unsendable } from "../../../engine/session/session.ts";
import { escapeComponent, inBody } from "../../../plan/syntax/escape.ts";
import type { RequestStep } from "../../../plan/types.ts";
import { compileQuery } from "./values/query.ts";
import type { Compile } from "./values/template.ts";
import type { Scope, Variables } from "./values/variables.ts";

const require = createRequire(import.meta.url);

/** Stands in for the `%` in a form variable's non-ASCII escapes, so that they can be converted to `charset` later. */
const MARK = "%\0";

export function compileTextBody(
  { body, bodyFormat = "text", textBody }: RequestStep,
  compile: Compile,
  scope: Scope,
): (variables: Variables) => string | Uint8Array | Unsendable | null {
  const { hasFields, charset } = textBody!;
  // Put `MARK` only into the values of variables. Percent-escapes written in the plan itself are sent unchanged.
  const marked = (value: string): string => escapeComponent(value).replace(/%(?=[89A-F])/g, MARK);
  const { render } = hasFields
    ? compileQuery(body!, compile, scope)
    : compile(body!, bodyFormat === "form" ? () => marked : inBody(bodyFormat, body!));
  if (charset === null) return render;
  const iconv = require("iconv-lite") as typeof import("iconv-lite");
  const unsendable: Unsendable = { kind: "other", reason: `not sent: the body has a character that ${charset} lacks` };
  const encode = (text: string): Buffer | null => {
    const bytes = iconv.encode(text, charset);
    // Decode again to detect characters that the charset lacks. iconv silently writes "?" for them.
    return iconv.decode(bytes, charset, { stripBOM: /^utf-?(?:16|32)$/i.test(charset) }) === text ? bytes : null;
  };
  // oxlint-disable-next-line no-control-regex
  const escaped = hasFields ? /(?:%[89A-F][\dA-F])+/g : /(?:%\0[\dA-F]{2})+/g;
  return (variables) => {
    let text = render(variables);
    if (text === null) return null;
    let isWhole = true;
    if (bodyFormat === "form")
      text = text.replace(escaped, (run) => {
        const utf8 = Buffer.from(run.replace(/[^\dA-F]/g, ""), "hex");
        const bytes = isUtf8(utf8) ? encode(utf8.toString()) : utf8;
        isWhole &&= bytes !== null;
        return bytes?.toString("hex").toUpperCase().replace(/../g, "%$&") ?? "";
      });
    return (isWhole ? encode(text) : null) ?? unsendable;
  };
}
