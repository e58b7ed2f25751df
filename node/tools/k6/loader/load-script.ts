// Turns a k6 script into a plan: compiles it, runs its init code in a sandbox, and translates its options.

import { readFileSync } from "node:fs";
import { basename, dirname, relative, resolve, sep } from "node:path";
import { type ErrorCode, LoadswarmError } from "../../../common/errors.ts";
import { orElse } from "../../../common/or-else.ts";
import type { LoadedPlan } from "../../../loader/files/plan-file.ts";
import { matching } from "../../../loader/files/project-files.ts";
import { givenVariables } from "../../../loader/options/checks.ts";
import {
  allIfLocal,
  includedVariables,
  inTermsOfK6,
  picked,
  systemVariables,
  usesOf,
  type Variables,
  type VisibleUses,
  withUnsent,
  OF_ONE_MACHINE,
} from "../../../loader/options/environment.ts";
import type { Context } from "../../../loader/source.ts";
import { LIMITS, MAX_FILES_SIZE_BYTES } from "../../../plan/defaults.ts";
import { parsePlan } from "../../../plan/parse.ts";
import type { ScriptFlags } from "../flags.ts";
import type { UnpackedArchive } from "./archive.ts";
import type { CompiledScript } from "./compile/compile.ts";
import type { FetchUrl } from "./compile/imports.ts";
import { type Distribution, distributionIn } from "./distribution.ts";
import { failureRatesIn } from "./failure-rates.ts";
import type { InitOutput } from "./init-job.ts";
import { initialise } from "./initialise.ts";
import { OpenedFiles } from "./opened-files.ts";
import { checkBrowserUse } from "./options/browser.ts";
import { combineOptions, type OptionSources, type Warn } from "./options/combine.ts";
import { documentOf, inTermsOfOptions, type ScriptParts } from "./options/document.ts";
import { type LoadFlags, takeLoadFlags } from "./options/load-flags.ts";
import { takeOwnOptions } from "./options/own-options.ts";
import { OptionError } from "./options/values.ts";
import { withSharedArrays } from "./shared-arrays.ts";

export interface LoadedScript extends LoadedPlan {
  readonly hasHandleSummary: boolean;
  /** Returns the source of the script's main file. */
  mainText(): string;
  readonly distribution: Distribution | null;
  /** The flags that have yet to be applied to the plan's load. */
  readonly loadFlags: LoadFlags;
}

export interface LoadOptions {
  /** If true, the script may open only files in its own folder. Agents set this to protect their own keys. */
  readonly isConfined?: boolean;
  /** True if all agents must build an identical plan from the script. The default is `isConfined`. */
  readonly mustRepeat?: boolean;
  readonly initTimeoutMs?: number;
  /** The script's source, if it is not read from a file. Imports are then resolved from the folder of `file`. */
  readonly text?: Uint8Array;
  readonly archive?: UnpackedArchive;
  readonly fetchUrl?: FetchUrl;
}

/** The time limit for init code. Every VU runs that code again, so anything slower would make a run impossible. */
const INIT_TIMEOUT_MS = 60_000;

const UNSTEADY =
  "depends on the time or on random bytes, so every agent would publish a run of its own and multiply the load; " +
  "take the value from __ENV instead";

const COMPUTED_NAMES =
  "the script computes names of __ENV, and only the variables that it names, in whole or in part, or that its init " +
  "code reads are sent to the agents; pass any others with -e NAME=VALUE";

/**
 * Reports the script's warnings and what its init code logs to the context.
 * @throws LoadswarmError PLAN_INVALID for a refusal, SCRIPT_FAILED or SCRIPT_REJECTED for an error, SCRIPT_ABORTED for an abort
 */
