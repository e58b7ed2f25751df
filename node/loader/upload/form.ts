// Unpacks an uploaded form into the working directory, and reads its options as if they were flags.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute } from "node:path";
import { buffer } from "node:stream/consumers";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { orElse } from "../../common/or-else.ts";
import { isScriptFile } from "../../common/script-file.ts";
import { MIN_AGENTS, QUEUE, SOURCE, type SourceValues } from "../options/source-options.ts";
import { type OptionSpec, parseOption } from "../options/spec.ts";

/** The number of files is limited, because the agent sends a request to its peers for each file. */
const MAX_FILES = 2000;

/** An upload may set these flags of `publish`. The remaining flags name local files or configure the client. */
const FLAGS =
  `label factor rate duration vus spawn-rate connections requests iterations method header body timeout http2 insecure
  target env tag environment min-agents queue zones trace trace-link trace-sampled-only max-connection-age
  backend-header warm-up renew-every late-limit abort-window rate-per-connection payload-size
  threshold prometheus prometheus-auth prometheus-header query`.split(/\s+/);

/** Matches a reference to a source map in another folder. It is refused, because esbuild could read any file this way. */
const DISTANT_SOURCE_MAP = /[#@] sourceMappingURL=(?!data:)\S*?[/\\%:]/;

const FORM_HINT = "Send the fields source, options and file, as docs/console.md describes.";

const usage = (message: string, hint = FORM_HINT): LoadswarmError => usageError(message, hint);

export function isInside(path: string): boolean {
  return !isAbsolute(path) && !path.split(/[/\\]/).includes("..");
}

/** Returns the URL or the name of the main file, and the options. Throws USAGE. */
export async function unpack(
  body: NodeJS.ReadableStream,
  contentType: string,
): Promise<{ source: string; values: SourceValues }> {
  const form = await new Response(await buffer(body), { headers: { "content-type": contentType } })
    .formData()
    .catch(() => Promise.reject(usage("the body is not a valid form")));
  const unknown = [...form.keys()].find((name) => !["source", "options", "file"].includes(name));
  if (unknown !== undefined) throw usage(`the form has an unknown field "${unknown}"`);
  const [source, files] = [form.get("source"), form.getAll("file")];
  if (typeof source !== "string" || source === "") throw usage("the form names no URL and no main file");
  if (files.length > MAX_FILES) throw usage(`the upload has more than ${MAX_FILES} files`, "Upload fewer files.");
  for (const file of files) {
    if (typeof file === "string") throw usage('a field "file" has no file name');
    save(file.name, Buffer.from(await file.arrayBuffer()), [source, file.name].some(isScriptFile));
  }
  const isUrl = /^[a-z][a-z\d+.-]+:\/\//i.test(source) && URL.canParse(source);
  if (!isUrl && !files.some((file) => (file as File).name === source))
    throw usage("the source is neither a URL nor an uploaded file", "A URL begins with http:// or https://.");
  return { source, values: valuesOf(form.get("options") ?? "{}") };
}

function save(name: string, bytes: Buffer, isForScript: boolean): void {
  // The name `-` stands for stdin.
  if (!isInside(name) || name === "" || name === "-")
    throw usage(`"${name}" cannot be the name of an uploaded file`, "Use a relative path that has no `..` in it.");
  // Strip zero bytes, so that the pattern also matches a file in UTF-16.
  if (isForScript && DISTANT_SOURCE_MAP.test(bytes.toString("latin1").replaceAll("\0", "")))
    throw usage(`${name} names a source map in another folder`, "Remove its sourceMappingURL comment.");
  try {
    mkdirSync(dirname(name), { recursive: true });
    writeFileSync(name, bytes, { flag: "wx" });
  } catch (error) {
    const isTwice = (error as NodeJS.ErrnoException).code === "EEXIST";
    throw usage(`${name} cannot be stored: ${isTwice ? "the upload has it twice" : fileReason(error, "write")}`, "");
  }
}

/** Turns an object such as `{"rate": 5, "header": ["A: b"], "http2": true}` into the values of options. */
function valuesOf(json: string | File): SourceValues {
  // Invalid JSON gets the same error as any other value that is not an object.
  const options: unknown = orElse(() => JSON.parse(json as string), undefined);
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw usage('the field "options" is not a JSON object');
  const specs: readonly OptionSpec[] = [...SOURCE, MIN_AGENTS, QUEUE].filter(({ name }) => FLAGS.includes(name));
  const values: Record<string, unknown> = Object.fromEntries(specs.map((spec) => [spec.name, spec.default]));
  for (const [name, given] of Object.entries(options)) {
    const spec = specs.find((each) => each.name === name);
    if (spec === undefined) throw usage(`an upload cannot set "${name}"`, `It can set ${FLAGS.join(", ")}.`);
    const all: unknown[] = [given].flat().filter((value) => value !== false);
    if (all.some((value) => typeof value === "object"))
      throw usage(`the option "${name}" must be a text, a number or a boolean`);
    if (spec.type !== "boolean" && all.includes(true)) throw usage(`--${name} needs a value`);
    const texts = all.map(String);
    // The errors go without the flag's help, which describes the command line and not a form.
    if (spec.type === "repeated") values[name] = texts;
    else if (texts.length > 0) values[name] = parseOption(spec, texts.at(-1)!, `--${name}`, "USAGE", "");
  }
  return values;
}
