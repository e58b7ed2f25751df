// Decodes the percent escapes of a text that may have invalid ones, and then returns it as it is.

export function percentDecoded(text = ""): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
