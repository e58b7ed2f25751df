// `loadswarm convert` converts an OpenAPI description, a HAR file, an Artillery file or curl commands to a plan.

import { basename, extname } from "node:path";
import { limited } from "../../common/diagnostic.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import { convertCurl, convertCurlText, isCurlText } from "../../loader/convert/curl.ts";
import { plainName, planText } from "../../loader/convert/plan-text.ts";
import type { Conversion } from "../../loader/convert/recorded.ts";
import { readText } from "../../loader/files/plan-file.ts";
import { isOpenApiText } from "../../loader/foreign.ts";
import { parsePlan } from "../../plan/parse.ts";
import { formatDiagnostics } from "../../plan/syntax/diagnostics.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { isOnlyInYamlComments } from "../../plan/syntax/source.ts";
import { ARTILLERY_OPTIONS } from "../../tools/flags.ts";
import { boundHeap } from "../heap.ts";
import type { Invocation } from "../invocation.ts";
import { COMMAND_TOOLS } from "../tools.ts";
import { warn } from "../warnings.ts";

/** A HAR file includes responses, so it may be far larger than a plan. V8 cannot hold a string above 512 MiB. */
const MAX_HAR_BYTES = 256 * 1024 * 1024;
const HINT = "Give an OpenAPI description, a HAR file, an Artillery file, a file with a curl command, or - for stdin.";

type Kind = "a curl command" | "a HAR file" | "an OpenAPI description" | "an Artillery file";

/** Writes the plan to stdout and the notes to stderr. */
export async function command(invocation: Invocation<"convert">): Promise<number> {
  const { values, positionals, io } = invocation;
  const [file] = positionals as [string];
  const isArguments = positionals.length > 1 || file === "curl";
  const text = isArguments ? "" : await textOf(file);
  const kind = isArguments ? "a curl command" : kindOf(file, text);
  refuseOtherFlags(kind, values);
  if (kind === "an Artillery file") {
    const convert = COMMAND_TOOLS.all()
      .map((tool) => tool.hooks?.().convert)
      .find((hook) => hook !== undefined)!;
    io.stdout.write(planText(await convert(file, text, invocation, HINT)));
    return EXIT.pass;
  }
  if (kind === "an OpenAPI description") {
    const { convertOpenApi } = await import("../../loader/convert/openapi.ts");
    return print(
      await convertOpenApi(text, file, maskUrl(file), { includesWrites: values.writes, only: values.only }),
      io,
    );
  }
  if (kind === "a HAR file") {
    const { convertHar } = await import("../../loader/convert/har.ts");
    // V8 would otherwise let the garbage of a recording grow to several times the size of its file.
    boundHeap();
    const name = plainName(file === "-" ? "" : basename(file, extname(file)), "visit");
    return print(convertHar(text, file, name, { hosts: values.host, keepsStatic: values.static }), io);
  }
  if (isArguments) return print(convertCurl([{ words: positionals, line: 1 }], null), io);
  return print(convertCurlText(text, text === file ? "command" : file), io);
}

async function textOf(file: string): Promise<string> {
  if (/^https?:\/\//.test(file)) return (await import("../../loader/convert/download.ts")).download(file);
  return isCurlText(file) ? file : readText(file, MAX_HAR_BYTES, HINT, file, isOnlyInYamlComments);
}

/** A file of no known kind is taken for an Artillery file, whose converter says why it is none. */
function kindOf(file: string, text: string): Kind {
  if (isCurlText(text)) return "a curl command";
  if (/^\s*\{\s*"log"\s*:/.test(text) || /\.har$/i.test(file)) return "a HAR file";
  if (isOpenApiText(text)) return "an OpenAPI description";
  if (/^https?:\/\//.test(file))
    throw usageError(
      `${maskUrl(file)} is not an OpenAPI description`,
      "Give the URL of its JSON or YAML, not that of a page that shows it.",
    );
  return "an Artillery file";
}

function refuseOtherFlags(kind: Kind, values: Invocation<"convert">["values"]): void {
  // Ignore --environment here, because it may come from a variable that was set for Artillery files.
  const ofArtillery = ARTILLERY_OPTIONS.find(({ name }) => name !== "environment" && values[name] !== null)?.name;
  const given: [Kind, string | undefined][] = [
    ["a HAR file", values.static ? "static" : values.host.length > 0 ? "host" : undefined],
    ["an OpenAPI description", values.writes ? "writes" : values.only.length > 0 ? "only" : undefined],
    ["an Artillery file", ofArtillery],
  ];
  const [owner, flag] = given.find(([each, name]) => each !== kind && name !== undefined) ?? [];
  if (flag !== undefined) throw usageError(`--${flag} is only for ${owner}`, "Leave the flag out.");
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
