// Names the files that hold the secrets of k6's sources.

/** A name such as `db/password` is percent-encoded. The secret of a named source is in `SOURCE@KEY`. */
export function fileNameOfSecret(key: string, source?: string): string {
  const parts = source === undefined ? [key] : [source, key];
  return parts.map((part) => encodeURIComponent(part.toWellFormed()).replace(/^\./, "%2E")).join("@");
}
