// Holds the facts about HTTP that the converters share.

import { REFUSED_HEADERS } from "../../plan/syntax/headers.ts";

const FRAMING_HEADERS = ["content-length", "connection", "te", "trailer"];

const MEDIA_TYPES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ".csv": "text/csv",
    ".gif": "image/gif",
    ".htm": "text/html",
    ".html": "text/html",
    ".jpeg": "image/jpeg",
    ".jpg": "image/jpeg",
    ".json": "application/json",
    ".mp4": "video/mp4",
    ".pdf": "application/pdf",
    ".png": "image/png",
    ".svg": "image/svg+xml",
    ".txt": "text/plain",
    ".webp": "image/webp",
    ".xml": "application/xml",
    ".zip": "application/zip",
  }),
);

export function isReadMethod(method: string): boolean {
  return /^(?:get|head|options)$/i.test(method);
}

/** Returns true for a header that only the HTTP client may set. */
export function isTransportHeader(name: string): boolean {
  return REFUSED_HEADERS.has(name.toLowerCase()) || FRAMING_HEADERS.includes(name.toLowerCase());
}

/** Returns the content type that Artillery and curl give an uploaded file with this extension. */
export function mediaTypeOf(extension: string): string {
  return MEDIA_TYPES.get(extension.toLowerCase()) ?? "application/octet-stream";
}
