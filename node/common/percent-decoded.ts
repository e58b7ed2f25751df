// Decodes percent escapes. A text with an invalid escape is returned unchanged.

export function percentDecoded(text = ""): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
