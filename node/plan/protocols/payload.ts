// Converts the keys of a step that describe bytes into its payload.

import { isMap } from "../syntax/is-map.ts";
import type { Bytes, Part, Payload } from "../types.ts";
import type { Written } from "./protocol.ts";

/** `key` is the key of the step that holds either text or bytes. The result is empty if the body is text or absent. */
export function payloadOf(step: Written, key: string): { readonly payload?: Payload } {
  const { bodyFile, multipart, [key]: body } = step;
  if (typeof bodyFile === "string") return { payload: { kind: "file", file: bodyFile } };
  if (!isMap(multipart)) return isMap(body) ? { payload: bytesOf(body) } : {};
  const parts = Object.entries(multipart).flatMap(([name, each]) => [each].flat().map((part) => partOf(name, part)));
  return { payload: { kind: "multipart", parts } };
}

function bytesOf({ file, hex, base64 }: Written): Bytes {
  if (typeof file === "string") return { kind: "file", file };
  return typeof hex === "string" ? { kind: "hex", text: hex } : { kind: "base64", text: base64 as string };
}

function partOf(name: string, written: unknown): Part {
  if (!isMap(written)) return { name, content: String(written) };
  const { value, file } = written;
  // A binary part always gets a file name, because servers use the name to tell an upload from a text field.
  const fallback = value !== undefined ? undefined : typeof file === "string" ? file.split(/[/\\]/).at(-1) : name;
  const filename = (written["filename"] as string | undefined) ?? fallback;
  const type =
    (written["type"] as string | undefined) ?? (value === undefined ? "application/octet-stream" : undefined);
  return {
    name,
    content: value === undefined ? bytesOf(written) : String(value),
    ...(filename === undefined ? {} : { filename }),
    ...(type === undefined ? {} : { type }),
  };
}
