// `loadswarm validate` lists all errors in a plan or script, or describes the load that a valid plan will generate
// and prints its warnings.

import type { Diagnostic } from "../../common/diagnostic.ts";
import { EXIT, type ErrorCode } from "../../common/errors.ts";
import { describePlan, descriptionText } from "../../loader/describe-plan.ts";
import type { Invocation } from "../invocation.ts";
import { errorOf, loadAndWarn } from "../source/load-source.ts";

/** --json reports these errors, which lie in the test itself. Other errors, such as a wrong flag, are thrown. */
const FAULTS: readonly ErrorCode[] = ["PLAN_INVALID", "SCRIPT_FAILED", "SCRIPT_REJECTED", "SCRIPT_ABORTED"];

export async function command({ values, positionals, io }: Invocation<"validate">): Promise<number> {
  const [file] = positionals as [string];
  const result = await loadAndWarn(file, values, io);
  const listed = (wanted: Diagnostic["severity"]): object[] =>
    // Readers of the JSON expect a path and a position in every entry, so default to the start of the file.
    result.diagnostics
      .filter(({ severity }) => severity === wanted)
      .map((each) => ({ path: "", line: 1, column: 1, ...each }));
  const validation = { ok: result.ok, faults: listed("error"), warnings: listed("warning") };
  if (result.ok) {
    const description = describePlan(result.plan, result.basePath);
    const json = JSON.stringify({ ...validation, ...description });
    io.stdout.write(values.json ? `${json}\n` : descriptionText(file, description));
    return EXIT.pass;
  }
  const error = errorOf(result);
  if (!values.json || !FAULTS.includes(error.code)) throw error;
  io.stdout.write(`${JSON.stringify(validation)}\n`);
  return error.exitCode;
}
