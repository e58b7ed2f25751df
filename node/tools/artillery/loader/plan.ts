// Converts a merged Artillery file to a plan.

import { basename, dirname, extname } from "node:path";
import { filled, plainName } from "../../../loader/convert/plan-text.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { isLoopbackHost } from "../../../plan/syntax/url.ts";
import type { ArtilleryFlags } from "../flags.ts";
import { DEFAULT_REDIRECTS } from "../plan/client-options.ts";
import { type Values, durationText, mapOf } from "../plan/values.ts";
import type { Findings, FlowContext, Settings } from "./context.ts";
import { type Bound, boundsOf, endpointOf, thresholdsOf } from "./ensure.ts";
import { longestMs } from "./flow.ts";
import { Place } from "./notes.ts";
import { Payloads, type Store } from "./payload.ts";
import { type Load, loadOf } from "./phases.ts";
import { FAIL_ON } from "./request.ts";
import { engineFlowOf, usersOf } from "./scenarios.ts";
import { Scope } from "./scope.ts";
import type { Script } from "./script.ts";
import { builtInVariables, deferredVariables, settingsOf } from "./settings.ts";
import { type Environment, lateSetting, presentOf, setting } from "./templates.ts";
import { tlsOf } from "./tls.ts";
import { splitWsTarget } from "./websocket.ts";

/** The lower and upper limit for `gracefulStop`, the wait for the last virtual user. Artillery waits forever. */
export const MIN_GRACEFUL_STOP_MS = 30_000;
export const MAX_GRACEFUL_STOP_MS = 86_400_000;

/** The executor for a run with one user. An arrival-rate executor could drop that user on a busy machine. */
const ONE_USER = { executor: "shared-iterations", vus: 1, iterations: 1 };

export interface Converted {
  readonly plan: Values;
  /** The root `Place` of the file. Its `notes` are those of the whole conversion. */
  readonly at: Place;
  /** The paths of the payloads. */
  readonly paths: readonly string[];
}

export function convertScript(script: Script, flags: ArtilleryFlags, env: Environment, store: Store): Converted {
  const { file, values, environment } = script;
  // For `loadswarm artillery`, requests are tagged for Artillery's report, and the plan gets no thresholds.
  const isForReport = flags.command !== undefined;
  const at = new Place();
  const [config, configAt] = [mapOf(values["config"]), at.below("config")];
  const bounds = isForReport ? [] : ensuredBy(config, env, configAt);
  const endpoints = new Set(bounds.flatMap((bound) => endpointOf(bound) ?? []));
  const settings = settingsOf(config, env, environment, endpoints, isForReport, configAt);
  checkTarget(config, environment, configAt);
  const load = loadOf(config, env, configAt);
  const files = { folder: dirname(file), env, maxFilesBytes: flags["max-files-size"] ?? undefined, store };
  const payloads = new Payloads(config["payload"], files, configAt.below("payload"));
  const findings: Findings = {
    origins: new Set(),
    stepNames: new Map(),
    endpoints: new Set(),
    hasChecks: false,
    usesTarget: false,
  };
  const scope = new Scope(
    new Map([...builtInVariables(settings.target, environment), ...payloads.variables]),
    new Map([...payloads.lists, ...deferredVariables(config["variables"], configAt.below("variables"))]),
    payloads.taken,
  );
  const hook = (key: string, own: Scope): Values[] =>
    isMap(values[key])
      ? engineFlowOf(values[key], null, { settings, findings, scope: own, isHook: true }, at.below(key))
      : [];
  const setup = hook("before", scope);
  const contextOf = (): FlowContext => ({ settings, findings, scope: scope.inherited(), isHook: false });
  const { name, flow } = usersOf(values, flags["scenario-name"] ?? null, env, contextOf, at.below("scenarios"));
  const teardown = hook("after", scope.inherited());
  const thresholds = thresholdsOf(bounds, load.users, findings.endpoints);
  // With the expect plugin, one failed expectation fails the run.
  if (settings.expect !== null && findings.hasChecks && !isForReport) thresholds["checks"] = ["rate==1"];
  const waitMs = Math.min(MAX_GRACEFUL_STOP_MS, Math.max(MIN_GRACEFUL_STOP_MS, longestMs(flow, settings.timeoutMs)));
  const plan = {
    name: nameOf(file),
    target: targetsOf(settings, findings, configAt.below("target")),
    ...tlsOf(config, configAt, lateSetting),
    defaults: defaultsOf(config, settings, findings.origins, isForReport),
    ...filled("data", payloads.tables),
    ...filled("setup", setup),
    scenarios: { [name]: configAt.below("phases").gives({ ...scenarioOf(load, waitMs), flow }) },
    ...filled("teardown", teardown),
    ...filled("thresholds", thresholds),
  };
  return { plan: configAt.below("target").gives(plan), at, paths: payloads.paths };
}

