// Encodes fields as `application/x-www-form-urlencoded`, for request bodies and for `Selection.serialize()`.

/** As in k6, the fields are sorted by name, and an array gives one field for each of its items. */
export function formOf(fields: Readonly<Record<string, unknown>>, textOf: (value: unknown) => string): string {
  const pairs: string[] = [];
  for (const name of Object.keys(fields).sort()) {
    const value = fields[name];
    for (const item of Array.isArray(value) ? value : [value]) pairs.push(`${escaped(name)}=${escaped(textOf(item))}`);
  }
  return pairs.join("&");
}

function escaped(text: string): string {
  if (!/[^\w.~-]/.test(text)) return text;
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll("%20", "+");
}
