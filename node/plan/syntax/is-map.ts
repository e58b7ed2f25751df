// Tells a map from the other values of a document. Load threads need this without the library of the schemas.

export function isMap(input: unknown): input is Record<string, unknown> {
  return typeof input === "object" && input !== null && !Array.isArray(input);
}
