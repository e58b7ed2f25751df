// Reads an Artillery file, merges its config file, environment and overrides into it, and finds the line of each value.

import { dirname, resolve } from "node:path";
import { usageError } from "../../../common/errors.ts";
import { isScriptFile } from "../../../common/script-file.ts";
import { readText } from "../../../loader/files/plan-file.ts";
import { PlanError } from "../../../loader/plan-error.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { type Path, type Position, toDiagnostics } from "../../../plan/syntax/diagnostics.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { type Source, isOnlyInYamlComments, readYaml } from "../../../plan/syntax/source.ts";
import type { ArtilleryFlags, TestModule } from "../flags.ts";
import { type Values, mapOf, mapTexts, merged } from "../plan/values.ts";

export interface Script {
  readonly file: string;
  /** The paths of the files that were merged into `file`. */
  readonly otherFiles: readonly string[];
  /** The environment variables that the modules among these files have read. */
  readonly variables: readonly string[];
  /** The merged content. */
  readonly values: Values;
  readonly environment: string | null;
  locate(path: Path): Position & { readonly file: string };
}

interface SourceFile {
  readonly file: string;
  readonly source: Source;
}

/** @throws PlanError for text that is not YAML; LoadswarmError USAGE for a bad flag */
export function readScript(file: string, textOf: () => string, flags: ArtilleryFlags): Script {
  const { moreFiles = [], payload = null, isSolo = false } = flags.command ?? {};
  const modules = flags.modules ?? new Map<string, TestModule>();
  const sourceOf = (name: string, read: () => string): SourceFile =>
    modules.has(name) ? exported(name, modules.get(name)!) : parsed(name, read());
  const otherOf = (name: string, hint: string): SourceFile =>
    sourceOf(name, () => readText(name, LIMITS.textBytes, hint, name, isOnlyInYamlComments));
  const files = [sourceOf(file, textOf)];
  for (const other of moreFiles) files.unshift(otherOf(other, ""));
  const configFile = flags["artillery-config"] ?? null;
  if (configFile !== null) {
    const hint = "--artillery-config takes an Artillery file with a `config` section.";
    files.unshift(otherOf(configFile, hint));
    if (!isMap(mapOf(files[0]!.source.value)["config"])) throw usageError(`${configFile} has no config section`, hint);
  }
  const written = mapOf(files.reduceRight<unknown>((under, { source }) => merged(under, source.value), {}));
  const environments = mapOf(mapOf(written["config"])["environments"]);
  const environment = environmentOf(flags, Object.keys(environments));
  const variables = jsonOf(flags, "variables");
  const chosen = merged(written, { config: environment === null ? {} : mapOf(environments[environment]) });
  const values = mapOf(merged(chosen, jsonOf(flags, "overrides"), true));
  const config = mapOf(values["config"]);
  const constants: Values = { ...variables, $environment: environment, $dirname: resolve(dirname(configFile ?? file)) };
  values["config"] = withConstants(
    {
      ...config,
      target: flags.target ?? config["target"] ?? flags["target-url"] ?? undefined,
      variables: { ...mapOf(config["variables"]), ...variables },
      ...(isSolo && { phases: undefined }),
      ...(payload !== null &&
        isMap(config["payload"]) && { payload: { ...config["payload"], path: resolve(payload) } }),
    },
    constants,
  );
  const paths = [...modules.values()].flatMap((each) => each.paths);
  return {
    file,
    otherFiles: [...files.slice(0, -1).map((each) => each.file), ...paths],
    variables: [...modules.values()].flatMap((each) => each.variables),
    values,
    environment,
    locate: (path) => locate(files, environment, path),
  };
}

/** Returns those files of a test that are written in JavaScript or TypeScript. */
export function modulesAmong(file: string, flags: ArtilleryFlags): string[] {
  return [file, ...(flags.command?.moreFiles ?? []), flags["artillery-config"] ?? ""].filter(isScriptFile);
}

/** True if the file has a processor or the fake-data plugin. Such a file cannot be converted to a plan. */
export function needsJavaScript({ values }: Pick<Script, "values">): boolean {
  const { processor, plugins } = mapOf(values["config"]);
  return Boolean(processor) || "fake-data" in mapOf(plugins);
}

function parsed(file: string, text: string): SourceFile {
  const source = readYaml(text);
  const { problems } = source;
  if (problems.length === 0) return { file, source };
  throw new PlanError(
    file,
    toDiagnostics(problems, (problem) => problems.find((each) => each === problem)!.position),
  );
}

/** Code has computed the values, so they have no line. A message names the path of its value. */
function exported(file: string, { text }: TestModule): SourceFile {
  return { file, source: { ...parsed(file, text).source, locate: () => ({ line: 1, column: 1 }) } };
}

/** Returns the chosen environment. As in Artillery, `-e NAME` without `=VALUE` also selects one. */
function environmentOf(flags: ArtilleryFlags, names: readonly string[]): string | null {
  const name = flags.environment ?? flags.env?.findLast((entry) => !entry.includes("=")) ?? null;
  if (name === null || names.includes(name) || flags.command !== undefined) return name;
  throw usageError(
    `--environment: the script has no environment called ${name}`,
    names.length === 0
      ? "The script defines no environments. Leave the option out."
      : `Choose one of: ${names.join(", ")}.`,
  );
}

function jsonOf(flags: ArtilleryFlags, name: "variables" | "overrides"): Values {
  const text = flags[name] ?? "{}";
  const { value, problems } = readYaml(text);
  if (problems.length === 0 && isMap(value)) return value;
  const example = name === "variables" ? '{"colour":["red","blue"]}' : '{"config":{"http":{"timeout":5}}}';
  throw usageError(`--${name} is not a JSON object`, `For example: --${name} '${example}'`);
}

/** Artillery fills in the templates of `config` once, before the run. */
function withConstants(config: Values, constants: Values): unknown {
  const valueOf = (name: string): unknown => (Object.hasOwn(constants, name) ? constants[name] : null);
  return mapTexts(
    config,
    (text) =>
      valueOf(/^\{\{\s*([$\w]+)\s*\}\}$/.exec(text)?.[1] ?? "") ??
      text.replace(/\{\{\s*([$\w]+)\s*\}\}/g, (whole, name: string) => {
        const value = valueOf(name) ?? whole;
        return typeof value === "object" ? JSON.stringify(value) : String(value);
      }),
  );
}

/**
 * Finds where `path` is written. The file that has the longest prefix of `path` wins. On a tie, the file that overrides
 * the others wins.
 */
function locate(files: readonly SourceFile[], environment: string | null, path: Path): ReturnType<Script["locate"]> {
  const prefix = path[0] === "config" && environment !== null ? ["config", "environments", environment] : null;
  const candidates = [
    ...(prefix === null ? [] : files.map((each) => ({ ...each, at: [...prefix, ...path.slice(1)] }))),
    ...files.map((each) => ({ ...each, at: path })),
  ];
  const missing = candidates.map(({ source, at }) => missingKeys(source.value, at));
  const { file, source, at } = candidates[missing.indexOf(Math.min(...missing))]!;
  return { file, ...source.locate({ path: at, message: "", atKey: typeof at.at(-1) === "string" }) };
}

function missingKeys(root: unknown, path: Path): number {
  let value = root;
  for (const [i, key] of path.entries()) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return path.length - i;
    value = (value as Values)[key];
  }
  return 0;
}
