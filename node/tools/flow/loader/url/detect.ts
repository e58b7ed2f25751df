// Recognises a file of URLs by its first bytes.

import type { Input } from "../../../../loader/files/input.ts";

/** Returns true if the first line that is neither blank nor a comment begins with a URL, which no plan does. */
export function isUrlList(input: Input): boolean {
  // Without its byte order mark and its zero bytes, the ASCII in UTF-16 reads as it does in the other encodings.
  const head = input.head().toString("latin1").replaceAll("\0", "");
  const lines = head.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, "").split(/[\r\n]/);
  return /^\s*https?:\/\//i.test(lines.find((line) => /^\s*[^\s#]/.test(line)) ?? "");
}
