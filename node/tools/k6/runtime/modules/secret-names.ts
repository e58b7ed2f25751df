// Names the files that hold the secrets of k6's sources.

/** Returns a secret's file name: `KEY`, or `SOURCE@KEY` for a named source. Both parts are percent-encoded. */
export function fileNameOfSecret(key: string, source?: string): string {
  const parts = source === undefined ? [key] : [source, key];
  return parts.map((part) => encodeURIComponent(part.toWellFormed()).replace(/^\./, "%2E")).join("@");
}
