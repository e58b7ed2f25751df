// `loadswarm failures` shows the requests behind a run's failures, and writes them as JSON, HAR or curl commands.

import { EXIT } from "../../common/errors.ts";
import { wantsColour } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { curlScript } from "../../summary/rendering/curl.ts";
import { failuresText, gapsOf } from "../../summary/rendering/failures-text.ts";
import { har } from "../../summary/rendering/har.ts";
import { findFailures } from "../follow/failure-source.ts";
import type { Invocation } from "../invocation.ts";
import { unguarded } from "../output/guarded-stream.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkFiles, wantedOutputs, writeFiles } from "../output/output-files.ts";
import { streamBeside } from "../output/outputs.ts";
import { note } from "../warnings.ts";

/** Exits with 0 even if the run failed, as `report` does. */
export async function command({ values, positionals, io }: Invocation<"failures">): Promise<number> {
  const files = wantedOutputs([
    { flag: "--json", file: values.json, render: () => printableLines(`${JSON.stringify(report, null, 2)}\n`) },
    { flag: "--har", file: values.har, render: () => har(report) },
    { flag: "--curl", file: values.curl ? "-" : null, render: () => curlScript(report) },
  ]);
  streamBeside(files, io);
  checkFiles(files, [...positionals, ...inputFiles(values)], io);
  const report = await findFailures(positionals[0], values.to === null ? null : { ...values, to: values.to }, io);
  const printText = (): void => {
    if (files.length === 0) unguarded(io.stdout).write(failuresText(report, wantsColour(io.stdout, io.env)));
    else for (const gap of gapsOf(report)) note(gap, io);
  };
  await writeFiles(files, printText, io);
  return EXIT.pass;
}
