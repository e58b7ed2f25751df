// Reads the tables, bodies and TLS files that a plan refers to, and adds them to its document.

import { resolve } from "node:path";
import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { contextOf } from "../../net/pem.ts";
import type { FileReference } from "../../plan/files.ts";
import { pathText } from "../../plan/syntax/diagnostics.ts";
import type { TlsSettings } from "../../plan/types.ts";
import { checkSizes, readBlob, withBlobs } from "./blobs.ts";
import { readIdentityFiles } from "./identity-files.ts";
import { type TableFile, withTableFiles } from "./table-files.ts";

export interface FileSource {
  /** The name of the plan in error messages. */
  readonly name: string;
  /** The paths in the plan are relative to this folder. */
  readonly folder: string;
  readonly maxFilesBytes?: number | undefined;
}

/** @throws LoadswarmError PLAN_UNREADABLE, PLAN_INVALID, PLAN_TOO_LARGE */
export function withReferencedFiles(
  document: string,
  references: readonly FileReference[],
  source: FileSource,
): { document: string; blobs: Map<string, Uint8Array>; paths: string[]; warnings: PlanDiagnostic[] } {
  const { name: planName, folder, maxFilesBytes } = source;
  const paths = references.map(({ name }) => resolve(folder, name));
  checkSizes(paths, maxFilesBytes);
  const files = new Map<string, Uint8Array>();
  const tables: TableFile[] = [];
  for (const [i, reference] of references.entries()) {
    const path = paths[i]!;
    const place = reference.kind === "table" ? reference.path.slice(0, -1) : reference.path;
    const hint = `${planName}: ${pathText(place)} refers to it; paths are relative to the plan.`;
    if (reference.kind === "table") {
      const { table, format } = reference;
      const named = `${format.toUpperCase()} file ${path}`;
      tables.push({ table, format, path, text: textOf(readBlob(path, hint, maxFilesBytes, named), named) });
    } else if (!files.has(reference.name)) files.set(reference.name, readBlob(path, hint, maxFilesBytes));
  }
  checkTls((JSON.parse(document) as { tls?: TlsSettings }).tls, files, planName);
  const read =
    tables.length === 0 ? { document, packed: {}, warnings: [] } : withTableFiles(document, tables, planName);
  paths.push(...readIdentityFiles(read, files, source));
  const all = { ...Object.fromEntries(files), ...read.packed };
  return { ...withBlobs(read.document, all, maxFilesBytes), paths: [...new Set(paths)], warnings: read.warnings };
}

function textOf(bytes: Uint8Array, named: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    const hint = "Text files may be in UTF-8, UTF-16 or Windows-1252.";
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot read ${named}: ${(error as Error).message}`, hint, error);
  }
}

/** Checks the TLS files. If the passphrase is a template, such as a secret, only an agent can check the key. */
export function checkTls(tls: TlsSettings | undefined, files: ReadonlyMap<string, Uint8Array>, planName: string): void {
  if (tls === undefined) return;
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((name) => {
    const bytes = name === undefined ? undefined : files.get(name);
    return bytes === undefined ? undefined : Buffer.from(bytes).toString();
  });
  const passphrase = tls.passphrase?.toString();
  const pfx = files.has(tls.pfx ?? "") ? Buffer.from(files.get(tls.pfx!)!) : undefined;
  try {
    contextOf(passphrase?.includes("{{") ? { ca, cert } : { ca, cert, key, pfx, passphrase });
  } catch (error) {
    const hint = "Give PEM files, or a PKCS#12 file as tls.pfx. `openssl x509` and `openssl pkey` convert other forms.";
    throw new LoadswarmError("PLAN_INVALID", `${planName}: ${(error as Error).message}`, hint, error);
  }
}
