// The program that an agent starts for each upload. It reads the form from stdin and writes the result to stdout.
// Node's permission model keeps it inside its working directory and the program's own code.

import fs, { writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join, relative, resolve, sep } from "node:path";
import type { LoadedUpload, UploadJob } from "../../common/console-api.ts";
import type { Diagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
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

// Make `existsSync` return false instead of throwing for forbidden paths, which import searches may try.
const { existsSync } = fs;
fs.existsSync = (path) => process.permission.has("fs.read", resolve(String(path))) && existsSync(path);
syncBuiltinESMExports();

async function loadUpload({ contentType, scriptRefusal, programs, zones, results }: UploadJob): Promise<LoadedUpload> {
  const { source, values } = await unpack(process.stdin, contentType);
  const logged: Diagnostic[] = [];
  const onLog = ({ level, text }: LogLine): void => {
    if (level !== "debug" && logged.length < MAX_LOG_LINES) logged.push({ message: `${level.toUpperCase()} ${text}` });
  };
  const refusal = scriptRefusal === null ? null : `this agent takes no uploaded script: ${scriptRefusal}`;
  const notUploaded = new LoadswarmError("PLAN_UNREADABLE", `${source} refers to a file that was not uploaded`, "");
  const options = { ...values, ...programsIn(programs), swarmZones: async () => zones };
  const result = await load(source, options, { origin: "upload", scriptRefusal: refusal, onLog }).catch(
    (error: NodeJS.ErrnoException) => Promise.reject(error.code === "ERR_ACCESS_DENIED" ? notUploaded : error),
  );
  const listed = (wanted: Diagnostic["severity"]): Diagnostic[] =>
    result.diagnostics.filter(({ severity }) => severity === wanted).map((each) => problemOf(each, source));
  const warnings = [...logged, ...listed("warning")];
  if (!result.ok) return { ok: false, faults: listed("error"), warnings };
  const { plan, basePath, document, blobs, files } = result;
  if (!files.every((file) => isInside(relative(FOLDER, file)))) throw notUploaded;
  const valid = { ok: true, faults: [], warnings, description: descriptionText(null, describePlan(plan, basePath)) };
  if (results === null) return valid;
  for (const [sha256, bytes] of blobs) writeFileSync(join(results, sha256), bytes);
  return { ...valid, document, blobs: Array.from(blobs, ([sha256, { length }]) => ({ sha256, sizeBytes: length })) };
}

function refused(error: unknown): LoadedUpload {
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

/** Hides the agent's temporary folder, and rewords the error of Node's permission model. */
function withoutFolder(text: string): string {
  return text
    .replaceAll(`file://${FOLDER}/`, "")
    .replaceAll(FOLDER + sep, "")
    .replace(
      /Access to this API has been restricted\. Use --allow-fs-read to manage permissions\.?/g,
      "it was not uploaded",
    );
}

const result = await loadUpload(JSON.parse(process.argv[2]!)).catch(refused);
process.stdout.write(JSON.stringify(result), () => process.exit(0));
