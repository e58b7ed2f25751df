// Parses boolean values in the flags and environment variables of tools that are written in Go.

/** Takes the words of Go's `strconv.ParseBool`, in any case. Returns null for any other text. */
export function truthOf(text: string): boolean | null {
  if (/^(1|t|true)$/i.test(text)) return true;
  return /^(0|f|false)$/i.test(text) ? false : null;
}
