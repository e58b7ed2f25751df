// Resolves a command's option values. The order of precedence is flags, environment, --config file, defaults.

import { readFileSync } from "node:fs";
import { remedyText } from "../../client/command-text.ts";
import { invalidConfig, type LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { type OptionSpec, type Values, parseOption } from "../../loader/options/spec.ts";
import { isOnlyInYamlComments, remedyFor } from "../../plan/syntax/source.ts";
import { nearest } from "../../plan/syntax/suggest.ts";
import { missingValue, seeHelp, splitArguments, unknownFlag } from "./split.ts";

export interface CommandSpec {
  readonly summary: string;
  /** If the first argument equals `restAfter`, all following arguments are positional, even if they look like flags. */
  readonly positionals: readonly {
    readonly name: string;
    readonly required: boolean;
    readonly restAfter?: string;
    readonly isRepeated?: true;
  }[];
  readonly options: readonly OptionSpec[];
  /** Example command lines for the help, each with a description. */
  readonly examples?: readonly (readonly [line: string, purpose: string])[];
  /** Options that this command reads only from flags, ignoring their environment variables and config entries. */
  readonly flagsOnly?: readonly OptionSpec[];
}

/** Maps flags of hey, oha, wrk, curl and Locust to our equivalent option, which an error then suggests. */
const ELSEWHERE = new Map([
  ["-z", "duration"],
  ["--run-time", "duration"],
  ["-q", "rate"],
  ["-R", "rate"],
  ["-m", "method"],
  ["--request", "method"],
  ["--data", "body"],
  ["--data-raw", "body"],
  ["-D", "body-file"],
  ["--data-binary", "body-file"],
  ["-x", "proxy"],
  ["-T", "header"],
  ["--users", "vus"],
  ["-r", "spawn-rate"],
  ["--host", "target"],
  ["--threads", "workers"],
  ["--output", "json"],
  ["-v", "variables"],
]);

const MAX_CONFIG_BYTES = 1024 * 1024;

/**
 * Reads a command's options from flags, `LOADSWARM_<FLAG>` variables and the config file. `known` holds the option
 * names of all commands, because one config file may serve several commands. Any other name in the file is an error.
 * @throws LoadswarmError USAGE for a bad flag, CONFIG_INVALID for a bad variable or file.
 */
export async function resolveOptions<T extends CommandSpec>(
  command: string,
  commandSpec: T,
  common: readonly OptionSpec[],
  known: ReadonlySet<string>,
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): Promise<{ values: Values<T>; positionals: string[]; help: boolean }> {
  const specs: readonly OptionSpec[] = [...commandSpec.options, ...common];
  const restAt = argv.findIndex((word) => word === commandSpec.positionals[0]?.restAfter);
  const own = restAt < 0 ? argv : argv.slice(0, restAt + 1);
  const { flags, positionals } = readFlags(command, specs, own);
  if (flags.has("help")) return { values: {} as Values<T>, positionals, help: true };
  checkPositionals(command, commandSpec, positionals);
  positionals.push(...argv.slice(own.length));
  const configFile = flags.get("config")?.at(-1) ?? env["LOADSWARM_CONFIG"];
  const config = configFile ? await readConfig(configFile, known) : new Map<string, string>();
  // Commands need the name of the config file, so that no output overwrites it.
  const values: Record<string, unknown> = configFile ? { config: configFile } : {};
  for (const spec of commandSpec.options) {
    const variable = variableOf(spec.name);
    const given = flags.get(spec.name);
    const fromFlag = isList(spec) ? given?.join(",") : given?.at(-1);
    const isFlagOnly = spec.flagOnly ?? commandSpec.flagsOnly?.includes(spec);
    const fromEnv = (!isFlagOnly && env[variable]) || undefined;
    const fromConfig = isFlagOnly ? undefined : config.get(spec.name);
    if (given !== undefined && spec.type === "repeated") values[spec.name] = given;
    else if (fromFlag !== undefined) values[spec.name] = parseOption(spec, fromFlag, `--${spec.name}`, "USAGE");
    else if (fromEnv !== undefined) values[spec.name] = parseOption(spec, fromEnv, variable, "CONFIG_INVALID");
    else if (fromConfig !== undefined) {
      values[spec.name] = parseOption(spec, fromConfig, `${configFile}: ${spec.name}`, "CONFIG_INVALID");
    } else if (typeof spec.default === "string")
      values[spec.name] = parseOption(spec, spec.default, spec.name, "USAGE");
    else values[spec.name] = spec.default;
  }
  return { values: values as Values<T>, positionals, help: false };
}

/** Returns the name of the environment variable for an option. */
export function variableOf(name: string): string {
  return `LOADSWARM_${name.toUpperCase().replaceAll("-", "_")}`;
}

/** Returns the hint for users who pass --allow-target with --to, as a swarm's refusal may lead them to do. */
export function allowTargetHint(argv: readonly string[]): string {
  const { given } = splitArguments(argv, [{ name: "to" }, { name: "kube-context" }], () => true);
  const valueOf = (wanted: string) => given.findLast(({ name }) => name === wanted)?.value;
  const address = { to: valueOf("to") ?? "", context: valueOf("kube-context") ?? null };
  return `The agents get --allow-target when they start. ${remedyText("target", address)}`;
}

/** @throws FlagError for a flag that is unknown or lacks its value. */
export function readFlags(command: string, specs: readonly OptionSpec[], argv: readonly string[]) {
  const byName = new Map(specs.map((spec) => [spec.name, spec]));
  const args = argv.map((word, i) => {
    const bare = word.startsWith("--") ? byName.get(word.slice(2))?.bare : undefined;
    return bare !== undefined && /^-./.test(argv[i + 1] ?? "--") ? `${word}=${bare}` : word;
  });
  const { given, positionals } = splitArguments(args, specs, (spec) => spec.type !== "boolean");
  const flags = new Map<string, string[]>();
  for (const token of given) {
    const spec = token.flag;
    if (spec === undefined) {
      const ours = ELSEWHERE.get(token.rawName);
      const meant = ours !== undefined && byName.has(ours) ? ours : nearest(token.name, byName.keys());
      const hint = token.name === "allow-target" && byName.has("to") ? allowTargetHint(argv) : undefined;
      throw unknownFlag(command, token.rawName, meant, hint);
    }
    const isMissing = token.value === undefined || (!token.inlineValue && token.value.startsWith("--"));
    if (spec.type !== "boolean" && isMissing) throw missingValue(command, spec);
    flags.set(spec.name, [...(flags.get(spec.name) ?? []), token.value ?? "true"]);
  }
  return { flags, positionals };
}

function checkPositionals(command: string, commandSpec: CommandSpec, given: readonly string[]): void {
  const missing = commandSpec.positionals.slice(given.length).find((positional) => positional.required);
  if (missing !== undefined) {
    throw usageError(`${command} needs ${missing.name}`, seeHelp(command));
  }
  const extra = given[commandSpec.positionals.length];
  if (extra !== undefined && !commandSpec.positionals.at(-1)?.isRepeated) {
    throw usageError(`unexpected argument ${extra} for ${command}`, seeHelp(command));
  }
}

async function readConfig(file: string, known: ReadonlySet<string>): Promise<Map<string, string>> {
  const invalid = (message: string, cause?: unknown): LoadswarmError =>
    invalidConfig(`${file}: ${message}`, "A config file maps option names to values, like `rate: 100`.", cause);
  let document: unknown;
  try {
    const text = decodeText(readFileSync(file), isOnlyInYamlComments);
    if (text.length > MAX_CONFIG_BYTES) throw new Error("larger than 1 MiB");
    document = await parseConfig(text);
  } catch (error) {
    throw invalid(fileReason(error, "read"), error);
  }
  if (typeof document !== "object" || Array.isArray(document)) throw invalid("not a map of option names to values");
  if (Object.hasOwn(document as object, "config"))
    throw invalidConfig(`${file}: unknown option config`, "For an Artillery config file, use --artillery-config.");
  const config = new Map<string, string>();
  for (const [name, value] of Object.entries(document as object)) {
    if (!known.has(name)) {
      const near = nearest(name, known);
      throw invalid(`unknown option ${name}${near === null ? "" : ` (did you mean ${near}?)`}`);
    }
    const scalar = (each: unknown): boolean => ["string", "number", "boolean"].includes(typeof each);
    if (!scalar(value) && !(Array.isArray(value) && value.every(scalar)))
      throw invalid(`${name}: expected a value or a list`);
    config.set(name, name === "env" && Array.isArray(value) ? value.join("\n") : String(value));
  }
  return config;
}

async function parseConfig(text: string): Promise<unknown> {
  const yaml = await import("yaml");
  // The YAML library does not treat a lone CR as a line ending.
  const lines = text.split(/\r\n?|\n/);
  try {
    return yaml.parse(lines.join("\n"), { maxAliasCount: 100, merge: true }) ?? {};
  } catch (error) {
    const line = error instanceof yaml.YAMLParseError ? error.linePos?.[0].line : undefined;
    const remedy = line === undefined ? null : remedyFor(lines[line - 1] ?? "");
    throw remedy === null ? error : new Error(`line ${line} is not valid YAML; ${remedy}`, { cause: error });
  }
}

const isList = (spec: OptionSpec): boolean => spec.type === "list" || spec.type === "urls";
