// Takes apart the values of the headers that carry credentials.

import { isUtf8 } from "node:buffer";

export function cookiesIn(header: string): [name: string, value: string][] {
  return Array.from(header.matchAll(/([^=;\s]+)=([^;\n]*)/g), ([, name, value]) => [name!, value!]);
}

/** Returns the user and the password of the value of a header `Authorization: Basic`, or null. */
export function basicLoginOf(header: string): { user: string; password: string } | null {
  const bytes = Buffer.from(/^Basic +(.+)/i.exec(header)?.[1] ?? "", "base64");
  const [, user, password] = /^([^:]*):(.*)$/s.exec(bytes.toString(isUtf8(bytes) ? "utf8" : "latin1")) ?? [];
  return user === undefined ? null : { user, password: password! };
}
