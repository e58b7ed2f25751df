// Reads a plan from a file, with the CSV and .proto files it refers to, so that nothing but the text has to travel.

import { existsSync, realpathSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { parsePlan } from "../../plan/parse.ts";
import { csvReferences, withTables } from "../../plan/schema/data.ts";
import { methodsCalled, protoPaths, withProtos } from "../../plan/schema/protos.ts";
import { readYaml } from "../../plan/syntax/source.ts";
import type { DataTable, Fault, Plan } from "../../plan/types.ts";
import { PlanError } from "../plan-error.ts";
import { readBounded } from "./bounded-file.ts";
import { parseCsv } from "./csv.ts";
import { descriptorOf } from "./proto-descriptor.ts";
import { readProtos } from "./proto-files.ts";

/** A file larger than this cannot fit into a plan anyway. */
const MAX_FILE_BYTES = 4 * LIMITS.textBytes;

export interface LoadedPlan {
  readonly plan: Plan;
  /** Canonical JSON with all tables in it: what is published. */
  readonly document: string;
}

/**
 * Reads and validates; the file `-` is stdin. `defaultTarget` serves a plan that names no target.
 * @throws FaultsError with every fault; LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE
 */
export function loadPlan(file: string, defaultTarget: string | null): LoadedPlan {
  const text = readText(
    file,
    LIMITS.textBytes,
    "Give the path of a plan file in YAML or JSON, or - for stdin.",
    `plan ${file}`,
  );
  const loaded = parseOrThrow(text, file, defaultTarget);
  const document = withFiles(loaded.document, file);
  if (document === loaded.document) return loaded;
  const sizeBytes = Buffer.byteLength(document);
  if (sizeBytes > LIMITS.textBytes) {
    throw tooLarge(`${file} with the files it names has ${sizeBytes} bytes, more than ${LIMITS.textBytes}`);
  }
  const parsed = parsePlan(document);
  if (!parsed.ok) throw new PlanError(file, placedIn(text, parsed.faults));
  return parsed;
}

/** The document with the tables and texts that its files hold. */
function withFiles(document: string, file: string): string {
  const folder = dirname(file);
  const references = csvReferences(document);
  const tables = references.map(
    ({ table, csv }) => [table, readCsv(resolve(folder, csv), `${file}: data.${table}`)] as const,
  );
  const withRows = references.length === 0 ? document : withTables(document, Object.fromEntries(tables));
  const paths = protoPaths(document);
  if (paths.length === 0) return withRows;
  const read = (path: string): string =>
    readText(path, MAX_FILE_BYTES, referredBy(`${file}: protos`), `.proto file ${path}`);
  const find = (path: string): string | null => (existsSync(path) ? realpathSync(path) : null);
  return withProtos(
    withRows,
    descriptorOf(readProtos(paths, resolve(folder), { read, find }), methodsCalled(document)),
  );
}

/** Faults of a document that was made of this text, at the places where the user can mend them, and in their order. */
function placedIn(text: string, faults: readonly Fault[]): Fault[] {
  const source = readYaml(text);
  const placed = faults.map((fault) => ({ ...fault, ...source.locate({ path: partsOf(fault.path), message: "" }) }));
  // Without a path is the one that counts those not listed: it stays the last.
  return placed.sort((a, b) => Number(a.path === "") - Number(b.path === "") || a.line - b.line || a.column - b.column);
}

/** `scenarios.browse.flow[1].headers["x y"]`, taken apart. */
function partsOf(path: string): (string | number)[] {
  return Array.from(path.matchAll(/\[(\d+|"(?:[^"\\]|\\.)*")\]|[\w-]+/g), ([word, bracketed]) =>
    bracketed === undefined ? word : JSON.parse(bracketed),
  );
}

/** @throws FaultsError */
export function parseOrThrow(text: string, file: string, defaultTarget: string | null): LoadedPlan {
  // LOADSWARM_TARGET_URL may have a path, for POST /tests; a plan's target has none. Credentials stay, to be refused there.
  const target = defaultTarget === null ? null : (URL.parse("/", defaultTarget)?.href ?? defaultTarget);
  const parsed = parsePlan(text, target === null ? {} : { defaultTarget: target });
  if (!parsed.ok) throw new PlanError(file, parsed.faults);
  return parsed;
}

function readCsv(file: string, from: string): DataTable {
  const parsed = parseCsv(readText(file, MAX_FILE_BYTES, referredBy(from), `CSV file ${file}`));
  if (parsed.ok) return parsed.table;
  throw new LoadswarmError("PLAN_INVALID", `${file}:${parsed.line} ${parsed.message}`, `It is read for ${from}.`);
}

/** `from`: where in the plan the file is named. */
function referredBy(from: string): string {
  return `${from} refers to it; paths are relative to the plan.`;
}

/** `hint` tells what to give instead of a file that cannot be read, `named` what it is called. @throws LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE */
export function readText(file: string, maxBytes: number, hint: string, named = file): string {
  let text: string | null;
  try {
    text = readBounded(file, maxBytes);
  } catch (error) {
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot read ${named}: ${fileReason(error, "read")}`, hint, error);
  }
  if (text === null) throw tooLarge(`${named} is larger than ${maxBytes} bytes`);
  return text;
}

function tooLarge(message: string): LoadswarmError {
  return new LoadswarmError(
    "PLAN_TOO_LARGE",
    message,
    "A plan travels to every agent in one message: 1 MiB is the most.",
  );
}
