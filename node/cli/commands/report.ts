// loadswarm report: the summary of a run again, as text, page, JSON or JUnit.

import { EXIT } from "../../common/errors.ts";
import { summaryOf } from "../client/summary-source.ts";
import type { Invocation } from "../invocation.ts";
import { checkOutputs, writeOutputs } from "../output/outputs.ts";

/** Succeeds whatever the run came to: that was the exit code of whoever followed it. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  const options = { json: values.json, junit: values.junit, html: values.html };
  checkOutputs(options);
  await writeOutputs(await summaryOf(positionals[0], values.to), options, io);
  return EXIT.pass;
}
