// Compiles the bodies that are not text: files, encoded bytes and multipart forms. A file is never copied.

import { randomBytes } from "node:crypto";
import type { RunInputs } from "../../../engine/resources.ts";
import type { Unsendable } from "../../../engine/session/session.ts";
import { decodeBytes } from "../../../plan/syntax/bytes.ts";
import { verbatim } from "../../../plan/syntax/escape.ts";
import type { Bytes, Part, Payload } from "../../../plan/types.ts";
import type { Body } from "../../../protocols/contract/request-body.ts";
import type { Compile, Template } from "./values/template.ts";
import type { Variables } from "./values/variables.ts";

/** The result is null if a template needs a variable that has no value. */
type Rendering<T> = (variables: Variables) => T | Unsendable | null;

export interface CompiledPayload {
  readonly render: Rendering<Body>;
  /** Set for a multipart body. The request must use this content type, which names the boundary between the parts. */
  readonly contentType?: string;
}

export interface PayloadContext {
  readonly files: RunInputs["files"];
  readonly template: Compile;
}

export function compilePayload(payload: Payload, context: PayloadContext): CompiledPayload {
  return payload.kind === "multipart"
    ? compileMultipart(payload.parts, context)
    : { render: compileBytes(payload, context) };
}

function compileBytes(bytes: Bytes, { files, template }: PayloadContext): Rendering<Uint8Array> {
  if (bytes.kind === "file") {
    const missing: Unsendable = { kind: "other", reason: `not sent: this agent does not have the file ${bytes.file}` };
    const content = Object.hasOwn(files, bytes.file) ? new Uint8Array(files[bytes.file]!) : missing;
    return () => content;
  }
  const invalid: Unsendable = { kind: "other", reason: `not sent: the bytes are not valid ${bytes.kind}` };
  return converted(template(bytes.text, verbatim), (text) => decodeBytes(text, bytes.kind) ?? invalid);
}

function converted(template: Template, convert: (text: string) => Uint8Array | Unsendable): Rendering<Uint8Array> {
  const constant = template.constant === null ? null : convert(template.constant);
  return (variables) => {
    if (constant !== null) return constant;
    const text = template.render(variables);
    return text === null ? null : convert(text);
  };
}

/** Escapes a name as browsers do (WHATWG HTML, "multipart/form-data encoding algorithm"). */
function quotable(name: string): string {
  return name.replace(/["\r\n]/g, encodeURIComponent);
}

function compileMultipart(parts: readonly Part[], context: PayloadContext): CompiledPayload {
  // The boundary is random, so that no file or value contains it.
  const boundary = `loadswarm-${randomBytes(16).toString("hex")}`;
  const pieces = parts.flatMap(({ name, content, filename, type }, i) => {
    const start = `${i === 0 ? "" : "\r\n"}--${boundary}\r\nContent-Disposition: form-data; name="${quotable(name)}"`;
    const end = `${type === undefined ? "" : `\r\nContent-Type: ${type}`}\r\n\r\n`;
    const head = (text: string): Buffer =>
      Buffer.from(filename === undefined ? start + end : `${start}; filename="${quotable(text)}"${end}`);
    return [
      converted(context.template(filename ?? "", verbatim), head),
      typeof content === "string"
        ? converted(context.template(content, verbatim), (text) => Buffer.from(text))
        : compileBytes(content, context),
    ];
  });
  const closing = Buffer.from(`\r\n--${boundary}--\r\n`);
  const render: Rendering<Body> = (variables) => {
    const body: Uint8Array[] = [];
    for (const piece of pieces) {
      const bytes = piece(variables);
      if (!(bytes instanceof Uint8Array)) return bytes;
      if (bytes.length > 0) body.push(bytes);
    }
    body.push(closing);
    return body;
  };
  return { render, contentType: `multipart/form-data; boundary=${boundary}` };
}
