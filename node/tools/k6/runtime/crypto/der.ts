// Reads values in DER (X.690), the encoding of certificates and OCSP responses. Malformed bytes throw a RangeError.

export interface Value {
  readonly tag: number;
  readonly content: Buffer;
}

export const INTEGER = 0x02;
export const BIT_STRING = 0x03;
export const OCTET_STRING = 0x04;
const OBJECT_IDENTIFIER = 0x06;
export const ENUMERATED = 0x0a;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
export const SEQUENCE = 0x30;
export const SET = 0x31;
export const EXPLICIT_0 = 0xa0;

export function valuesOf(bytes: Buffer): Value[] {
  const values: Value[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.readUInt8(at + 1);
    const from = at + 2 + (first < 0x80 ? 0 : first - 0x80);
    const to = from + (first < 0x80 ? first : bytes.readUIntBE(at + 2, first - 0x80));
    if (to > bytes.length) throw new RangeError();
    values.push({ tag: bytes[at]!, content: bytes.subarray(from, to) });
    at = to;
  }
  return values;
}

export function contentOf(value: Value | undefined, tag: number): Buffer {
  if (value?.tag !== tag) throw new RangeError();
  return value.content;
}

export function inside(value: Value | undefined, tag: number): Value[] {
  return valuesOf(contentOf(value, tag));
}

export function only(values: readonly Value[]): Value {
  if (values.length !== 1) throw new RangeError();
  return values[0]!;
}

/** Returns an object identifier as numbers with dots between them. */
export function identifierOf(value: Value | undefined): string {
  let text = "";
  let number = 0;
  for (const byte of contentOf(value, OBJECT_IDENTIFIER)) {
    number = number * 128 + (byte & 0x7f);
    if (byte >= 0x80) continue;
    // The first two numbers are stored as one.
    text += text !== "" ? `.${number}` : number < 80 ? `${Math.floor(number / 40)}.${number % 40}` : `2.${number - 80}`;
    number = 0;
  }
  return text;
}

/** Returns a time in the form of RFC 3339, without fractions of a second. */
export function timeOf(value: Value | undefined): string {
  const isShort = value?.tag === UTC_TIME;
  const text = contentOf(value, isShort ? UTC_TIME : GENERALIZED_TIME).toString("latin1");
  // Two digits stand for a year from 1950 to 2049 (RFC 5280, 4.1.2.5.1).
  const century = isShort ? (text < "50" ? "20" : "19") : "";
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(?:\.\d+)?Z$/.exec(century + text);
  const time = parts && `${parts[1]}-${parts[2]}-${parts[3]}T${parts[4]}:${parts[5]}:${parts[6]}Z`;
  if (time === null || Number.isNaN(Date.parse(time))) throw new RangeError();
  return time;
}
