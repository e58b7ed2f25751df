// Loads an Artillery file as a script. Agents receive its flows unconverted, together with the compiled processor.

import { basename, dirname, extname, relative, resolve } from "node:path";
import { optionsOfPackages } from "../../../../engine/javascript/package-bundle.ts";
import type { LogLine } from "../../../../engine/resources.ts";
import { Job } from "../../../../engine/sandbox/job.ts";
import { mediaTypeOf } from "../../../../loader/convert/http.ts";
import { filled } from "../../../../loader/convert/plan-text.ts";
import { withBlobs } from "../../../../loader/files/blobs.ts";
import type { LoadedPlan } from "../../../../loader/files/plan-file.ts";
import { matching } from "../../../../loader/files/project-files.ts";
import { checkTls } from "../../../../loader/files/referenced-files.ts";
import {
  allIfLocal,
  includedVariables,
  inTermsOfK6,
  OF_ONE_MACHINE,
  picked,
  systemVariables,
  usesOf,
  type Variables,
  withUnsent,
} from "../../../../loader/options/environment.ts";
import type { Context } from "../../../../loader/source.ts";
import { tlsFiles } from "../../../../plan/files.ts";
import { parsePlan } from "../../../../plan/parse.ts";
import { isMap } from "../../../../plan/syntax/is-map.ts";
import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import { ITERATION_FAILED } from "../../../../plan/syntax/thresholds.ts";
import type { ArtilleryFlags } from "../../flags.ts";
import { ARTILLERY_BUNDLE } from "../../plan/bundle.ts";
import { timeoutSecondsOf } from "../../plan/client-options.ts";
import { durationMsOf } from "../../plan/names.ts";
import { type Values, listOf, mapOf } from "../../plan/values.ts";
import { type Bundle, HARMLESS_MODULES, type Loose, TEST_ID_MARK } from "../../runtime/bundle.ts";
import { fill, FUNCTIONS } from "../../runtime/templates.ts";
import { errorOf, notesOf, placed, throwRefusals } from "../diagnostics.ts";
import { CustomMetrics, endpointOf, thresholdsOf } from "../ensure.ts";
import { ASSUMED_PAUSE_MS, ASSUMED_ROUNDS } from "../flow.ts";
import { Place } from "../notes.ts";
import { payloadsOf } from "../payload.ts";
import { loadOf } from "../phases.ts";
import {
  checkTarget,
  ensuredBy,
  isUrl,
  MAX_GRACEFUL_STOP_MS,
  MIN_GRACEFUL_STOP_MS,
  nameOf,
  scenarioOf,
} from "../plan.ts";
import { chosenScenarios, scenarioNameOf } from "../scenarios.ts";
import { needsJavaScript, type Script } from "../script.ts";
import { checkKeys, noteEarlyTemplate } from "../settings.ts";
import type { Environment } from "../templates.ts";
import { tlsOf } from "../tls.ts";
import { type Compiled, compileProcessor, findProcessor } from "./compile.ts";
import type { InitInput, InitOutput } from "./init-job.ts";
import { INIT_JOB, initialise, processorOf } from "./initialise.ts";
import { RunFiles } from "./run-files.ts";
import { Survey } from "./survey.ts";

/** How long to wait for `before`, `after` and the last virtual user. It is long because Artillery has no limit. */
const LONGEST_USER_MS = 3_600_000;
/** These keys of `config` are not sent to the agents, because they are needed only while the file is loaded. */
const OF_THE_LOADER = ["phases", "environments", "payload", "processor", "ensure", "includeFiles"];

