// Loads a plan with the files that it refers to, so that agents need nothing from the publisher's disk.

import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { exists } from "../../common/exists.ts";
import { fileReason } from "../../common/file-errors.ts";
import { EncodingError, decodeText, type IsOnlyInComments } from "../../common/text-encoding.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { fileReferences, hasIdentityRows } from "../../plan/files.ts";
import { parsePlan } from "../../plan/parse.ts";
import { readYaml } from "../../plan/syntax/source.ts";
import type { Plan } from "../../plan/types.ts";
import { PlanError } from "../plan-error.ts";
import { withBlobs } from "./blobs.ts";
import { readBoundedBytes } from "./bounded-file.ts";
import { withEmbeddedProtos } from "./proto-embedding.ts";
import { isOnlyInProtoComments } from "./proto-files.ts";
import type { FileSource } from "./referenced-files.ts";

const require = createRequire(import.meta.url);

type Environment = Readonly<Record<string, string | undefined>>;

/** A .proto file above this size could not fit into a plan. */
const MAX_FILE_BYTES = 4 * LIMITS.textBytes;

export interface LoadedPlan {
  /** The origins that appear literally in a script's source, if known. The plan of a script has no `targets`. */
  readonly origins?: readonly string[];
  readonly plan: Plan;
  /** The document is the canonical JSON that gets published, with small data tables inlined. */
  readonly document: string;
  /** The paths of the plan and of every file that was read for it. Stdin is not listed. */
  readonly files: readonly string[];
  /** The content of each entry of the plan's `files`, by its SHA-256. */
  readonly blobs: ReadonlyMap<string, Uint8Array>;
  /** Warnings about settings that are valid but probably unintended. */
  readonly warnings: readonly PlanDiagnostic[];
  /** The base path of the target, if it has one. It is already part of the plan's URLs. */
  readonly basePath?: string;
  /** The top-level modules that the test's code imports from the packages of this machine's Python. */
  readonly imports?: readonly string[];
  /**
   * Adds to `loaded` what is installed beside the test on this machine, and what the agents lack. `ofAgents` is
   * empty if they have only the tool itself. `maxBytes` replaces the limit of a run. `note` tells the user of a download.
   */
  withInstalled?(
    loaded: LoadedPlan,
    ofAgents: Installed,
    warn: (text: string) => void,
    maxBytes?: number,
    note?: (text: string) => void,
  ): Promise<LoadedPlan>;
}

/** Adds one of the files of plan/own-files.ts. */
export function withOwnFile(loaded: LoadedPlan, name: string, bytes: Uint8Array): LoadedPlan {
  const added = withBlobs(loaded.document, { [name]: bytes });
  const { plan, document } = parseOrThrow(added.document, loaded.plan.name, null);
  return { ...loaded, plan, document, blobs: new Map([...loaded.blobs, ...added.blobs]) };
}

export interface TextSource extends FileSource {
  readonly defaultTarget?: string | null;
  readonly target?: string | null;
  readonly env?: Environment;
}

/**
 * Validates the text of a plan. `defaultTarget` applies if the plan sets no target, and `target` overrides the plan's
 * target. `env` has the values for `env.NAME`.
 * @throws PlanError with all diagnostics; LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE
 */
export function loadPlanText(text: string, source: TextSource): LoadedPlan {
  const { name: file, defaultTarget = null, target = null, env = {} } = source;
  const loaded = parseOrThrow(text, file, defaultTarget, target, env);
  // A plan in compact JSON is parsed without positions, so its warnings must be located in the text here.
  const isPlaced = loaded.warnings.every(({ line, column }) => line > 1 || column > 1);
  const placed = isPlaced ? loaded.warnings : placedIn(text, loaded.warnings);
  const files: string[] = [];
  const { document, blobs, warnings: ofFiles } = withFiles(loaded.document, source, files);
  if (document === loaded.document) return { ...loaded, files, blobs, warnings: placed };
  const sizeBytes = Buffer.byteLength(document);
  if (sizeBytes > LIMITS.textBytes) {
    throw tooLarge(`${file} is ${sizeBytes} bytes including the files it refers to; the limit is ${LIMITS.textBytes}`);
  }
  const parsed = parsePlan(document);
  if (!parsed.ok) throw new PlanError(file, placedIn(text, parsed.faults));
  const found = [...foundWithFiles(parsed.warnings, placed), ...ofFiles];
  const warnings = found.length === 0 ? placed : [...placed, ...placedIn(text, found)];
  return { ...loaded, plan: parsed.plan, document: parsed.document, files, blobs, warnings };
}

