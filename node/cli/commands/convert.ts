// `loadswarm convert` converts an Artillery script to a plan.

import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { IsOnlyInComments } from "../../common/text-encoding.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { parsePlan } from "../../plan/parse.ts";
import { formatDiagnostics } from "../../plan/syntax/diagnostics.ts";
import { isOnlyInYamlComments, readYaml } from "../../plan/syntax/source.ts";
import { convertArtillery, isArtillery } from "../artillery/plan.ts";
import type { Invocation } from "../invocation.ts";
import { readText } from "../plan-loading/plan-file.ts";

/** Writes the plan to stdout and the conversion notes to stderr. */
export async function command({ values, positionals, io }: Invocation<"convert">): Promise<number> {
  const [file] = positionals as [string];
  const { value: script, problems } = readYaml(readScript(file, isOnlyInYamlComments));
  const [problem] = problems;
  if (problem !== undefined) {
    const { line, column } = problem.position;
    const hint = "Correct the script. It must be YAML or JSON; JavaScript scripts cannot be converted.";
    throw new LoadswarmError(
      "USAGE",
      `${file} is not an Artillery script: the value at ${line}:${column} ${problem.message}`,
      hint,
    );
  }
  if (!isArtillery(script)) {
    throw new LoadswarmError(
      "USAGE",
      `${file} is not an Artillery script`,
      "A script must be YAML or JSON with `config` and `scenarios`. JavaScript scripts cannot be converted.",
    );
  }
  const name =
    file
      .replace(/^.*\//, "")
      .replace(/\.\w+$/, "")
      .replace(/[^A-Za-z0-9._-]+/g, "-")
      .slice(0, 64) || "converted";
  const { text, notes } = convertArtillery(script, name, values.environment, (path) => {
    const beside = resolve(dirname(file), path);
    return existsSync(beside) ? readScript(beside) : null;
  });
  io.stdout.write(text);
  for (const note of notes) io.stderr.write(`${printable(`${file}: ${note}`)}\n`);
  const parsed = parsePlan(text);
  if (parsed.ok) return EXIT.pass;
  io.stderr.write(`the plan needs to be corrected:\n${formatDiagnostics("plan", parsed.faults)}\n`);
  return EXIT.invalid;
}

function readScript(file: string, isOnlyInComments?: IsOnlyInComments): string {
  const hint = "Give the path of an Artillery script in YAML or JSON, or - for stdin.";
  return readText(file, LIMITS.textBytes, hint, file, isOnlyInComments);
}
