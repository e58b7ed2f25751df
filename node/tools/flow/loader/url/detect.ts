// Recognises a file of URLs by its first bytes.

import type { Input } from "../../../../loader/files/input.ts";

/** Returns true if the first line that is not blank or a comment begins with a URL. A plan never begins that way. */
export function isUrlList(input: Input): boolean {
  // Strip zero bytes and the byte order mark, so that ASCII text in UTF-16 reads the same as in UTF-8.
  const head = input.head().toString("latin1").replaceAll("\0", "");
  const lines = head.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, "").split(/[\r\n]/);
  return /^\s*https?:\/\//i.test(lines.find((line) => /^\s*[^\s#]/.test(line)) ?? "");
}
