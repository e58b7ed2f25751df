// Turns what a user has, such as a URL, a plan or a k6 script, into a run that can be published. It prints nothing.

import { type Diagnostic, MAX_DIAGNOSTICS, PlacedError, limited } from "../common/diagnostic.ts";
import { LoadswarmError, usageError } from "../common/errors.ts";
import type { LogLine } from "../engine/resources.ts";
import type { Plan } from "../plan/types.ts";
import { renewalWarningsOf } from "../plan/warnings/renewal.ts";
import { withBlobs } from "./files/blobs.ts";
import { Input } from "./files/input.ts";
import { type LoadedPlan, parseOrThrow } from "./files/plan-file.ts";
import { refuseForeign } from "./foreign.ts";
import { factorWarnings } from "./mix.ts";
import { blamingFlags, checkLoadFlags, HINTS_FOR_FILES, refuseGiven } from "./options/checks.ts";
import type { SourceValues } from "./options/source-options.ts";
import { type Document, overrideSettings } from "./overrides.ts";
import { PlanError } from "./plan-error.ts";
import { proxyNotice } from "./proxy-notice.ts";
import type { Context, Environment, Origin, Source } from "./source.ts";
import { overrideThresholds } from "./threshold-flags.ts";
import { LOADER_TOOLS } from "./tools.ts";

/** Describes the caller of `load`, and what the test that it loads is allowed to use. */
export interface Caller {
  readonly env?: Environment;
  readonly origin?: Origin;
  /** Forces the kind of source instead of detecting it. Commands that imitate another tool's command line set this. */
  readonly kind?: string | undefined;
  /** If this is set, a test that has code is refused with this message before any of the code runs. */
  readonly scriptRefusal?: string | null;
  /** Receives what a script logs while it is loaded. */
  readonly onLog?: (line: LogLine) => void;
}

export interface Loaded extends LoadedPlan {
  /** The `kind` of the `Source` that loaded the test, which tells what sort of input it was. */
  readonly kind: string;
  /** If true, the test contains the user's own code, so it needs agents that allow scripts. */
  readonly hasCode: boolean;
}

/** The warnings come first. A result that is not `ok` has at least one error. */
export type LoadResult = { readonly diagnostics: readonly Diagnostic[] } & (
  | ({ readonly ok: true } & Loaded)
  | { readonly ok: false; readonly cause: unknown }
);

/**
 * Loads a URL, a path, or stdin for `-`. It rejects only for a bug.
 * @example const result = await load("script.js", { vus: 10, duration: 60_000 }, { env: process.env });
 */
export async function load(source: string, options: SourceValues, caller: Caller = {}): Promise<LoadResult> {
  const { env = {}, origin = "user", scriptRefusal = null, onLog = () => {} } = caller;
  const warnings: Diagnostic[] = [];
  let hasCode = false;
  const context: Context = {
    options,
    env,
    origin,
    warn: (given) =>
      warnings.push({ severity: "warning", ...(typeof given === "string" ? { message: given } : given) }),
    log: onLog,
    needScripts() {
      hasCode = true;
      if (scriptRefusal !== null) throw usageError(scriptRefusal, "");
    },
  };
  try {
    const loaded = await read(new Input(source), context, caller.kind);
    return { ok: true, ...loaded, hasCode, diagnostics: limited(warnings, "warnings") };
  } catch (cause) {
    if (!(cause instanceof LoadswarmError)) throw cause;
    const errors = limited(errorsOf(cause), "errors", MAX_DIAGNOSTICS - Math.min(warnings.length, 1));
    const diagnostics = [...limited(warnings, "warnings", MAX_DIAGNOSTICS - errors.length), ...errors];
    return { ok: false, diagnostics, cause };
  }
}

async function read(input: Input, context: Context, kind?: string): Promise<Omit<Loaded, "hasCode">> {
  checkLoadFlags(context.options);
  const sources = LOADER_TOOLS.all().flatMap((tool) => tool.sources());
  if (kind === undefined) refuseForeign(input, sources);
  const source =
    sources.find((each) => (kind === undefined ? recognises(each, input) : each.kind === kind)) ??
    sources.find((each) => each.recognises === undefined)!;
  for (const spec of sources.flatMap(({ options }) => options).filter((each) => !source.options.includes(each))) {
    const owners = sources.filter(({ options }) => options.includes(spec)).map((each) => each.noun(input));
    refuseGiven([spec], context.options, owners.toReversed().join(", or for "), HINTS_FOR_FILES);
  }
  const { loaded, document } = await (await source.module()).read(input, context);
  overrideSettings(document, context.options);
  const unchanged = overrideThresholds(document, context.options);
  if (unchanged !== null) context.warn(unchanged);
  const proxied = await withProxies(document, loaded.plan, source, context);
  const text = proxied?.document ?? JSON.stringify(document);
  const { plan, document: canonical } =
    text === loaded.document ? loaded : blamingFlags(() => parseOrThrow(text, input.shownName, null));
  for (const warning of [...renewalWarningsOf(plan), ...factorWarnings(plan)]) context.warn(warning);
  const notice = source.proxiesIn === undefined ? proxyNotice(plan, context.env) : null;
  if (notice !== null) context.warn(notice);
  const blobs = proxied === null ? loaded.blobs : new Map([...loaded.blobs, ...proxied.blobs]);
  return { ...loaded, kind: source.kind, plan, blobs, document: canonical };
}

/**
 * A source may read the input as a plan to recognise it, which fails for a large or binary file of another tool. If no
 * source takes the input, the reader of plans reports that error.
 */
function recognises(source: Source, input: Input): boolean {
  try {
    return source.recognises?.(input) ?? false;
  } catch (error) {
    if (error instanceof LoadswarmError) return false;
    throw error;
  }
}

/** Adds the proxies that the test's own tool, such as k6, would read from the environment. Returns null if none apply. */
async function withProxies(
  document: Document,
  plan: Plan,
  source: Source,
  { env, origin, warn }: Context,
): Promise<ReturnType<typeof withBlobs> | null> {
  const variables = source.proxiesIn?.(env) ?? {};
  if (document["proxy"] !== undefined || (variables.http ?? variables.https) === undefined) return null;
  const found = (await import("./proxy-variables.ts")).readProxies(plan, variables, env);
  if (found === null) return null;
  const same = origin === "agent" ? "; an agent with other proxy variables publishes a run of its own" : "";
  warn(`the load goes through the proxy of ${found.text}, which --allow-target must allow too${same}`);
  return withBlobs(JSON.stringify({ ...document, proxies: found.proxies }), found.logins);
}

function errorsOf(error: LoadswarmError): Diagnostic[] {
  const common = { severity: "error", code: error.code } as const;
  if (error instanceof PlanError) return error.faults.map((fault) => ({ ...common, file: error.file, ...fault }));
  const what = error instanceof PlacedError ? { ...error.place, message: error.reason } : { message: error.message };
  return [{ ...common, ...what, ...(error.hint === "" ? {} : { hint: error.hint }) }];
}
