// `loadswarm convert` converts an Artillery file, a HAR file or curl commands to a plan.

import { basename, extname } from "node:path";
import { limited } from "../../common/diagnostic.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import { convertCurl, convertCurlText, isCurlText } from "../../loader/convert/curl.ts";
import { convertHar, isHarText } from "../../loader/convert/har.ts";
import { plainName, planText } from "../../loader/convert/plan-text.ts";
import type { Conversion } from "../../loader/convert/recorded.ts";
import { readText } from "../../loader/files/plan-file.ts";
import { parsePlan } from "../../plan/parse.ts";
import { formatDiagnostics } from "../../plan/syntax/diagnostics.ts";
import { isOnlyInYamlComments } from "../../plan/syntax/source.ts";
import { ARTILLERY_OPTIONS } from "../../tools/flags.ts";
import type { Invocation } from "../invocation.ts";
import { COMMAND_TOOLS } from "../tools.ts";
import { warn } from "../warnings.ts";

/** A HAR file includes responses, so it may be far larger than a plan. V8 cannot hold a string above 512 MiB. */
const MAX_HAR_BYTES = 256 * 1024 * 1024;
const HINT = "Give an Artillery file in YAML or JSON, a HAR file, a file with a curl command, or - for stdin.";

/** Writes the plan to stdout and the notes to stderr. */
export async function command({ values, positionals, io }: Invocation<"convert">): Promise<number> {
  const [file] = positionals as [string];
  const isArguments = positionals.length > 1 || file === "curl";
  const text = isArguments
    ? ""
    : isCurlText(file)
      ? file
      : readText(file, MAX_HAR_BYTES, HINT, file, isOnlyInYamlComments);
  const isCurl = isArguments || isCurlText(text);
  const isHar = !isCurl && (isHarText(text) || /\.har$/i.test(file));
  if (!isHar && (values.host.length > 0 || values.static))
    throw onlyFor(values.static ? "static" : "host", "a HAR file");
  if (!isCurl && !isHar) {
    const convert = COMMAND_TOOLS.all()
      .map((tool) => tool.hooks?.().convert)
      .find((hook) => hook !== undefined)!;
    io.stdout.write(planText(await convert(file, text, { values, positionals, io }, HINT)));
    return EXIT.pass;
  }
  // Ignore --environment here, because it may come from a variable that was set for Artillery files.
  const given = ARTILLERY_OPTIONS.find(({ name }) => name !== "environment" && values[name] !== null);
  if (given !== undefined) throw onlyFor(given.name, "an Artillery file");
  const name = plainName(file === "-" ? "" : basename(file, extname(file)), "visit");
  if (isHar) return print(convertHar(text, file, name, { hosts: values.host, keepsStatic: values.static }), io);
  if (isArguments) return print(convertCurl([{ words: positionals, line: 1 }], null), io);
  return print(convertCurlText(text, text === file ? "command" : file), io);
}

function onlyFor(option: string, kind: string): LoadswarmError {
  return usageError(`--${option} is only for ${kind}`, "Leave the flag out.");
}

function print({ plan, notes }: Conversion, io: Invocation<"convert">["io"]): number {
  const text = planText(plan);
  io.stdout.write(text);
  for (const note of notes) warn(note, io);
  const parsed = parsePlan(text, { env: { PASSWORD: "" } });
  if (parsed.ok) return EXIT.pass;
  io.stderr.write(`the plan needs to be corrected:\n${formatDiagnostics("plan", limited(parsed.faults, "errors"))}\n`);
  return EXIT.invalid;
}