export async function loadScript(
  file: string,
  flags: ScriptFlags,
  context: Pick<Context, "env" | "warn" | "log">,
  loadOptions: LoadOptions = {},
): Promise<LoadedScript> {
  const { isConfined = false, mustRepeat = isConfined, archive } = loadOptions;
  const warnOf: Warn = (message) => context.warn({ file, message });
  const script = await initScript(file, flags, context, loadOptions);
  const { init, bundle, files, opened, envOfPlan: env, fromSystem, sources, computesNames, checkExtensions } = script;
  const sourcesHash = mustRepeat ? await script.hashSources() : undefined;
  return namingScript(file, () => {
    if (init.unsteady.length > 0 && archive === undefined)
      throw new OptionError(["options", init.unsteady[0]!], UNSTEADY);
    if (computesNames) warnOf(COMPUTED_NAMES);
    const { functions, metrics, timeMetrics } = init;
    // If `options.cloud` or `options.ext` has a distribution, remove that option, so no "has no effect" warning
    // appears.
    const distribution = distributionIn(sources.exported);
    const { rest, own } = takeOwnOptions(sources.exported);
    const others = Object.entries(rest).filter(([option]) => option !== distribution?.option);
    const { flags: k6Flags, loadFlags } = takeLoadFlags(sources.flags, own);
    const options = combineOptions({ ...sources, flags: k6Flags, exported: Object.fromEntries(others) }, warnOf);
    checkBrowserUse(bundle, options, warnOf);
    if (mustRepeat) checkShared(file, fromSystem, warnOf);
    const name = nameOf(archive?.entry ?? file);
    const withRows = withSharedArrays(
      { bundle: JSON.stringify(bundle), opened: opened.contents },
      init,
      warnOf,
      opened.maxBytes,
    );
    const parts = {
      name,
      env,
      options,
      own,
      functions,
      metrics,
      timeMetrics,
      failureRates: failureRatesIn(bundle.code),
      packages: bundle.packages,
      sourcesHash,
      isOfK6Command: flags.k6 !== undefined,
      ...withRows,
    };
    const loaded = planOf(file, parts, warnOf);
    checkExtensions([
      ...loaded.plan.scenarios.map(({ exec }) => exec ?? "default"),
      "setup",
      "renew",
      "teardown",
      "handleSummary",
    ]);
    return {
      ...loaded,
      files: archive === undefined ? [...files, ...opened.paths] : [],
      distribution,
      loadFlags,
      hasHandleSummary: functions.includes("handleSummary"),
      mainText: () =>
        Buffer.from(archive?.script ?? loadOptions.text ?? orElse(() => readFileSync(file), "")).toString(),
    };
  });
}

export interface InitialisedScript extends CompiledScript {
  readonly init: InitOutput;
  readonly opened: OpenedFiles;
  /** The script's `__ENV`. `fromSystem` lists the names in it that come from the system's environment. */
  readonly env: Variables;
  readonly fromSystem: readonly string[];
  /** This also tells agents which variables stay behind. */
  readonly envOfPlan: Variables;
  readonly computesNames: boolean;
  readonly sources: OptionSources;
}

/** Compiles a script and runs its init code. @throws LoadswarmError as `loadScript` does */
export async function initScript(
  file: string,
  flags: ScriptFlags,
  context: Pick<Context, "env" | "log">,
  { isConfined = false, mustRepeat = isConfined, initTimeoutMs = INIT_TIMEOUT_MS, archive, ...compiling }: LoadOptions,
): Promise<InitialisedScript> {
  const { k6 } = flags;
  const included = picked(systemVariables(context.env), includedVariables(flags, context.env));
  const given = { ...included, ...givenVariables(flags.env ?? []) };
  const includesSystem = k6?.includesSystemVariables ?? true;
  // As in k6, the variables of this machine override those in an archive.
  const system = { ...archive?.env, ...(includesSystem ? systemVariables(context.env) : {}) };
  const maxBytes = flags["max-files-size"] ?? (k6?.isLocal ? MAX_FILES_SIZE_BYTES : undefined);
  const opened = new OpenedFiles(dirname(archive?.entry ?? resolve(file)), isConfined, archive?.root, maxBytes);
  for (const path of matching(flags.include ?? [], "."))
    opened.open(relative(dirname(resolve(file)), path).replaceAll(sep, "/"));
  const all = Object.keys(system).filter((name) => name !== "" && name.length <= LIMITS.keyLength);
  const ofLocalRun = allIfLocal(system, flags, Object.keys(given).length);
  const { init, compiled, uses, listed } = await initialise({
    compile: (compileScript) => archive?.compile(compileScript) ?? compileScript(file, compiling),
    log: context.log,
    failure: (text) => initFailed(file, text),
    async run(job, compiled, onEvent) {
      const { code, usesProcess } = compiled.bundle;
      const uses = usesOf(usesProcess ? inTermsOfK6(code) : code);
      const matched = all.filter((name) => uses.patterns.some((one) => one.test(name)));
      const hidden = mayReadAny(uses, compiled) ? ofLocalRun : [];
      const names = [...uses.names, ...matched, ...hidden, ...Object.keys(archive?.env ?? {})];
      const listed = { ...picked(system, names), ...given };
      const init = await job
        .run(
          { bundle: compiled.bundle, listed, system, isComputed: uses.isComputed, mustRepeat },
          { timeoutMs: initTimeoutMs, onEvent, open: (path) => opened.open(path) },
        )
        .catch((error: Error) => Promise.reject(opened.refusal ?? initFailed(file, error.message)));
      return { init, compiled, uses, listed };
    },
  });
  if (init.rejection !== undefined) throw initFailed(file, init.rejection, "SCRIPT_REJECTED");
  if (init.abortReason !== null)
    throw new LoadswarmError("SCRIPT_ABORTED", `${file} aborted the test: ${init.abortReason}`, "");
  const env = { ...picked(system, init.read), ...listed };
  const fromSystem = Object.keys(env).filter((name) => !Object.hasOwn(given, name) && env[name] !== archive?.env[name]);
  // As in k6, an archive's options replace the script's, and a K6_ variable also works if it is given with `-e`.
  const variables = { ...context.env, ...(includesSystem ? given : {}) };
  const sources = { exported: archive?.options ?? init.options, variables, flags: k6?.flags ?? flags, k6 };
  const computesNames = uses.isComputed && includesSystem && ofLocalRun.length === 0;
  const envOfPlan = mayReadAny(uses, compiled) ? withUnsent(env, system, flags) : env;
  return { ...compiled, init, opened, env, envOfPlan, fromSystem, computesNames, sources };
}

