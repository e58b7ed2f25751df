// Turns a .jmx file into a loadswarm plan, together with the files that are sent to the agents.

import { readFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { LoadswarmError, usageError } from "../../../common/errors.ts";
import { isInside } from "../../../common/folders.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { commonFolder, isFile, matching, planNameOf, withProjectFiles } from "../../../loader/files/project-files.ts";
import { roundingWarnings } from "../../../loader/mix.ts";
import { includedVariables, LEFT_BEHIND, systemVariables, withUnsent } from "../../../loader/options/environment.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import type { Context, Reader } from "../../../loader/source.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { firstNames } from "../../../summary/format.ts";
import { CLASS_PATH, type Feature, ROOT, UNKNOWN_FUNCTIONS, WRITES_FILES } from "../plan/types.ts";
import { findJmeter, startVariables } from "../runtime/find-jmeter.ts";
import { inspect, type Inspection, type LocalPlan } from "../runtime/inspect.ts";
import { flagsIn, withFolders } from "../runtime/java.ts";
import { codeOf, writesFiles } from "./code.ts";
import { filesInTexts, filesOfElements, type Folders, foldersIn } from "./data-files.ts";
import { classPathIn, isScript, pathProperties, resourcesIn, withProperties } from "./data-files.ts";
import { type Element, propertyOf, readElements } from "./elements.ts";
import { withJars } from "./plug-ins.ts";
import { FILE_FLAGS, type Flag, propertiesOf } from "./properties.ts";
import {
  lateGroupsOf,
  mayShareFiles,
  readsOfListeners,
  refuseSharedState,
  remoteWritesOf,
  sharedStateOf,
} from "./shared-state.ts";

/** The warning on the class path names this many files. */
const MAX_NAMED = 5;

export interface Options extends SourceValues {
  /** `agents` is set by commands that start agents, and `to` by commands that connect to a swarm. */
  readonly agents?: number;
  readonly to?: unknown;
  readonly detach?: boolean;
  /** Only `loadswarm jmeter` sets these three. */
  readonly jmeterFlags?: readonly Flag[];
  readonly resultsFile?: string | undefined;
  readonly replaces?: boolean;
}

export interface LoadedJmx extends LoadedPlan {
  /** What the command needs while it follows the run. `root` is the local folder of the run's files. */
  readonly project?: Project & { readonly root: string };
}

type Project = Awaited<ReturnType<typeof projectOf>>;

/** Agents get the user's jmeter.properties under this name. */
const BASE_PROPERTIES = ".jmeter.properties";
/** These flags of the user's JVM go to the agents. The others may not suit their Java or their machine. */
const PORTABLE_FLAG = /^(-D(?!java\.io\.tmpdir|user\.(home|dir)|log4j\.conf)|-Xmx|-Xss|--add-(opens|exports)=)/;

/** Script.java reads --factor from this property, because a thread group cannot be scaled once it has begun. */
const FACTOR = "loadswarm.factor";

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

const VARIABLE_READ =
  /(?:getenv\(\s*(?:\)\s*(?:\.get\w*\(|\[)\s*)?["']|System\.env(?:\.|\[\s*["'])|\$\{__env\()(\w+(?:[.-][\w.-]+(?=["']))?)/g;
/** These environment variables are specific to the user's machine, so they are not sent to the agents. */
const OF_THE_MACHINE = /^(LOADSWARM_.*|JAVA_.*|JMETER_HOME|(DY)?LD_.*|PATH|HOME|PWD|TMPDIR)$/;

export const read: Reader = async (input, context) => {
  const options: Options = context.options;
  context.needScripts();
  checkOptions(input.name, context);
  const project = await projectOf(resolve(input.name), context);
  const { inspection, local, texts, given, isDivided, isRemote } = project;
  const { cwd, file } = local;
  checkFactor(project, context);
  const { usesValues, features } = needsOf(project, context);
  const { sources, flags, absolute } = filesOf(project, context);
  const root = commonFolder([cwd, ...sources.keys().map((path) => dirname(path))]);
  const nameOf = (path: string): string => relative(root, path).replaceAll(sep, "/") || ".";
  const moved = absolute.map(({ flag, name, value }): Flag => [
    flag,
    `${name}=${ROOT}/${nameOf(value)}${value.endsWith("/") ? "/" : ""}`,
  ]);
  const jvm =
    isRemote && context.origin === "user" ? flagsIn(project.env).filter((flag) => PORTABLE_FLAG.test(flag)) : [];
  if (moved.length + jvm.length > 0) features.add("settings");
  const paths = inspection.outputs.map(({ path }) => resolve(cwd, path));
  // A file outside the command's folder gets a hidden name, which makes the command put it aside.
  const outputs = paths.map((path) =>
    nameOf(
      isInside(cwd, path) && !path.includes("\\")
        ? path
        : join(cwd, `.${paths.indexOf(path)}`, basename(path.replaceAll("\\", "/"))),
    ),
  );
  const folders = (): string[] =>
    foldersIn([...texts, ...given].join("\n"), project.folders)
      .slice(0, LIMITS.files)
      .map(nameOf);
  const acceptsLocal = options["per-process-locks"] ?? false;
  // Agents identify a `--publish` plan by its hash, so a further argument would make an upgrade start a second run.
  const sharesFiles =
    isRemote && context.origin === "user" && mayShareFiles(project.elements, inspection.layout, project.codeIn);
  const jmeter = {
    file: nameOf(file),
    cwd: nameOf(cwd),
    args: [
      ...argsOf([...flags, ...moved], cwd),
      ...(sharesFiles ? [WRITES_FILES] : []),
      ...unknownFunctionsOf(inspection, context),
      ...classPathArgs(project),
    ],
    jars: project.jars.map(nameOf),
    env: context.origin === "user" ? variablesReadBy(texts, project.env, options) : {},
    results: options.resultsFile !== undefined,
    acceptsLocal,
    sharesValues: isDivided && usesValues && !acceptsLocal,
    ...(features.size > 0 && { features: [...features].sort(), jvm }),
    ...(features.has("files") && { outputs, folders: folders() }),
    layout: inspection.layout,
  };
  const document = { name: planNameOf(file, "jmeter"), jmeter };
  const named = new Map(sources.entries().map(([path, source]) => [nameOf(path), source]));
  const maxBytes = options["max-files-size"] ?? undefined;
  const { document: text, blobs } = withProjectFiles(document, named, [jmeter.file, ...jmeter.jars], maxBytes);
  const parsed = parseOrThrow(text, input.shownName, null);
  const hosts = [...inspection.hosts, ...given.filter(([flag]) => flag === "-H").map(([, host]) => host)];
  const origins = hosts.flatMap((host) => URL.parse(`http://${host}`)?.origin ?? []);
  const files = [...sources].filter(([path, source]) => path === source).map(([path]) => path);
  const withInstalled: LoadedPlan["withInstalled"] = (loaded, ofAgents, warn, limit = maxBytes) =>
    withJars(loaded, { home: local.home, maxBytes: limit }, ofAgents, warn);
  const loaded: LoadedJmx = { ...parsed, files, blobs, origins, withInstalled, project: { ...project, root } };
  return { loaded, document: JSON.parse(loaded.document) };
};

/** @throws LoadswarmError USAGE if --factor would multiply only a part of the load */
function checkFactor({ elements, inspection, local }: Project, { options: { factor = null }, warn }: Context): void {
  if (factor === null || factor === 1) return;
  const shaping = elements.find(({ kind }) => kind.endsWith(".VariableThroughputTimer"));
  if (shaping !== undefined) throw usageError(`--factor cannot multiply the rate of "${shaping.name}"`, AS_PROPERTY);
  if (local.features.includes("lateGroups"))
    throw usageError("--factor cannot multiply threads whose number is decided during the run", AS_PROPERTY);
  const { layout, writtenThreads } = inspection;
  const peaks = layout.groups.map(({ name }, i) => [name, writtenThreads[i]!] as const);
  for (const warning of roundingWarnings(factor, peaks)) warn(warning);
}

function classPathArgs({ classPath, folders }: Project): string[] {
  const entries = classPath.entries.map((entry) => relative(folders.cwd, entry).replaceAll(sep, "/") || ".");
  return entries.length === 0 ? [] : [CLASS_PATH + entries.join(";")];
}

/**
 * JMeter takes a call of an unknown function for text. On the user's machine that is what the user gets from JMeter too.
 * Anywhere else it means that a plug-in has stayed behind. @throws LoadswarmError PLAN_INVALID
 */
function unknownFunctionsOf({ unknownFunctions: names }: Inspection, { origin, env, warn }: Context): string[] {
  if (names.length === 0) return [];
  const problem = `the plan calls ${names.join(", ")}, and no plug-in of this JMeter has such a function`;
  if (origin !== "user" || env[LEFT_BEHIND] !== undefined)
    throw new LoadswarmError(
      "PLAN_INVALID",
      problem,
      "Put its jar into the image's JMeter, or name it with --include.",
    );
  warn(`${problem}, so the call is sent as text`);
  return [UNKNOWN_FUNCTIONS + names.join(",")];
}

/** Reads the plan and its properties, and lets JMeter inspect it. */
async function projectOf(file: string, context: Context) {
  const options: Options = context.options;
  const folders = { plan: dirname(file), cwd: context.origin === "agent" ? dirname(file) : process.cwd() };
  const { cwd } = folders;
  const home = findJmeter(options.jmeter, context.env);
  const env = startVariables(home, context.env);
  const entries = [...(options.env ?? []), ...((options.factor ?? 1) === 1 ? [] : [`${FACTOR}=${options.factor}`])];
  const given = [...(options.jmeterFlags ?? []), ...entries.map((entry): Flag => ["-J", entry])];
  const properties = propertiesOf(given, flagsIn(env), home, cwd);
  const { values } = properties;
  const { elements, files: fragments } = readElements(file, cwd, values.get("includecontroller.prefix") ?? "");
  const included = matching(options.include ?? [], cwd);
  const classPath = classPathIn(elements, values, cwd);
  const jars = [...new Set([...classPath.jars, ...included.filter((path) => path.endsWith(".jar"))])];
  const isRemote = context.origin !== "user" || (options.to ?? null) !== null;
  const isDivided = isRemote || (options.agents ?? 1) > 1;
  const plainCode = (each: Element): string =>
    codeOf(each, isScript(each) ? textOf([propertyOf(each, "filename")], cwd) : "");
  const late = lateGroupsOf(elements, plainCode, (name) => isDivided && values.has(name));
  if (isDivided && late.length > 0)
    throw new LoadswarmError(
      "PLAN_INVALID",
      `the threads cannot be divided: ${late[0]}`,
      "Run the plan on one agent, or give that value with -J.",
    );
  const features: Feature[] = isDivided ? ["seeds", "rowsInTurns"] : [late.length > 0 ? "lateGroups" : "rowsOnDemand"];
  if (isDivided && context.origin === "user" && !options.detach) features.push("files", "backends");
  const local: LocalPlan = {
    home,
    env: context.env,
    cwd,
    file,
    args: argsOf(given, cwd),
    jars: withFolders(jars, classPath.entries),
    features,
  };
  context.log({ level: "info", text: "waiting for JMeter to start and read the plan" });
  const inspection = await inspect(local);
  const scriptOf = ({ name }: Element): string =>
    textOf(
      inspection.files.filter((each) => each.element === name && isScript(each)).map(({ value }) => value),
      cwd,
    );
  const texts = elements
    .filter(({ kind }) => kind !== "ResultCollector")
    .flatMap((element) => [...element.properties.map(([, value]) => value), scriptOf(element)]);
  const codes = new Map(elements.map((element) => [element, codeOf(element, scriptOf(element))]));
  const found = { elements, fragments, included, inspection, codeIn: (each: Element) => codes.get(each)!, texts };
  return {
    ...found,
    options,
    folders,
    env,
    given,
    properties,
    isRemote,
    isDivided,
    local,
    jars,
    classPath,
  };
}

/** Finds what the agents must do for the plan. @throws LoadswarmError PLAN_INVALID if it cannot be divided */
function needsOf(project: Project, { options, warn }: Context) {
  const { elements, inspection, codeIn, local, folders, properties, isDivided, isRemote } = project;
  const { refused, usesValues } = sharedStateOf(elements, inspection.layout, codeIn);
  const features = new Set(inspection.features);
  for (const group of elements.filter(({ kind }) => kind === "OpenModelThreadGroup"))
    if (propertyOf(group, "ThreadGroup.on_sample_error") === "startnextloop")
      warn(`a failed sample ends its thread of "${group.name}", where JMeter 5.6 would repeat that sample without end`);
  if (!isDivided) return { usesValues, features };
  const values = [...properties.values, ...Object.entries(inspection.variables)];
  const ofFiles = isRemote
    ? remoteWritesOf(elements, codeIn, inspection.files, folders)
    : readsOfListeners(elements, codeIn, inspection.outputs, values);
  if (!options["per-process-locks"]) refuseSharedState([...refused, ...inspection.local, ...ofFiles]);
  if (elements.some((each) => /hreadGroup\b[^]*umberOf(Active)?Threads/.test(codeIn(each))))
    features.add("groupCounts");
  // Local agents work in the command's folder, so only the files of listeners must be joined.
  const returnsFiles = isRemote || inspection.outputs.length > 0;
  if (local.features.includes("files"))
    return { usesValues, features: returnsFiles ? features.add("files") : features };
  if (inspection.outputs.length > 0) warn("no command follows the run, so the files of its listeners are lost");
  for (const { name } of elements.filter(({ kind }) => kind === "BackendListener"))
    warn(`no command follows the run, so each agent reports only its own part to "${name}"`);
  return { usesValues, features };
}

/** Finds the files that travel. The properties in `absolute` must point into each agent's folder. */
function filesOf(project: Project, { warn }: Context) {
  const { elements, codeIn, inspection, folders, texts, properties, included, given, local, isRemote } = project;
  const mayCreate = elements.some((each) => each.kind === "SystemSampler" || writesFiles(codeIn(each)));
  const paths = filesOfElements(inspection.files, folders, mayCreate);
  const { resultsFile = "" } = project.options;
  const outputs = [resultsFile, ...inspection.outputs.map(({ path }) => path)].map((path) => resolve(local.cwd, path));
  const named = pathProperties(properties, folders);
  const guessed = [
    ...filesInTexts(
      texts.map((text) => withProperties(text, properties.values)),
      inspection.variables,
      folders,
    ),
    ...(isRemote ? named.flatMap(({ files }) => files) : []),
    ...(isRemote
      ? project.classPath.entries.flatMap((entry) => [...resourcesIn(entry).take(LIMITS.packedFiles + 1)])
      : []),
  ];
  const all = [
    ...project.fragments,
    ...paths,
    ...guessed.filter((path) => !outputs.includes(path)),
    ...included,
    ...project.jars,
  ];
  const sources = new Map([...all.map((path) => [path, path] as const), ...properties.files]);
  if (!isRemote) return { sources, flags: given, absolute: [] };
  warnOfClassPath(project, sources, warn);
  const found = named.filter(({ value }) => isAbsolute(value));
  const written = [
    ...texts,
    ...properties.values.values().filter((text) => !found.some(({ value }) => value === text)),
  ];
  const flags = withRelativePaths(given, inspection, written, folders);
  // Only data sets look for a relative path in the plan's folder too.
  const isRelative = (name: string): boolean =>
    flags.some(([, entry], i) => entry !== given[i]![1] && entry.startsWith(`${name}=`));
  const absolute = found.filter(({ name }) => folders.plan !== folders.cwd || !isRelative(name));
  for (const { name, value } of absolute.filter(({ files }) => files.length === 0))
    warn(`the property ${name} is taken for a path, so each agent gets its own in place of ${value}`);
  if (given.some(([flag]) => flag === "-p")) return { sources, flags, absolute };
  sources.set(join(local.cwd, BASE_PROPERTIES), join(local.home, "bin", "jmeter.properties"));
  return { sources, flags: [["-p", BASE_PROPERTIES] as const, ...flags], absolute };
}

/** Names what the class path has and the agents do not get. */
function warnOfClassPath(project: Project, sent: ReadonlyMap<string, string>, warn: Context["warn"]): void {
  const { classPath, local } = project;
  const left = classPath.skipped.filter((path) => !sent.has(path) && !isInside(local.home, path));
  const names = [...classPath.unresolved, ...left.map((path) => relative(local.cwd, path))];
  if (names.length === 0) return;
  const listed = firstNames(names, MAX_NAMED);
  warn(`these parts of the class path stay behind: ${listed}; send those that the plan needs with --include`);
}

function checkOptions(name: string, { options, origin }: Context): void {
  if (origin === "upload")
    throw usageError("a JMeter plan cannot be uploaded", "Publish it: loadswarm run FILE --to URL");
  if (name === "-") throw usageError("a JMeter plan cannot be read from stdin", "Give its path.");
  for (const [flag, hint] of Object.entries(NOT_FOR_JMETER))
    if ([options[flag as keyof typeof NOT_FOR_JMETER] ?? []].flat().some(Boolean))
      throw usageError(`--${flag} cannot be used with a JMeter plan`, hint);
  const bare = options.env?.find((entry) => !/^[^=]+=/.test(entry));
  if (bare !== undefined) throw usageError(`--env ${bare} has no value`, "Write -e PROPERTY=VALUE.");
}

export function argsOf(flags: readonly Flag[], cwd: string): string[] {
  return flags.flatMap(([flag, value]) => {
    if (FILE_FLAGS.includes(flag)) return [flag, relative(cwd, resolve(cwd, value))];
    // Use the long form, which the run history recognises and masks as a password.
    if (flag === "-a") return [`--password=${value}`];
    return ["-J", "-D", "-L"].includes(flag) ? [flag + value] : [flag, value];
  });
}

function textOf(names: readonly string[], cwd: string): string {
  return [...new Set(names.map((name) => resolve(cwd, name)))]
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

function variablesReadBy(texts: readonly string[], shell: Context["env"], options: Options): Record<string, string> {
  const names = texts.flatMap((text) => Array.from(text.matchAll(VARIABLE_READ), (match) => match[1]!));
  const found = names.filter((name) => typeof shell[name] === "string" && !OF_THE_MACHINE.test(name));
  const sent = [...found, ...includedVariables(options, shell)].sort();
  const variables = Object.fromEntries(sent.map((name) => [name, shell[name]!]));
  // On this machine, JMeter inherits all variables.
  return options.to ? withUnsent(variables, systemVariables(shell), options) : variables;
}
