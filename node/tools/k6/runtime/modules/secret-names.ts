// Maps the key and source of a k6 secret to the name of the file that holds it.

/** Returns a secret's file name: `KEY`, or `SOURCE@KEY` for a named source. Both parts are percent-encoded. */
export function fileNameOfSecret(key: string, source?: string): string {
  const parts = source === undefined ? [key] : [source, key];
  return parts.map((part) => encodeURIComponent(part.toWellFormed()).replace(/^\./, "%2E")).join("@");
}
