// Describes what `run` or `publish` would do, without starting an agent or opening a connection.

import { EXIT } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { describePlan, descriptionText } from "../../loader/describe-plan.ts";
import type { Loaded } from "../../loader/load.ts";
import type { SourceValues } from "../../loader/options/source-options.ts";
import { maskText, maskUrl } from "../../plan/syntax/secrets.ts";
import { loadSource } from "./load-source.ts";

/** For a URL, this also prints the generated plan, as a starting point for a plan file. */
export async function dryRun(
  source: string,
  values: SourceValues,
  io: Io,
  load = (): Promise<Loaded> => loadSource(source, values, io),
): Promise<number> {
  const { plan, basePath, document, kind } = await load();
  io.stdout.write(descriptionText(maskUrl(source), describePlan(plan, basePath)));
  if (kind === "url") {
    const lines = maskText(JSON.stringify(JSON.parse(document), null, 2)).split("\n");
    io.stdout.write(`${lines.map(printable).join("\n")}\n`);
  }
  io.stderr.write("dry run: nothing was sent\n");
  return EXIT.pass;
}