/** @throws PlanError if the file is refused; LoadswarmError for a faulty processor */
export async function loadWithProcessor(
  script: Script,
  flags: ArtilleryFlags,
  env: Environment,
  context: Context,
): Promise<LoadedPlan> {
  const at = new Place();
  const [written, configAt] = [mapOf(script.values["config"]), at.below("config")];
  const folder = dirname(resolve(script.file));
  const maxFilesBytes = flags["max-files-size"] ?? undefined;
  const system = systemVariables(env);
  const variables = builtInVariables(script, flags);
  const config = configOf(written, variables, system, configAt);
  checkKeys(written, flags.command !== undefined, configAt);
  checkTarget(written, script.environment, configAt);
  const survey = new Survey(written);
  const flows = flowsOf(script.values, flags["scenario-name"] ?? null, env, survey, at);
  checkTargetText(written["target"], config["target"], survey, system, configAt.below("target"));
  const { payloads, paths } = payloadsOf(written["payload"], { folder, env, maxFilesBytes }, configAt.below("payload"));
  const entry = entryOf(config["processor"], [variables["$dirname"], folder], configAt.below("processor"));
  const load = loadOf(written, env, configAt);
  const files = new RunFiles(folder, context.origin !== "user", maxFilesBytes);
  const mediaTypes = addListedFiles(config["includeFiles"], flags, survey, files, configAt.below("includeFiles"));
  const tls = tlsWithFiles(config, script.file, files, configAt);
  throwRefusals(script, at.notes);
  const usesFakeData = "fake-data" in mapOf(config["plugins"]);
  const input = { system, usesFakeData, isShared: context.origin === "agent", file: JSON.stringify(script.values) };
  const { compiled, init } = await inspect(entry, folder, input, files, context);
  survey.checkFunctions(init.functions, entry && basename(entry));
  const code = [...compiled.sources.values()].join("\n");
  checkTemplateCalls(flows, init.fakes, code, at.below("scenarios"));
  if (entry === null) survey.checkVariables([script.values, variables]);
  noteUnavailable(compiled, code, configAt.below("processor"));
  const read = [...script.variables, ...init.read, ...includedVariables(flags, env)];
  const sent = variablesFor(JSON.stringify(flows) + code, entry !== null, read, system, flags);
  if (context.origin === "agent") checkShared(JSON.stringify(written), sent, configAt);
  const custom = new CustomMetrics(code);
  const thresholds = flags.command === undefined ? thresholdsFor(written, env, load.users, custom, configAt) : {};
  const bundle: Bundle = {
    ...flows,
    processor: processorOf(compiled),
    config: Object.fromEntries(Object.entries(config).filter(([key]) => !OF_THE_LOADER.includes(key))),
    payloads,
    variables: { target: config["target"], ...variables },
    mediaTypes,
  };
  const options = { ...optionsOfPackages(compiled.packages), ...filled("conditions", custom.conditions) };
  const plan = {
    name: nameOf(script.file),
    tls,
    script: {
      bundle: ARTILLERY_BUNDLE,
      env: sent,
      ...(Object.keys(options).length > 0 && { options }),
      ...(flows.before && { setupTimeout: `${LONGEST_USER_MS}ms` }),
      ...(flows.after && { teardownTimeout: `${LONGEST_USER_MS}ms` }),
      metrics: { ...custom.types, ...(ITERATION_FAILED in thresholds && { [ITERATION_FAILED]: "rate" }) },
    },
    scenarios: {
      [scenarioNameOf(flows.scenarios)]: configAt
        .below("phases")
        .gives({ ...scenarioOf(load, waitMsOf(flows.scenarios, config, survey)), exec: "flow" }),
    },
    ...filled("thresholds", thresholds),
  };
  const contents = { ...Object.fromEntries(files.contents), [ARTILLERY_BUNDLE]: Buffer.from(JSON.stringify(bundle)) };
  const loaded = planOf(script, at.gives(plan), withBlobs(JSON.stringify(plan), contents, maxFilesBytes), at, context);
  // With a processor the origins are unknown, because a hook may rewrite any URL.
  const origins = needsJavaScript(script) ? [] : survey.originsWith({ $env: system, $processEnvironment: system });
  return { ...loaded, origins, files: [...script.otherFiles, ...paths, ...compiled.paths, ...files.contents.keys()] };
}

/** Returns how long the run waits for its last user. Without a processor, this is estimated from the steps. */
function waitMsOf(scenarios: readonly Loose[], config: Loose, { hasEndlessLoop }: Survey): number {
  if (hasEndlessLoop) return MIN_GRACEFUL_STOP_MS;
  if (config["processor"]) return LONGEST_USER_MS;
  const timeoutMs = 1000 * timeoutSecondsOf(config);
  const longestMs = (step: Loose): number => {
    if (Array.isArray(step)) return step.reduce((sum, each) => sum + longestMs(each), 0);
    const { think, loop, parallel, count, over } = step;
    if (loop) return longestMs(loop) * (Array.isArray(over) ? over.length : Number(count) || ASSUMED_ROUNDS);
    if (parallel) return longestMs(parallel);
    return think === undefined ? timeoutMs : (durationMsOf(think) ?? ASSUMED_PAUSE_MS);
  };
  return Math.min(MAX_GRACEFUL_STOP_MS, Math.max(LONGEST_USER_MS, ...scenarios.map(({ flow }) => longestMs(flow))));
}

