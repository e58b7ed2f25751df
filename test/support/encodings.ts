// Writes text in each of the encodings that users' files have.

const utf16 = (text: string) => Buffer.from(text, "utf16le");

export const ENCODINGS = {
  utf8: (text: string) => Buffer.from(text),
  utf8WithBom: (text: string) => Buffer.from(`\ufeff${text}`),
  utf16le: utf16,
  utf16leWithBom: (text: string) => utf16(`\ufeff${text}`),
  utf16be: (text: string) => utf16(text).swap16(),
  utf16beWithBom: (text: string) => utf16(`\ufeff${text}`).swap16(),
  /** This covers Latin-1 and the euro sign. */
  windows1252: (text: string) => Buffer.from(text.replaceAll("€", "\x80"), "latin1"),
};
