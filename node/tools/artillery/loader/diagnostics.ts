// Reports the warnings and errors of converting an Artillery file, with the line numbers of that file.

import type { PlanDiagnostic } from "../../../common/diagnostic.ts";
import { PlanError } from "../../../loader/plan-error.ts";
import { type Path, toDiagnostics } from "../../../plan/syntax/diagnostics.ts";
import { type Values, keysOf } from "../plan/values.ts";
import type { Note, Place } from "./notes.ts";
import type { Script } from "./script.ts";

type Placed = PlanDiagnostic & { readonly file: string };

/** The same message is shown for at most this many places in the file. */
const MAX_REPEATS = 3;

/** @throws PlanError if any note has `isRefusal` set */
export function throwRefusals(script: Script, notes: readonly Note[]): void {
  const refusals = notes.filter(({ isRefusal }) => isRefusal);
  if (refusals.length > 0) throw errorOf(script, refusals);
}

/** Turns the diagnostics of the converted plan into notes, each at the closest matching path in the Artillery file. */
export function notesOf(diagnostics: readonly PlanDiagnostic[], plan: Values, at: Place): Note[] {
  return diagnostics.map(({ path, message }) => ({ path: originOf(plan, at, path), message, isRefusal: false }));
}

function originOf(plan: Values, at: Place, path: string): Path {
  let value: unknown = plan;
  let origin = at.originOf(plan)!;
  for (const key of keysOf(path)) {
    value = (value as Values)[key];
    if (typeof value !== "object" || value === null) break;
    origin = at.originOf(value) ?? origin;
  }
  return origin;
}

/** Returns the notes as diagnostics with file and line, in line order and without duplicates. */
export function placed(script: Script, notes: readonly Note[]): Placed[] {
  const distinct = new Map(notes.map((note) => [JSON.stringify([note.path, note.message]), note]));
  const shown = [...Map.groupBy(distinct.values(), ({ message }) => message).values()].flatMap((same) => {
    const more = same.length - MAX_REPEATS;
    const counted = (note: Note): Note => ({ ...note, message: `${note.message} (and at ${more} more places)` });
    return same.slice(0, MAX_REPEATS).map((note, i) => (more > 0 && i === MAX_REPEATS - 1 ? counted(note) : note));
  });
  const byFile = Map.groupBy(shown, ({ path }) => script.locate(path).file);
  return [...byFile].flatMap(([file, own]) =>
    toDiagnostics(own, ({ path }) => script.locate(path)).map((diagnostic) => ({ ...diagnostic, file })),
  );
}

export function withoutFile({ file: _file, ...diagnostic }: Placed): PlanDiagnostic {
  return diagnostic;
}

/** A PlanError covers one file, so faults in other files appear only after the first file is corrected. */
export function errorOf(script: Script, notes: readonly Note[]): PlanError {
  const faults = placed(script, notes);
  const { file } = faults[0]!;
  return new PlanError(file, faults.filter((fault) => fault.file === file).map(withoutFile));
}