/** Returns the warnings that are new after the files were added. Warnings about table cells, which are data, are dropped. */
function foundWithFiles(warnings: readonly PlanDiagnostic[], before: readonly PlanDiagnostic[]): PlanDiagnostic[] {
  const known = new Set(before.map(({ message }) => message));
  return warnings.filter(({ path, message }) => path !== "" && !known.has(message) && !/^data.*\.rows\[/.test(path));
}

/** Returns the document with the files that it refers to, and adds their paths to `files`. */
function withFiles(
  document: string,
  source: FileSource,
  files: string[],
): Pick<LoadedPlan, "document" | "blobs" | "warnings"> {
  // Add the .proto types before the tables, because a table is inlined only if the document still has room.
  const withTypes = withProtoFiles(document, source, files);
  const references = fileReferences(document);
  if (references.length === 0 && !hasIdentityRows(document))
    return { document: withTypes, blobs: new Map(), warnings: [] };
  const { withReferencedFiles } = require("./referenced-files.ts") as typeof import("./referenced-files.ts");
  const read = withReferencedFiles(withTypes, references, source);
  files.push(...read.paths);
  return read;
}

function withProtoFiles(document: string, { name: file, folder }: FileSource, files: string[]): string {
  const hint = `${file}: protos refers to it; paths are relative to the plan.`;
  const read = (path: string): string => {
    files.push(path);
    return readText(path, MAX_FILE_BYTES, hint, `.proto file ${path}`, isOnlyInProtoComments);
  };
  const find = (path: string): string | null => (exists(path) ? realpathSync(path) : null);
  return withEmbeddedProtos(document, resolve(folder), { read, find });
}

/** Maps the diagnostics of the inlined document back to positions in the user's text, and sorts them by position. */
function placedIn(text: string, faults: readonly PlanDiagnostic[]): PlanDiagnostic[] {
  const source = readYaml(text);
  const placed = faults.map((diagnostic) => ({
    ...diagnostic,
    ...source.locate({ path: partsOf(diagnostic.path), message: "" }),
  }));
  // The diagnostic without a path counts the unlisted errors, so it must stay last.
  return placed.sort((a, b) => Number(a.path === "") - Number(b.path === "") || a.line - b.line || a.column - b.column);
}

/** Splits a path such as `scenarios.browse.flow[1].headers["x y"]` into its keys and indexes. */
function partsOf(path: string): (string | number)[] {
  return Array.from(path.matchAll(/\[(\d+|"(?:[^"\\]|\\.)*")\]|[\w-]+/g), ([word, bracketed]) =>
    bracketed === undefined ? word : JSON.parse(bracketed),
  );
}

/** Parses the text of a plan. @throws PlanError if the plan is invalid */
export function parseOrThrow(
  text: string,
  file: string,
  defaultTarget: string | null,
  override: string | null = null,
  env?: Environment,
): LoadedPlan {
  const parsed = parsePlan(text, {
    ...(defaultTarget === null ? {} : { defaultTarget }),
    ...(override === null ? {} : { target: override }),
    ...(env === undefined ? {} : { env }),
  });
  if (!parsed.ok) throw new PlanError(file, parsed.faults);
  return { ...parsed, files: [], blobs: new Map() };
}

/**
 * Reads a text file with a size limit. For error messages, `named` is the file's name and `hint` is the advice.
 * @throws LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE
 */
export function readText(
  file: string,
  maxBytes: number,
  hint: string,
  named = file,
  isOnlyInComments?: IsOnlyInComments,
): string {
  return textOf(() => readBoundedBytes(file, maxBytes), maxBytes, hint, named, isOnlyInComments);
}

/** Decodes the bytes that `read` returns. `read` must return null if they exceed `maxBytes`, which is an error. */
export function textOf(
  read: () => Buffer | null,
  maxBytes: number,
  hint: string,
  named: string,
  isOnlyInComments?: IsOnlyInComments,
): string {
  let text: string | null;
  try {
    const bytes = read();
    text = bytes === null ? null : decodeText(bytes, isOnlyInComments);
  } catch (error) {
    const remedy = error instanceof EncodingError ? "Text files may be in UTF-8, UTF-16 or Windows-1252." : hint;
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot read ${named}: ${fileReason(error, "read")}`, remedy, error);
  }
  if (text === null) throw tooLarge(`${named} is larger than ${maxBytes} bytes`);
  return text;
}

function tooLarge(message: string): LoadswarmError {
  return new LoadswarmError(
    "PLAN_TOO_LARGE",
    message,
    "A plan is sent to every agent in one message, so it is limited to 1 MiB.",
  );
}
