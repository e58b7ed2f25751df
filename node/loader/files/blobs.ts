// Reads the files that are published with a plan, and lists their hashes in the plan's document.

import { hash } from "node:crypto";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { BlobRef } from "../../plan/types.ts";
import { readBoundedBytes, statsOf } from "./bounded-file.ts";

/** The maximum total size of a run's files. It is also an agent's default limit. */
export const MAX_FILES_BYTES = 256 * 1024 * 1024;

/** Checks the total size of files without reading them. An unreadable file is reported later, when it is read. */
export function checkSizes(paths: Iterable<string>, maxBytes = MAX_FILES_BYTES): void {
  const sizes = [...new Set(paths)].map((path) => ({ path, sizeBytes: statsOf(path)?.size ?? 0 }));
  const totalBytes = sizes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (totalBytes <= maxBytes) return;
  const { path, sizeBytes } = sizes.reduce((a, b) => (b.sizeBytes > a.sizeBytes ? b : a));
  const others = sizeBytes > maxBytes ? "" : `, and the plan's files have ${totalBytes} together`;
  throw filesTooLarge(`${path} has ${sizeBytes} bytes${others}`, maxBytes);
}

/**
 * Reads a file into shared memory. For error messages, `named` is the file's name and `hint` says what refers to it.
 * @throws LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE
 */
export function readBlob(path: string, hint: string, maxBytes = MAX_FILES_BYTES, named = path): Uint8Array {
  let bytes: Uint8Array | null;
  try {
    bytes = readBoundedBytes(path, maxBytes);
  } catch (error) {
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot read ${named}: ${fileReason(error, "read")}`, hint, error);
  }
  if (bytes === null) throw filesTooLarge(`${named} is too large`, maxBytes);
  return bytes;
}

/**
 * Adds the files to the document's `files`, and returns their content by its hash. The caller must parse the document
 * again.
 * @throws LoadswarmError PLAN_TOO_LARGE
 */
export function withBlobs(
  document: string,
  files: Readonly<Record<string, Uint8Array>>,
  maxBytes = MAX_FILES_BYTES,
): { document: string; blobs: Map<string, Uint8Array> } {
  const blobs = new Map<string, Uint8Array>();
  const added = Object.entries(files).map(([name, bytes]): [string, BlobRef] => {
    const sha256 = hash("sha256", bytes);
    blobs.set(sha256, bytes);
    return [name, { sha256, sizeBytes: bytes.length }];
  });
  if (added.length === 0) return { document, blobs };
  const totalBytes = blobs.values().reduce((sum, { length }) => sum + length, 0);
  if (totalBytes > maxBytes) throw filesTooLarge(`the plan's files take ${totalBytes} bytes in an agent`, maxBytes);
  const plan = JSON.parse(document) as { files?: object };
  return { document: JSON.stringify({ ...plan, files: { ...plan.files, ...Object.fromEntries(added) } }), blobs };
}

function filesTooLarge(what: string, maxBytes: number): LoadswarmError {
  return new LoadswarmError(
    "PLAN_TOO_LARGE",
    `${what}; the files of a run are limited to ${maxBytes / 2 ** 20} MiB`,
    "Every agent keeps them in memory. Use fewer rows or columns, or a smaller body.",
  );
}