/** Returns true if an iteration may read a variable that the script's text does not name. */
function mayReadAny({ isComputed }: VisibleUses, { bundle }: CompiledScript): boolean {
  return isComputed || bundle.packages !== undefined;
}

/** Turns an error in an option into one that names the script. */
export function namingScript<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof OptionError ? refused(file, [error.message]) : error;
  }
}

/** Checks the system variables that the plan contains, because agents share a run only if their plans are equal. */
function checkShared(file: string, fromSystem: readonly string[], warnOf: Warn): void {
  const own = fromSystem.find((name) => OF_ONE_MACHINE.test(name));
  if (own !== undefined) {
    throw new LoadswarmError(
      "PLAN_INVALID",
      `${file} reads __ENV.${own}, which differs among the agents, so each would publish a run of its own and multiply the load`,
      `Give all agents the same value with -e ${own}=VALUE or LOADSWARM_ENV. To tell VUs apart, use __VU.`,
    );
  }
  if (fromSystem.length === 0) return;
  warnOf(
    `the script takes ${fromSystem.join(", ")} from this agent's environment; an agent that has another value ` +
      "publishes a run of its own, which multiplies the load; pass shared values with -e or LOADSWARM_ENV",
  );
}

function planOf(file: string, parts: ScriptParts, warnOf: Warn): Omit<LoadedPlan, "files"> {
  const { document, blobs } = documentOf(parts, warnOf);
  const parsed = parsePlan(JSON.stringify(document));
  if (!parsed.ok)
    throw refused(
      file,
      parsed.faults.map((fault) => inTermsOfOptions(fault, parts.options)),
    );
  for (const warning of parsed.warnings) warnOf(inTermsOfOptions(warning, parts.options));
  return { plan: parsed.plan, document: parsed.document, warnings: [], blobs };
}

function nameOf(file: string): string {
  const name = basename(file).replace(/\.\w+$/, "");
  return (
    name
      .replace(/[^\w.-]+/g, "-")
      .replace(/^[^A-Za-z0-9]+/, "")
      .slice(0, 60) || "script"
  );
}

function initFailed(file: string, error: string, code: ErrorCode = "SCRIPT_FAILED"): LoadswarmError {
  const [message, ...stack] = error.split("\n").map((line) => line.trimEnd().replace(/^ {4}/, ""));
  return new LoadswarmError(code, `the init code of ${file} failed: ${message}`, stack.join("\n"));
}

function refused(file: string, errors: readonly string[]): LoadswarmError {
  return new LoadswarmError("PLAN_INVALID", `${file}: ${errors.join("; ")}`, "");
}
