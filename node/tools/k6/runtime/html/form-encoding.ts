// Encodes fields as `application/x-www-form-urlencoded`, for request bodies and for `Selection.serialize()`.

/** As in k6, the fields are sorted by name, and an array gives one field for each of its items. */
export function formOf(fields: Readonly<Record<string, unknown>>, textOf: (value: unknown) => string): string {
  const pairs: string[] = [];
  for (const name of Object.keys(fields).sort()) {
    const value = fields[name];
    for (const item of Array.isArray(value) ? value : [value]) pairs.push(`${escaped(name)}=${escaped(textOf(item))}`);
  }
  return pairs.join("&");
}

const NEEDS_ESCAPE = /[^\w.~-]/;
/** Has the byte that stands for each byte, or 0 if that needs a percent sign. */
const UNESCAPED = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte === 0x20 ? 0x2b : NEEDS_ESCAPE.test(String.fromCharCode(byte)) ? 0 : byte,
);
const DIGITS = Buffer.from("0123456789ABCDEF");

/** `encodeURIComponent` escapes other characters than k6, and mending its result takes ten times as long as this loop. */
function escaped(text: string): string {
  if (!NEEDS_ESCAPE.test(text)) return text;
  const bytes = Buffer.from(text);
  const result = Buffer.allocUnsafe(3 * bytes.length);
  let end = 0;
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i]!;
    const plain = UNESCAPED[byte]!;
    if (plain !== 0) result[end++] = plain;
    else {
      result[end++] = 0x25;
      result[end++] = DIGITS[byte >> 4]!;
      result[end++] = DIGITS[byte & 15]!;
    }
  }
  return result.toString("latin1", 0, end);
}
