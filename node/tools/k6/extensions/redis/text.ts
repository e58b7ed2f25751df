// Converts between Redis's bytes and a script's strings. In k6 a string that was read keeps its bytes, also if they are not
// UTF-8. Here each such byte becomes a lone surrogate, as in Python's PEP 383, so the string has the length that it has in k6.

import { Buffer, isUtf8 } from "node:buffer";

const FIRST_SURROGATE = 0xdc00;
const SURROGATES = /([\udc80-\udcff]+)/u;

/** Returns the length of the character at this position, or 0 if it is not valid by RFC 3629. */
function lengthAt(bytes: Buffer, at: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return 1;
  const length = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  const second = bytes[at + 1] ?? 0;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let i = 2; i < length; i++) if ((bytes[at + i] ?? 0) >> 6 !== 2) return 0;
  return length;
}

export function textOf(chunk: Buffer, start: number, end: number): string {
  const text = chunk.toString("utf8", start, end);
  if (!text.includes("\ufffd")) return text;
  const bytes = chunk.subarray(start, end);
  if (isUtf8(bytes)) return text;
  const units = new Uint16Array(bytes.length);
  let count = 0;
  for (let at = 0; at < bytes.length;) {
    const length = lengthAt(bytes, at);
    let code = bytes[at++]!;
    if (length === 0) code += FIRST_SURROGATE;
    else if (length > 1) code &= 0x7f >> length;
    for (let i = 1; i < length; i++) code = (code << 6) | (bytes[at++]! & 0x3f);
    if (code > 0xffff) units[count++] = 0xd7c0 + (code >> 10);
    units[count++] = code > 0xffff ? FIRST_SURROGATE + (code & 0x3ff) : code;
  }
  return Buffer.from(units.buffer, 0, 2 * count).toString("utf16le");
}

export function bytesOf(text: string): Buffer {
  const bytes = Buffer.from(text);
  if (text.isWellFormed()) return bytes;
  let at = 0;
  // Latin-1 keeps the lower byte of each surrogate.
  for (const [i, part] of text.split(SURROGATES).entries()) at += bytes.write(part, at, i % 2 ? "latin1" : "utf8");
  return bytes.subarray(0, at);
}
