// The program that an agent starts for each upload. It reads the form from stdin and writes the result to stdout.
// Node's permission model keeps it inside its working directory and the program's own code.

import { writeFileSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";
import type { LoadedUpload, UploadJob } from "../../common/console-api.ts";
import type { Diagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { LogLine } from "../../engine/resources.ts";
import "../../tools/table.ts";
import { programsIn } from "../../tools/flags.ts";
import { describePlan, descriptionText } from "../describe-plan.ts";
import { load } from "../load.ts";
import { isInside, unpack } from "./form.ts";

/** The most lines of a script's log to include in the response, which keeps the response small. */
const MAX_LOG_LINES = 100;
const FOLDER = process.cwd();

// Node's permission model already blocks the network, but replace `fetch` to give the user a clearer error.
globalThis.fetch = () => Promise.reject(new Error("an agent downloads nothing for an upload"));

/** Node's permission model gives its errors these fields. */
type Denial = Partial<Record<"code" | "permission" | "resource", string>>;

async function loadUpload({ contentType, scriptRefusal, programs, zones, results }: UploadJob): Promise<LoadedUpload> {
  const { source, values } = await unpack(process.stdin, contentType);
  const logged: Diagnostic[] = [];
  const onLog = ({ level, text }: LogLine): void => {
    if (level !== "debug" && logged.length < MAX_LOG_LINES) logged.push({ message: `${level.toUpperCase()} ${text}` });
  };
  const refusal = scriptRefusal === null ? null : `this agent takes no uploaded script: ${scriptRefusal}`;
  const options = { ...values, ...programsIn(programs), swarmZones: async () => zones };
  const result = await load(source, options, { origin: "upload", scriptRefusal: refusal, onLog });
  const listed = (wanted: Diagnostic["severity"]): Diagnostic[] =>
    result.diagnostics.filter(({ severity }) => severity === wanted).map((each) => problemOf(each, source));
  const warnings = [...logged, ...listed("warning")];
  if (!result.ok) return { ok: false, faults: listed("error"), warnings };
  const { plan, basePath, document, blobs, files } = result;
  // The permission model also lets this process read the program's own files.
  const foreign = files.find((file) => !isInside(relative(FOLDER, file)));
  if (foreign !== undefined)
    throw new LoadswarmError("PLAN_UNREADABLE", `${source} refers to ${foreign}, which was not uploaded`, "");
  const valid = { ok: true, faults: [], warnings, description: descriptionText(null, describePlan(plan, basePath)) };
  if (results === null) return valid;
  for (const [sha256, bytes] of blobs) writeFileSync(join(results, sha256), bytes);
  return { ...valid, document, blobs: Array.from(blobs, ([sha256, { length }]) => ({ sha256, sizeBytes: length })) };
}

function refused(error: unknown): LoadedUpload {
  const { code, permission, resource } = error as Denial;
  if (code === "ERR_ACCESS_DENIED" && permission === "FileSystemRead") {
    const message = withoutFolder(`cannot read ${resource}: ${fileReason(error, "read")}`);
    return { ok: false, faults: [{ message }], warnings: [] };
  }
  if (!(error instanceof LoadswarmError)) throw error;
  return { ok: false, faults: [problemOf(error, "")], warnings: [] };
}

/** The console can jump only to lines of the main file, so a position in another file goes into the message. */
function problemOf(diagnostic: Diagnostic, main: string): Diagnostic {
  const { file, line, column = 1, path, message, hint } = diagnostic;
  // If the test is a URL, omit the position and the key, which refer to a plan that the user never wrote.
  if (main.includes("://") && path !== undefined) return { message };
  const isPlaced = line !== undefined && file !== undefined && resolve(file) === resolve(main);
  const place = isPlaced || file === undefined ? "" : line === undefined ? file : `${file}:${line}:${column}`;
  return {
    ...(isPlaced ? { line, column } : {}),
    message: withoutFolder([place, path, message].filter(Boolean).join(": ")),
    ...(hint ? { hint: withoutFolder(hint) } : {}),
  };
}

/** Hides the agent's temporary folder. */
function withoutFolder(text: string): string {
  return text.replaceAll(`file://${FOLDER}/`, "").replaceAll(FOLDER + sep, "");
}

const result = await loadUpload(JSON.parse(process.argv[2]!)).catch(refused);
process.stdout.write(JSON.stringify(result), () => process.exit(0));
