// `loadswarm report` writes the summary of a run as text, HTML, JSON or JUnit XML.

import { EXIT } from "../../common/errors.ts";
import { summaryOf } from "../follow/summary-source.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkOutputs, writeOutputs } from "../output/outputs.ts";

/** Exits with 0 even if the run failed. Only the commands that follow a run reflect its outcome in their exit code. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  checkOutputs(values, [...positionals, ...inputFiles(values)], io);
  await writeOutputs(
    await summaryOf(positionals[0], () => clientOf(values, io)),
    { ...values, keepsVerdict: true },
    io,
  );
  return EXIT.pass;
}