function builtInVariables({ file, environment }: Script, flags: ArtilleryFlags): Loose {
  const $dirname = dirname(resolve(flags["artillery-config"] ?? file));
  return { $environment: environment ?? undefined, $testId: TEST_ID_MARK, $dirname, $scenarioFile: resolve(file) };
}

/** Artillery fills in the templates of `config` once, before any user exists. */
function configOf(written: Values, variables: Loose, env: Variables, at: Place): Loose {
  for (const [section, place] of [
    [written, at],
    [mapOf(written["http"]), at.below("http")],
  ] as const)
    for (const [name, value] of Object.entries(mapOf(mapOf(section["defaults"])["headers"])))
      noteEarlyTemplate(value, place.below("defaults", "headers", name));
  return fill(written, { vars: { ...variables, $env: env, $processEnvironment: env }, funcs: FUNCTIONS });
}

/** A target that no step uses may be any text, such as the HOST:PORT that a function passes to an SDK. */
function checkTargetText(written: unknown, target: string, { usesTarget }: Survey, env: Variables, at: Place): void {
  if (typeof written !== "string" || isUrl(target)) return;
  const unset = [...variablesIn(written)].find((name) => !(name in env));
  if (unset !== undefined) at.refuse(`needs the environment variable ${unset}`);
  else if (usesTarget) at.refuse("must be an http, https, ws or wss URL");
}

function flowsOf(values: Values, chosen: string | null, env: Environment, survey: Survey, at: Place) {
  const { engine } = mapOf(values["config"]);
  const hook = (key: string): Pick<Bundle, "before" | "after"> =>
    isMap(values[key]) ? { [key]: survey.scenario(values[key], null, at.below(key)) } : {};
  const scenarios = chosenScenarios(values, chosen, env, at.below("scenarios")).map(
    ({ scenario, index, weight }): Loose => ({
      ...survey.scenario(scenario, engine, at.below("scenarios", index)),
      index,
      weight,
    }),
  );
  return { ...hook("before"), scenarios, ...hook("after") };
}

/** Finds the processor's file. As in Artillery, the folder of a separate config file is searched first. */
function entryOf(written: unknown, folders: readonly string[], at: Place): string | null {
  if (!written) return null;
  const found = folders.map((folder) => findProcessor(resolve(folder, String(written)))).find(Boolean) ?? null;
  if (found === null) at.refuse(`${relative(".", resolve(folders[0]!, String(written)))} does not exist`);
  return found;
}

/**
 * Adds the files of --include and `config.includeFiles`, and the files that requests upload to `files`,
 * and returns their content types. A variable in the path of an upload is treated as the wildcard `*`.
 */
function addListedFiles(
  included: unknown,
  flags: ArtilleryFlags,
  { uploads }: Survey,
  files: RunFiles,
  at: Place,
): Record<string, string> {
  for (const path of matching(flags.include ?? [], ".")) files.add(path);
  for (const [i, pattern] of listOf(included).entries())
    if (files.addAll(String(pattern)).length === 0) at.itemOf(included, i).refuse(`there is no file ${pattern}`);
  for (const { path, at: place } of uploads) {
    const pattern = path.replace(/\{\{.*?\}\}/g, "*");
    if (/^[*./]*$/.test(pattern)) place.note("can name only a file that config.includeFiles lists");
    else if (files.addAll(pattern).length === 0) place.refuse(`there is no file ${path}`);
  }
  return Object.fromEntries(Array.from(files.contents.keys(), (path) => [path, mediaTypeOf(extname(path))]));
}

/** Returns the plan's `tls`, and adds its key and certificate files to `files`, which is keyed by absolute path. */
function tlsWithFiles(config: Values, file: string, files: RunFiles, at: Place): Values | undefined {
  const { tls } = tlsOf(config, at);
  const folder = dirname(file);
  for (const { name, path } of tlsFiles(tls)) {
    if (files.add(resolve(folder, name)) === null) at.below(...path).refuse(`there is no file ${name}`);
    tls![path.at(-1)!] = resolve(folder, name);
  }
  checkTls(tls, files.contents, file);
  return tls;
}

