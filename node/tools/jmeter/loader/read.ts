// Turns a .jmx file into a loadswarm plan, together with the files that are sent to the agents.

import { readFileSync } from "node:fs";
import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { checkSizes, readBlob, withBlobs } from "../../../loader/files/blobs.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { commonFolder, isFile, matching, planNameOf } from "../../../loader/files/project-files.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import type { Context, Reader } from "../../../loader/source.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { findJmeter } from "../runtime/find-jmeter.ts";
import { inspect, type Inspection } from "../runtime/inspect.ts";
import { filesInTexts, filesOfElements, type Folders, isScript, jarsOf } from "./data-files.ts";
import { type Element, propertyOf, readElements } from "./elements.ts";
import { FILE_FLAGS, type Flag, propertiesOf } from "./properties.ts";
import { refuseSharedState, sharedStateOf } from "./shared-state.ts";

export interface Options extends SourceValues {
  /** `agents` is set by commands that start agents, and `to` by commands that connect to a swarm. */
  readonly agents?: number;
  readonly to?: unknown;
  /** Only `loadswarm jmeter` sets `jmeterFlags` and `wantsResults`. */
  readonly jmeterFlags?: readonly Flag[];
  readonly wantsResults?: boolean;
}

export interface LoadedJmx extends LoadedPlan {
  readonly results?: Inspection["results"];
}

const AS_PROPERTY = "Let the plan read a property, as in ${__P(threads,1)}, and set it with -e threads=50.";

/** The flags that cannot be used with a JMeter plan, each with a hint on what to do instead. */
const NOT_FOR_JMETER = {
  vus: AS_PROPERTY,
  rate: AS_PROPERTY,
  duration: AS_PROPERTY,
  target: AS_PROPERTY,
  tag: "Name the samplers in the plan.",
  insecure: "JMeter verifies no certificates.",
  proxy: "Use loadswarm jmeter with -H HOST -P PORT.",
} as const;

