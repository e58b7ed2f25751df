// Reads the client certificates and keys that the rows of a data table name, and checks that they fit each other.

import { resolve } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { PackedTable } from "../../engine/data/packed-table.ts";
import { contextOf } from "../../net/pem.ts";
import { LIMITS } from "../../plan/defaults.ts";
import type { TableDocument } from "../../plan/schema/data.ts";
import { identityTemplates } from "../../plan/syntax/identity.ts";
import { parseTemplate } from "../../plan/syntax/template.ts";
import type { TlsSettings } from "../../plan/types.ts";
import { readBlob } from "./blobs.ts";

/**
 * The certificates of only this many rows are checked, because each check takes about 1 ms. A bad certificate in a
 * later row makes that row's requests fail.
 */
const CHECKED_ROWS = 1_000;

/** Matches a file name. An extension is required so that a Base64 key is not mistaken for a path and shown in an error. */
const FILE_NAME = /^[^\r\n]{1,1000}\.\w{1,8}$/;

/**
 * Adds the certificate and key files to `files` and returns their paths. A path is resolved only if its template
 * consists of literal text and fields of a single table.
 * @throws LoadswarmError PLAN_UNREADABLE, PLAN_INVALID, PLAN_TOO_LARGE
 */
export function readIdentityFiles(
  { document, packed }: { document: string; packed: Readonly<Record<string, Uint8Array>> },
  files: Map<string, Uint8Array>,
  { name: planName, folder, maxFilesBytes }: { name: string; folder: string; maxFilesBytes?: number | undefined },
): string[] {
  const { tls, data = {} } = JSON.parse(document) as { tls?: TlsSettings; data?: Record<string, TableDocument> };
  const used = identityTemplates(tls).flatMap(({ variables }) => variables);
  const paths: string[] = [];
  for (const [name, { fields = [], rows, file, rowCount = rows?.length ?? 0 }] of Object.entries(data)) {
    if (!used.some((variable) => fields.includes(variable))) continue;
    const table =
      file !== undefined && Object.hasOwn(packed, file) ? new PackedTable(Uint8Array.from(packed[file]!).buffer) : null;
    const templates = [tls!.cert!, tls!.key!].map((text) => partsOf(text, fields));
    for (let row = 0; row < rowCount; row++) {
      const place = `${planName}: row ${row + 1} of data.${name}`;
      const cell = (column: number): string =>
        String((table === null ? (rows?.[row] as unknown[] | undefined)?.[column] : table.text(row, column)) ?? "");
      const [cert, key] = templates.map((parts) => {
        const text = parts?.map((part) => (typeof part === "string" ? part : cell(part))).join("");
        if (text === undefined || text.includes("-----BEGIN") || !FILE_NAME.test(text)) return text;
        if (!files.has(text)) {
          if (files.size >= LIMITS.files) {
            const hint = "Put the PEM texts themselves into the rows of a CSV or JSON file.";
            throw new LoadswarmError("PLAN_TOO_LARGE", `${place}: a plan may have at most ${LIMITS.files} files`, hint);
          }
          paths.push(resolve(folder, text));
          files.set(
            text,
            readBlob(paths.at(-1)!, `${place} refers to it; paths are relative to the plan.`, maxFilesBytes),
          );
        }
        return Buffer.from(files.get(text)!).toString();
      });
      if (row < CHECKED_ROWS) checkPair(cert, key, place);
    }
  }
  return paths;
}

/** Splits a template into literal strings and column indexes. Returns null if it uses anything but `fields`. */
function partsOf(template: string, fields: readonly string[]): (string | number)[] | null {
  const parsed = parseTemplate(template);
  if (!parsed.ok) return null;
  const parts = parsed.value.map((part) =>
    typeof part === "string" ? part : "variable" in part ? fields.indexOf(part.variable) : -1,
  );
  return parts.includes(-1) ? null : parts;
}

function checkPair(cert: string | undefined, key: string | undefined, place: string): void {
  try {
    contextOf({ cert, key });
  } catch (error) {
    const hint = "A row gives PEM text, or the path of a PEM file with its extension. A key must have no passphrase.";
    throw new LoadswarmError("PLAN_INVALID", `${place}: ${(error as Error).message}`, hint, error);
  }
}