async function inspect(
  entry: string | null,
  folder: string,
  input: Omit<InitInput, "processor" | "code">,
  files: RunFiles,
  { origin, log }: Context,
): Promise<{ compiled: Compiled; init: InitOutput }> {
  if (entry === null && !input.usesFakeData)
    return { compiled: await compileProcessor(null, folder, true), init: { functions: [], fakes: [], read: [] } };
  // Create the job first, so that the sandbox starts up while the processor is compiled.
  const job = new Job<InitInput, InitOutput, LogLine>(INIT_JOB);
  try {
    // Agents know their own plan by its hash, so other code would make an upgrade start a second run.
    const compiled = await compileProcessor(entry, folder, origin === "upload", origin !== "agent");
    const init = await initialise(job, entry, compiled, input, files, log);
    if (compiled.usesFs) files.addNamed(compiled.sources);
    return { compiled, init };
  } finally {
    job.cancel();
  }
}

function noteUnavailable({ refused, usesFs }: Compiled, code: string, at: Place): void {
  for (const [module, owner] of refused)
    if (!HARMLESS_MODULES.includes(module))
      at.note(`the package ${owner} imports Node's module ${module}, and fails if it uses that`);
  const writer = usesFs
    ? /\b(?:writeFile|appendFile|createWriteStream|mkdir)(?:Sync)?(?=\()/.exec(code)?.[0]
    : undefined;
  if (writer !== undefined) at.note(`calls ${writer}, which throws, because a processor cannot write files`);
}

/** Returns the variables of the plan. `text` has the flows and the code, and `read` the names that are sent in any case. */
function variablesFor(
  text: string,
  hasProcessor: boolean,
  read: string[],
  system: Variables,
  flags: ArtilleryFlags,
): Variables {
  const named = [...read, ...variablesIn(text)];
  if (!hasProcessor && !usesOf(inTermsOfK6(text)).isComputed) return picked(system, named);
  return withUnsent(picked(system, [...allIfLocal(system, flags), ...named]), system, flags);
}

/** Refuses machine-specific and random values, because agents that publish a file must all produce the same plan. */
function checkShared(config: string, sent: Variables, at: Place): void {
  const own = [...Object.keys(sent), ...variablesIn(config)].find((name) => OF_ONE_MACHINE.test(name));
  const varying = own ?? /\{\{\s*(\$random\w+)/.exec(config)?.[1];
  if (varying !== undefined)
    at.refuse(
      `the test uses ${varying}, which differs among the agents, so each would publish a run of its own and multiply the load`,
    );
}

/** Warns about unknown template functions. A name that occurs in the processor's `code` is assumed to be defined. */
function checkTemplateCalls(flows: unknown, fakes: readonly string[], code: string, at: Place): void {
  const known = [...Object.keys(FUNCTIONS), "$template", ...fakes];
  for (const [, name] of JSON.stringify(flows).matchAll(/\{\{\s*(\$\w+)\s*\(/g))
    if (!known.includes(name!) && !code.includes(name!))
      at.note(`nothing defines ${name}(), so its template has no value, as under Artillery${didYouMean(name!, known)}`);
}

/** Returns the environment variables that `text` refers to by name. Only those are sent to the agents. */
function variablesIn(text: string): ReadonlySet<string> {
  // A template takes the hyphen of `$env.my-var` as a part of the name.
  const odd = Array.from(text.matchAll(/\{\{\s*\$(?:env|processEnvironment)\.([\w-]+)/g), ([, name]) => name!);
  return new Set([...odd, ...usesOf(inTermsOfK6(text)).names]);
}

function thresholdsFor(
  config: Values,
  env: Environment,
  users: number | null,
  custom: CustomMetrics,
  at: Place,
): Values {
  const bounds = ensuredBy(config, env, at);
  const thresholds = thresholdsOf(bounds, users, new Set(bounds.flatMap((bound) => endpointOf(bound) ?? [])), custom);
  return "expect" in mapOf(config["plugins"]) ? { ...thresholds, checks: ["rate==1"] } : thresholds;
}

function planOf(
  script: Script,
  plan: Values,
  { document, blobs }: ReturnType<typeof withBlobs>,
  at: Place,
  { warn }: Context,
) {
  throwRefusals(script, at.notes);
  const parsed = parsePlan(document);
  if (!parsed.ok) throw errorOf(script, notesOf(parsed.faults, plan, at));
  const ofScript = at.notes.filter(({ needsScript }) => !needsScript);
  for (const warning of placed(script, ofScript)) warn(warning);
  return { plan: parsed.plan, document: parsed.document, blobs, warnings: [] };
}
