// Encodes fields as `application/x-www-form-urlencoded`, for request bodies and for `Selection.serialize()`.

/** As in k6, the fields are sorted by name, and an array gives one field for each of its items. */
export function formOf(fields: Readonly<Record<string, unknown>>, textOf: (value: unknown) => string): string {
  let form = "";
  for (const name of Object.keys(fields).sort()) {
    const value = fields[name];
    for (const item of Array.isArray(value) ? value : [value])
      form += `${form && "&"}${escaped(name)}=${escaped(textOf(item))}`;
  }
  return form;
}

const NEEDS_ESCAPE = /[^\w.~-]/;
/** Has the byte that stands for each byte, or 0 if that needs a percent sign. */
const UNESCAPED = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte === 0x20 ? 0x2b : NEEDS_ESCAPE.test(String.fromCharCode(byte)) ? 0 : byte,
);
const DIGITS = Buffer.from("0123456789ABCDEF");
/** A field that fits in here three times needs no buffer of its own. */
const scratch = Buffer.allocUnsafeSlow(256 * 1024);

/** `encodeURIComponent` escapes other characters than k6, and mending its result takes ten times as long as this loop. */
function escaped(text: string): string {
  if (!NEEDS_ESCAPE.test(text)) return text;
  const length = Buffer.byteLength(text);
  const buffer = 3 * length <= scratch.length ? scratch : Buffer.allocUnsafe(3 * length);
  // The text lies at the end, where the result reaches each byte only after it has been read.
  buffer.write(text, 2 * length);
  return buffer.toString("latin1", 0, escapeInPlace(buffer, 2 * length, 3 * length));
}

/** Returns the length of the result, which starts at the start of the buffer. */
function escapeInPlace(buffer: Buffer, from: number, to: number): number {
  const unescaped = UNESCAPED;
  let end = 0;
  for (let at = from; at < to; at++) {
    const byte = buffer[at]!;
    const plain = unescaped[byte]!;
    if (plain !== 0) buffer[end++] = plain;
    else {
      buffer[end++] = 0x25;
      buffer[end++] = DIGITS[byte >> 4]!;
      buffer[end++] = DIGITS[byte & 15]!;
    }
  }
  return end;
}