export function nameOf(file: string): string {
  return plainName(basename(file, extname(file)), "artillery");
}

/** Returns the executor settings of the plan's scenario. The run waits up to `waitMs` for its last user to finish. */
export function scenarioOf({ executor, users }: Load, waitMs: number): Values {
  const wait = durationText(Math.ceil(waitMs / 1000) * 1000);
  return users === 1 ? { ...ONE_USER, maxDuration: wait } : { ...executor, gracefulStop: wait };
}

export function ensuredBy(config: Values, env: Environment, at: Place): Bound[] {
  const plugins = mapOf(config["plugins"]);
  if (!isMap(config["ensure"])) return boundsOf(mapOf(setting(plugins["ensure"], env)), at.below("plugins", "ensure"));
  if (!("ensure" in plugins))
    at.below("ensure").note(
      "the plan checks this, but Artillery 2 ignores it; add config.plugins.ensure to make both check it",
    );
  return boundsOf(mapOf(setting(config["ensure"], env)), at.below("ensure"));
}

export const isUrl = (target: string): boolean => /^(?:http|ws)s?:$/.test(URL.parse(target)?.protocol ?? "");

export function checkTarget(config: Values, environment: string | null, at: Place): void {
  const names = Object.keys(mapOf(config["environments"])).join(", ");
  const choice = `choose one (${names}) with --environment NAME`;
  const canChoose = environment === null && names !== "";
  if (typeof config["target"] !== "string") {
    const remedy = canChoose
      ? `an environment may have it, so ${choice}`
      : "give --target URL or --artillery-config FILE";
    at.below("target").refuse(`is missing; ${remedy}`);
  } else if (canChoose) at.below("environments").note(`no environment was applied; ${choice}`);
  if (environment !== null && !Object.hasOwn(mapOf(config["environments"]), environment))
    at.below("environments").note(`has no ${environment}, so none was applied, as under Artillery`);
}

function targetsOf({ target: whole, env }: Settings, { origins, usesTarget }: Findings, at: Place): unknown {
  // Artillery accepts any text as a target that no step uses.
  if (!usesTarget && origins.size > 0 && !isUrl(presentOf(whole, env))) return at.gives([...origins]);
  const target = splitWsTarget(whole)?.origin ?? whole;
  const own = URL.parse(presentOf(target, env))?.origin;
  const others = [...origins].filter((origin) => origin !== own);
  return others.length === 0 ? target : at.gives([target, ...others]);
}

/** Returns the plan's `defaults`. As in Artillery, each virtual user has its own connection and cookies. */
function defaultsOf(
  config: Values,
  { sharedHeaders, timeoutMs, target, env }: Settings,
  origins: ReadonlySet<string>,
  isForReport: boolean,
): Values {
  const urls = [presentOf(target, env), ...origins].map((each) => URL.parse(each));
  // Set `secureLoopback` only for `loadswarm artillery`, and only if a URL may be a loopback address. Agents identify a
  // `--publish` plan by its hash. Adding the key would change the hash, and an upgrade would then start a second run.
  const mayBeLoopback =
    isForReport && urls.some((url) => url === null || (url.protocol === "http:" && isLoopbackHost(url.hostname)));
  const pool = mapOf(config["http"])["pool"] === undefined ? "per-iteration" : "shared";
  return {
    headers: sharedHeaders,
    timeout: durationText(timeoutMs),
    failOn: FAIL_ON,
    http: { cookies: true, redirects: DEFAULT_REDIRECTS, pool, ...(mayBeLoopback && { secureLoopback: false }) },
  };
}
