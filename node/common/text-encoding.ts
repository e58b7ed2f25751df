// Decodes the bytes of a text file that a user supplies, in the encodings that editors, spreadsheets and shells write.

import { isUtf8 } from "node:buffer";

/** An error whose message gives the reason and then the remedy, worded to follow "cannot read FILE:". */
export class EncodingError extends Error {}

/** Returns true if every replacement character (U+FFFD) in a text is inside a comment, where it is harmless. */
export type IsOnlyInComments = (text: string) => boolean;

const LINE_END = /\r\n?|\n/;
const SAVE_AS_UTF8 = "save the file as UTF-8";

/** Maps the first bytes of formats that are mistaken for text, in hexadecimal, to the reason for refusing them. */
const REFUSED: Readonly<Record<string, string>> = {
  "504b0304": "it is a workbook or another ZIP archive, not text; export it as text in UTF-8",
  d0cf11e0: "it is an Office document, not text; export it as text in UTF-8",
  "1f8b08": "it is compressed with gzip; unpack it first",
  fffe0000: `it is in UTF-32; ${SAVE_AS_UTF8}`,
  "0000feff": `it is in UTF-32; ${SAVE_AS_UTF8}`,
};

/** Matches a multi-byte UTF-8 sequence in bytes that were decoded as Latin-1. */
const UTF8_SEQUENCE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}/;
const UNASSIGNED_IN_WINDOWS_1252 = /[\x81\x8d\x8f\x90\x9d]/;
/**
 * Detects text in a non-Latin code page: Western words rarely have four accented letters in a row. A row of umlauts is
 * exempt, because it is a common test value.
 */
const OTHER_SCRIPT = /(?![äöüÄÖÜß]{4})[\xa1-\xff]{4}/;

/**
 * Decodes UTF-8, UTF-16 in either byte order, or Windows-1252, and removes the byte order mark. Line ends stay as they
 * are. Bytes that fit no encoding are an error, unless `isOnlyInComments` says that they do not matter.
 * @throws EncodingError
 */
export function decodeText(input: Uint8Array, isOnlyInComments?: IsOnlyInComments): string {
  const bytes = Buffer.from(input.buffer, input.byteOffset, input.byteLength);
  const start = bytes.toString("hex", 0, 4);
  for (const [signature, reason] of Object.entries(REFUSED))
    if (start.startsWith(signature)) throw new EncodingError(reason);
  let text: string;
  if (start.startsWith("fffe")) text = fromUtf16(bytes, "little");
  else if (start.startsWith("feff")) text = fromUtf16(bytes, "big");
  else if (!start.startsWith("efbbbf") && looksLikeUtf16(bytes)) text = fromUtf16(bytes, byteOrderOf(bytes));
  else if (isUtf8(bytes)) text = bytes.toString("utf8");
  else if (isOnlyInComments?.(bytes.toString("utf8")) === true) text = bytes.toString("utf8");
  else text = fromWindows1252(bytes);
  return text.replace(/^\ufeff+/, "");
}

/**
 * Detects UTF-16 without a byte order mark. A zero byte is not enough, because UTF-8 data may contain one too. So the
 * bytes must also be invalid UTF-8, or have a control character in the first line.
 */
function looksLikeUtf16(bytes: Buffer): boolean {
  if (!bytes.includes(0)) return false;
  const [firstLine = ""] = bytes.toString("latin1", 0, 4096).trimStart().split(LINE_END, 1);
  return !isUtf8(bytes) || /\p{Cc}/u.test(firstLine.replace(/[\t\x80-\x9f]/g, ""));
}

/** Detects the byte order from the line ends, which works for any language. A single line is judged by its zero bytes. */
function byteOrderOf(bytes: Buffer): "little" | "big" {
  let lineEnds = 0;
  let zeros = 0;
  for (let at = 0; at + 1 < bytes.length; at += 2) {
    const vote = Number(bytes[at + 1] === 0) - Number(bytes[at] === 0);
    const other = bytes[at]! | bytes[at + 1]!;
    zeros += vote;
    if (other === 0x0a || other === 0x0d) lineEnds += vote;
  }
  return (lineEnds || zeros) > 0 ? "little" : "big";
}

function fromUtf16(bytes: Buffer, order: "little" | "big"): string {
  const units = Buffer.from(bytes.subarray(0, bytes.length - (bytes.length % 2)));
  const text = (order === "big" ? units.swap16() : units).toString("utf16le");
  if (text.includes("\0")) throw new EncodingError(`it is not text in UTF-8, UTF-16 or Windows-1252; ${SAVE_AS_UTF8}`);
  const brokenAt = text.search(/\p{Surrogate}/u);
  if (brokenAt < 0 && units.length === bytes.length) return text;
  const line = (brokenAt < 0 ? text : text.slice(0, brokenAt)).split(LINE_END).length;
  throw new EncodingError(`line ${line} has an incomplete character of UTF-16; ${SAVE_AS_UTF8}`);
}

/** Any bytes decode as Windows-1252 without an error, so this rejects input that shows signs of another encoding. */
function fromWindows1252(bytes: Buffer): string {
  const lines = bytes.toString("latin1").split(LINE_END);
  const isValid = (line: string): boolean => isUtf8(Buffer.from(line, "latin1"));
  const foreign = lines.findIndex(
    (line) => (UNASSIGNED_IN_WINDOWS_1252.test(line) || OTHER_SCRIPT.test(line)) && !isValid(line),
  );
  const inUtf8 = lines.findIndex((line) => UTF8_SEQUENCE.test(line));
  if (inUtf8 >= 0) {
    const invalid = lines.findIndex((line) => !isValid(line));
    const although = invalid === inUtf8 ? "" : `, although line ${inUtf8 + 1} is`;
    throw new EncodingError(`line ${invalid + 1} is not valid UTF-8${although}; correct it and ${SAVE_AS_UTF8}`);
  }
  if (foreign >= 0)
    throw new EncodingError(`line ${foreign + 1} is neither UTF-8 nor Western text in Windows-1252; ${SAVE_AS_UTF8}`);
  return new TextDecoder("windows-1252").decode(bytes);
}
