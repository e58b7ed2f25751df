// Loads the test that a command was given, and formats the loader's diagnostics for a terminal.

import { PlacedError, type PlanDiagnostic } from "../../common/diagnostic.ts";
import { FlagError, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { type LoadResult, type Loaded, load } from "../../loader/load.ts";
import type { SourceValues } from "../../loader/options/source-options.ts";
import { PlanError } from "../../loader/plan-error.ts";
import type { Origin } from "../../loader/source.ts";
import { printLogLine } from "../output/log-line.ts";
import { printWarning } from "../warnings.ts";

type Terminal = Pick<Io, "env" | "stderr">;

/** Loads a test and prints its warnings. @throws LoadswarmError if the test has errors */
export async function loadSource(
  source: string,
  values: SourceValues,
  io: Terminal,
  origin?: Origin,
  kind?: string,
): Promise<Loaded> {
  const result = await loadAndWarn(source, values, io, origin, kind);
  if (result.ok) return result;
  throw errorOf(result);
}

/** Loads a test, and prints its warnings and any lines that a script logs. Errors are returned to the caller. */
export async function loadAndWarn(
  source: string,
  values: SourceValues,
  io: Terminal,
  origin: Origin = "user",
  kind?: string,
): Promise<LoadResult> {
  const result = await load(source, values, { env: io.env, origin, kind, onLog: (line) => printLogLine(line, io) });
  for (const diagnostic of result.diagnostics) if (diagnostic.severity === "warning") printWarning(diagnostic, io);
  return result;
}

/** Converts a failed load into the error that the command throws. */
export function errorOf({ diagnostics, cause }: LoadResult & { ok: false }): LoadswarmError {
  const errors = diagnostics.filter(({ severity }) => severity === "error");
  const { code = "PLAN_INVALID", file = "", line, column = 1, path, message, hint } = errors[0]!;
  if (path !== undefined) return new PlanError(file, errors as PlanDiagnostic[], cause);
  const advice = hint ?? "Nothing was started.";
  if (cause instanceof FlagError) return new FlagError(cause.flag, message, advice, { cause });
  return line === undefined
    ? new LoadswarmError(code, message, advice, cause)
    : new PlacedError(code, { file, line, column }, message, advice, cause);
}
