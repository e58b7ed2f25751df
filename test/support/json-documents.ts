// Draws odd JSON documents, damages them, and draws paths into them.

import type { Random } from "./random.ts";

const NAMES = ["a", "ab", "length", "0", "é", "", "__proto__", "rawJSON", "\ufffd"];
const WRITTEN_NAMES = [...NAMES.map((name) => JSON.stringify(name)), '"\\u0061"', '"a\\u0062"', '"\\u00e9"'];
const SCALARS = [
  "0",
  "-0",
  "12",
  "-1.5",
  "1e30",
  "2E-3",
  "0.1e+2",
  "12345678901234567890",
  "true",
  "false",
  "null",
  '""',
  '"x"',
  '"Zoë 😀"',
  '"a \\" b"',
  '"\\\\"',
  '"\\/\\b\\f\\n\\r\\t"',
  '"\\ud83d"',
  '"!#[]{}:,\u007f and more"',
];
const DAMAGE = [...Buffer.from('{}[]",:\\ \n\t\f-+.eE019utfn/!#'), 0, 1, 0x1f, 0x7f, 0x80, 0xa2, 0xc3, 0xdc, 0xff];

export function documentOf(random: Random, depth: number): string {
  const spaced = (text: string) => random.pick(["", "", "", " ", "\r\n\t"]) + text + random.pick(["", "", "", " "]);
  const kind = depth === 0 ? 0 : random.integer(0, 4);
  if (kind === 0) return spaced(random.pick(SCALARS));
  const values = Array.from({ length: random.integer(0, 4) }, () => documentOf(random, depth - 1));
  if (kind <= 2) return spaced(`[${values.join(",") || spaced("")}]`);
  return spaced(`{${values.map((value) => `${spaced(random.pick(WRITTEN_NAMES))}:${value}`).join(",") || spaced("")}}`);
}

export function damaged(random: Random, whole: Buffer): Buffer {
  const bytes = [...whole];
  const at = random.integer(0, bytes.length - 1);
  if (random.integer(0, 9) === 0) bytes.length = at;
  else bytes.splice(at, random.integer(0, 1), ...(random.integer(0, 2) === 0 ? [] : [random.pick(DAMAGE)]));
  return Buffer.from(bytes);
}

/** Most steps follow the document, because a random path would seldom find anything. */
export function pathInto(random: Random, document: unknown): (string | number)[] {
  const path: (string | number)[] = [];
  for (let value: any = document; random.integer(0, 4) > 0; value = value?.[path.at(-1)!]) {
    const keys = Array.isArray(value) ? [...value.keys()] : typeof value === "object" ? Object.keys(value ?? {}) : [];
    path.push(random.pick(keys.length > 0 && random.integer(0, 5) > 0 ? keys : [...NAMES, 0, 1]));
  }
  return path;
}
