// Defines which bytes HTTP allows in which position (RFC 9110, 5; RFC 9112), as lookup tables and patterns.

export const TAB = 0x09;
export const LF = 0x0a;
export const CR = 0x0d;
export const SPACE = 0x20;
export const COMMA = 0x2c;
export const COLON = 0x3a;
export const SEMICOLON = 0x3b;

function tableOf(allows: (byte: number) => boolean): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => (allows(byte) ? 1 : 0));
}

const TCHAR = /[!#$%&'*+\-.^_`|~0-9A-Za-z]/;

/** This table is 1 for each byte that is allowed in a token, such as a header name. */
export const TOKEN = tableOf((byte) => TCHAR.test(String.fromCharCode(byte)));

/** This table is 1 for each byte allowed in a header value or reason phrase. Tab is the only allowed control byte. */
export const VALUE = tableOf((byte) => byte === TAB || (byte >= SPACE && byte !== 0x7f));

/** This table maps a hexadecimal digit to its value, and any other byte to 255. */
export const HEX = Uint8Array.from({ length: 256 }, (_, byte) => {
  const value = Number.parseInt(String.fromCharCode(byte), 16);
  return Number.isNaN(value) ? 255 : value;
});

export const IS_TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
/** Matches the path and query of a request line, which may contain no control characters or spaces. */
export const IS_PATH = /^\/[\x21-\x7e\x80-\xff]*$/;
/** Matches what may follow a chunk's size: extensions (RFC 9112, 7.1.1), with whitespace around their semicolons. */
export const IS_CHUNK_EXTENSION =
  /^(?:[\t ]*;[\t ]*[!#$%&'*+\-.^_`|~0-9A-Za-z]+(?:=(?:[!#$%&'*+\-.^_`|~0-9A-Za-z]+|"(?:[\t\x20\x21\x23-\x5b\x5d-\x7e\x80-\xff]|\\[\t\x20-\x7e\x80-\xff])*"))?)*[\t ]*$/;

/** Trims only spaces and tabs (RFC 9110, 5.6.3). `String.trim` would also remove characters such as no-break space. */
export function trimmed(value: string): string {
  let from = 0;
  let to = value.length;
  while (from < to && isSpace(value.charCodeAt(from))) from++;
  while (to > from && isSpace(value.charCodeAt(to - 1))) to--;
  return value.slice(from, to);
}

export function isDigit(byte: number): boolean {
  return byte >= 0x30 && byte <= 0x39;
}

function isSpace(code: number): boolean {
  return code === SPACE || code === TAB;
}

/** Splits a comma-separated list into lower-case elements and drops the empty ones. */
export function listOf(value: string): string[] {
  return value
    .toLowerCase()
    .split(",")
    .map((element) => trimmed(element))
    .filter((element) => element !== "");
}

/** Requests with these methods send `content-length` even if the body is empty (RFC 9110, 8.6). */
export const METHODS_WITH_BODY: ReadonlySet<string> = new Set(["POST", "PUT", "PATCH"]);
