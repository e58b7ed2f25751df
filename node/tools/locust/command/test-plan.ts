// Builds a plan from the options that Locust has parsed from its command line.

import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { checkFiles } from "../../../cli/output/output-files.ts";
import { warn } from "../../../cli/warnings.ts";
import type { Io } from "../../../common/io.ts";
import { parseOrThrow } from "../../../loader/files/plan-file.ts";
import { matching, planNameOf } from "../../../loader/files/project-files.ts";
import type { Loaded } from "../../../loader/load.ts";
import { factorWarnings } from "../../../loader/mix.ts";
import { blamingFlags } from "../../../loader/options/checks.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import { overrideRun } from "../../../loader/overrides.ts";
import { overrideThresholds } from "../../../loader/threshold-flags.ts";
import { classWarnings } from "../loader/class-mix.ts";
import type { Inspection, Written } from "../loader/inspection.ts";
import type { Options } from "../loader/options.ts";
import { planOf } from "../loader/plan.ts";

/** @throws LoadswarmError USAGE without a host; PlanError */
export function loadedOf(
  inspection: Inspection,
  locust: Written,
  values: SourceValues,
  io: Io,
  shell?: Io["env"],
): Loaded {
  const document = { name: planNameOf(inspection.locustfiles[0]!, "locustfile"), locust };
  overrideRun(document, values);
  const cwd = process.cwd();
  const loaded = planOf(inspection, {
    document,
    cwd,
    included: matching(values.include ?? [], cwd),
    hostFlag: "--host",
    shell,
    options: values,
  });
  const written = JSON.parse(loaded.document) as Record<string, unknown>;
  const unchanged = overrideThresholds(written, values);
  if (unchanged !== null) warn(unchanged, io);
  const { plan, document: canonical } = blamingFlags(() => parseOrThrow(JSON.stringify(written), document.name, null));
  for (const warning of [...factorWarnings(plan), ...classWarnings(inspection, plan)]) warn(warning, io);
  return { ...loaded, plan, document: canonical, kind: "locust", hasCode: true };
}

/** Checks that the output files are writable, because Locust would fail only after the run. Throws USAGE. */
export function checkOutputs(options: Options, inputs: readonly string[], io: Io): void {
  const { csv_prefix: csv, html_file: html, json_file: json } = options;
  const outputs = [
    ...(csv ? [{ flag: "--csv", file: `${csv}_stats.csv` }] : []),
    ...(html ? [{ flag: "--html", file: html }] : []),
    ...(json ? [{ flag: "--json-file", file: `${json}.json` }] : []),
  ];
  for (const { file } of outputs) {
    try {
      mkdirSync(dirname(file), { recursive: true });
    } catch {
      // Ignore the error, because `checkFiles` below reports why the file cannot be written.
    }
  }
  checkFiles(outputs, inputs, io);
}