const VARIABLE_READ = /(?:getenv\(\s*(?:\)\s*(?:\.get\w*\(|\[)\s*)?["']|System\.env\.|\$\{__env\()(\w+)/g;
/** These environment variables are specific to the user's machine, so they are not sent to the agents. */
const OF_THE_MACHINE = /^(LOADSWARM_.*|JAVA_.*|JMETER_HOME|(DY)?LD_.*|PATH|HOME|PWD|TMPDIR)$/;

export const read: Reader = async (input, context) => {
  const options: Options = context.options;
  context.needScripts();
  checkOptions(input.name, context);
  const thresholds = thresholdsOf(options.threshold ?? []);
  const file = resolve(input.name);
  const folders = { plan: dirname(file), cwd: context.origin === "agent" ? dirname(file) : process.cwd() };
  const { cwd } = folders;
  const home = findJmeter(options.jmeter, context.env);
  const given = [...(options.jmeterFlags ?? []), ...(options.env ?? []).map((entry): Flag => ["-J", entry])];
  const properties = propertiesOf(given, home, cwd);
  const { elements, files: fragments } = readElements(
    file,
    cwd,
    properties.values.get("includecontroller.prefix") ?? "",
  );
  const included = matching(options.include ?? [], cwd);
  const jars = [
    ...new Set([...jarsOf(elements, properties.values, cwd), ...included.filter((path) => path.endsWith(".jar"))]),
  ];
  const inspection = await inspect({ home, env: context.env, cwd, file, args: argsOf(given, cwd), jars });
  const { paths: ofElements, open } = filesOfElements(inspection.files, folders);
  const scriptOf = (element: Element): string => scriptText(element, inspection, cwd);
  const texts = elements
    .filter(({ kind }) => kind !== "ResultCollector")
    .flatMap((element) => [...element.properties.map(([, value]) => value), scriptOf(element)]);

  const isRemote = context.origin !== "user" || (options.to ?? null) !== null;
  const acceptsLocal = options["per-process-locks"] ?? false;
  const isDivided = isRemote || (options.agents ?? 1) > 1;
  const { refused, usesValues } = sharedStateOf(elements, inspection.layout, scriptOf);
  if (isDivided) {
    if (!acceptsLocal) refuseSharedState([...refused, ...inspection.local]);
    warnAboutFiles(elements, isRemote && included.length === 0 ? open : [], context);
  }
  const flags = isRemote
    ? withRelativePaths(given, inspection, [...texts, ...properties.values.values()], folders)
    : given;

  const ofTexts = filesInTexts(texts, inspection.variables, folders);
  const paths = [...fragments, ...ofElements, ...ofTexts, ...included, ...jars];
  const sources = new Map([...paths.map((path) => [path, path] as const), ...properties.files]);
  const root = commonFolder([cwd, ...sources.keys().map((path) => dirname(path))]);
  const nameOf = (path: string): string => relative(root, path).replaceAll(sep, "/") || ".";
  const jmeter = {
    file: nameOf(file),
    cwd: nameOf(cwd),
    args: argsOf(flags, cwd),
    jars: jars.map(nameOf),
    env: context.origin === "user" ? variablesReadBy(texts, context.env) : {},
    results: options.wantsResults ?? false,
    acceptsLocal,
    sharesValues: isDivided && usesValues && !acceptsLocal,
    layout: inspection.layout,
  };
  const document = { name: planNameOf(file, "jmeter"), jmeter, ...(options.threshold?.length && { thresholds }) };
  const { document: text, blobs } = withFiles(document, sources, nameOf, options["max-files-size"] ?? undefined);
  const parsed = parseOrThrow(text, input.shownName, null);
  const hosts = [...inspection.hosts, ...given.filter(([flag]) => flag === "-H").map(([, host]) => host)];
  const origins = hosts.flatMap((host) => URL.parse(`http://${host}`)?.origin ?? []);
  const files = [...sources].filter(([path, source]) => path === source).map(([path]) => path);
  const loaded: LoadedJmx = { ...parsed, files, blobs, origins, results: inspection.results };
  return { loaded, document: JSON.parse(loaded.document) };
};

function checkOptions(name: string, { options, origin }: Context): void {
  if (origin === "upload")
    throw new LoadswarmError(
      "USAGE",
      "a JMeter plan cannot be uploaded",
      "Publish it: loadswarm publish FILE --to URL",
    );
  if (name === "-") throw new LoadswarmError("USAGE", "a JMeter plan cannot be read from stdin", "Give its path.");
  for (const [flag, hint] of Object.entries(NOT_FOR_JMETER))
    if ([options[flag as keyof typeof NOT_FOR_JMETER] ?? []].flat().some(Boolean))
      throw new LoadswarmError("USAGE", `--${flag} cannot be used with a JMeter plan`, hint);
  const bare = options.env?.find((entry) => !/^[^=]+=/.test(entry));
  if (bare !== undefined) throw new LoadswarmError("USAGE", `--env ${bare} has no value`, "Write -e PROPERTY=VALUE.");
}

/** Warns about files that agents write locally or may lack. `open` lists file names that are only known at run time. */
function warnAboutFiles(elements: readonly Element[], open: Inspection["files"], { warn }: Context): void {
  for (const { name } of elements.filter((each) => each.kind === "ResultCollector" && propertyOf(each, "filename")))
    warn(`each agent writes its own file for the listener "${name}"; loadswarm jmeter -l FILE writes one for all`);
  for (const { element, value } of open)
    warn(`"${element}" reads ${value}, which is known only during the run; send such files with --include`);
}

function thresholdsOf(entries: readonly string[]): Record<string, string[]> {
  const thresholds = new Map<string, string[]>();
  for (const entry of entries) {
    const [, metric, limit] = /^(\w+(?:\{.*\})?)=(.+)$/.exec(entry) ?? [];
    if (metric === undefined) {
      const hint = "Write --threshold 'http_req_duration=p(95)<500' or --threshold 'http_req_failed=rate<0.01'.";
      throw new LoadswarmError("USAGE", `--threshold ${entry} is not METRIC=LIMIT`, hint);
    }
    thresholds.set(metric, [...(thresholds.get(metric) ?? []), limit!]);
  }
  return Object.fromEntries(thresholds);
}

export function argsOf(flags: readonly Flag[], cwd: string): string[] {
  return flags.flatMap(([flag, value]) => {
    if (FILE_FLAGS.includes(flag)) return [flag, relative(cwd, resolve(cwd, value))];
    // Use the long form, which the run history recognises and masks as a password.
    if (flag === "-a") return [`--password=${value}`];
    return ["-J", "-D", "-L"].includes(flag) ? [flag + value] : [flag, value];
  });
}

function scriptText({ name }: Element, { files }: Inspection, cwd: string): string {
  const paths = files.filter((file) => file.element === name && isScript(file)).map(({ value }) => resolve(cwd, value));
  return [...new Set(paths)]
    .filter(isFile)
    .map((path) => readFileSync(path, "utf8"))
    .join("\n");
}

/**
 * Makes absolute file paths in -J properties relative, because each agent has the files in a different folder.
 * @throws LoadswarmError PLAN_INVALID for an absolute path that is written anywhere else
 */
function withRelativePaths(
  flags: readonly Flag[],
  { files }: Inspection,
  texts: readonly string[],
  folders: Folders,
): Flag[] {
  const absolute = files.filter(({ value }) => isAbsolute(value) && isFile(value));
  const leadsTo = (text: string, file: string): boolean =>
    isAbsolute(text) && text.length > 1 && (file === text || file.startsWith(text.endsWith("/") ? text : `${text}/`));
  const moved = new Set<string>();
  const changed = flags.map(([flag, entry]): Flag => {
    const [name, value = ""] = entry.split(/=(.*)/s, 2);
    const reached = flag === "-J" ? absolute.filter((file) => leadsTo(value, file.value)) : [];
    const bases = new Set(reached.map((file) => (isScript(file) ? folders.cwd : folders.plan)));
    if (bases.size !== 1) return [flag, entry];
    moved.add(value);
    return [flag, `${name}=${relative([...bases][0]!, value) || "."}${value.endsWith("/") ? "/" : ""}`];
  });
  // Reject only absolute paths that are written out, also as a `__P` default. Paths built from the plan's folder work.
  const written = texts
    .map((text) => /^\$\{__P\([^,]*,(.*)\)\}/.exec(text)?.[1] ?? text)
    .filter((text) => !moved.has(text));
  const fixed = absolute.find(
    ({ value }) => ![...moved].some((text) => leadsTo(text, value)) && written.some((text) => leadsTo(text, value)),
  );
  if (fixed === undefined) return changed;
  const message = `"${fixed.element}" reads ${fixed.value}, and agents do not have that absolute path`;
  throw new LoadswarmError("PLAN_INVALID", message, "Name the file relative to the plan, or by a property of -J.");
}

function variablesReadBy(texts: readonly string[], shell: Context["env"]): Record<string, string> {
  const names = texts.flatMap((text) => Array.from(text.matchAll(VARIABLE_READ), (match) => match[1]!)).sort();
  const sent = names.filter((name) => typeof shell[name] === "string" && !OF_THE_MACHINE.test(name));
  return Object.fromEntries(sent.map((name) => [name, shell[name]!]));
}

/** Attaches files to the plan. `sources` maps the path where JMeter looks for a file to the local path to read. */
function withFiles(
  document: object,
  sources: ReadonlyMap<string, string>,
  nameOf: (path: string) => string,
  maxBytes: number | undefined,
): ReturnType<typeof withBlobs> {
  if (sources.size > LIMITS.files) {
    const message = `the plan needs ${sources.size} files, and a run may have ${LIMITS.files}`;
    throw new LoadswarmError("PLAN_TOO_LARGE", message, "Put the data into fewer files.");
  }
  checkSizes(sources.values(), maxBytes);
  const contents = [...sources]
    .sort()
    .map(([path, source]) => [nameOf(path), readBlob(source, "The plan needs it.", maxBytes)]);
  return withBlobs(JSON.stringify(document), Object.fromEntries(contents), maxBytes);
}
