// Runs the functions of a script that are not called by scenarios: `setup`, `renew`, `teardown` and `handleSummary`.

import { Actor } from "../../../common/actor.ts";
import { MAX_UNPACKED_BYTES, packed } from "../../../common/packed-json.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { withMarkedSecrets } from "../../../engine/recording/setup-marks.ts";
import type { Phase, PhaseResult } from "../../../engine/resources.ts";
import type { SessionContext } from "../../../engine/session/context.ts";
import { whyNotRenewed } from "../../../engine/session/renewed-value.ts";
import { Session } from "../../../engine/session/session.ts";
import { PHASE_TIME } from "../../../metrics/series/series.ts";
import { MAX_SETUP_DATA_BYTES } from "../../../plan/phase-limits.ts";
import type { Plan } from "../../../plan/types.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { BUILTINS } from "./builtins.ts";
import { scriptOf } from "./load-script.ts";
import { SetupJson } from "./setup-json.ts";
import { Scope } from "./vu/scope.ts";
import type { Script } from "./vu/script.ts";
import { type Outcome, outcomeOf, Vu } from "./vu/vu.ts";

/** k6 puts the results of setup and teardown into these groups. It has no `renew`, so that uses the setup's group. */
const GROUPS: Readonly<Record<string, string>> = { setup: "::setup", renew: "::setup", teardown: "::teardown" };

/**
 * Runs `setup`, `renew` or `teardown` in a new VU. The promise never rejects, and the caller must enforce the
 * timeout. Metrics are recorded in `context.arena`.
 */
export async function runScriptPhase(
  phase: Phase,
  plan: Plan,
  context: SessionContext,
  stop?: AbortSignal,
): Promise<Omit<PhaseResult, "series">> {
  try {
    const script = scriptOf(plan, context.resources);
    const name = phase === "renew" && plan.script!.options["hasRenew"] !== true ? "setup" : phase;
    const data = name === "setup" ? undefined : script.setupData();
    const { series } = context.arena;
    const outcome = await callOnce(script, new Scope(script, plan, context, null, name), name, data, stop, (tookMs) => {
      // A renewal runs beside the load, so it does not make the run longer.
      if (phase !== "renew") series.add(series.intern({ metric: PHASE_TIME, tags: [] }, "counter"), tookMs);
    });
    if (outcome.kind === "threw" && outcome.isOfPromise)
      return { outcome: "failed", data: null, error: outcome.text, inPromise: true };
    if (outcome.kind !== "returned")
      return { outcome: outcome.kind === "aborted" ? "aborted" : "failed", data: null, error: outcome.text };
    const json = phase === "teardown" ? null : jsonOf(outcome.result, name, script);
    const lost = phase === "renew" ? whyNotRenewed(script.setupData(), JSON.parse(json ?? "null")) : null;
    if (lost !== null) return { outcome: "failed", data: null, error: lost };
    return { outcome: "passed", data: fitted(json), error: "" };
  } catch (error) {
    return { outcome: "failed", data: null, error: error instanceof Error ? error.message : String(error) };
  }
}

/**
 * Calls `handleSummary` with `data` in k6's format, and returns the content for each file, `stdout` and `stderr`. An
 * exception of the script is rethrown as an Error with the original file and line.
 */
export async function callHandleSummary(
  plan: Plan,
  context: SessionContext,
  data: unknown,
): Promise<Record<string, string | Uint8Array>> {
  const script = scriptOf(plan, context.resources);
  const scope = new Scope(script, plan, context, null, "handleSummary");
  const outcome = await callOnce(script, scope, "handleSummary", data);
  if (outcome.kind === "refused") throw new Error(`${outcome.text}, or on a swarm with LOADSWARM_ALLOW_TARGET`);
  // As in k6, the files are not lost if a timer or a promise fails after the function has returned them.
  if (outcome.kind === "threw" && outcome.result !== undefined)
    script.source.resources.log({ level: "error", text: outcome.text });
  else if (outcome.kind !== "returned") throw new Error(outcome.text);
  const { result } = outcome;
  if (result === undefined || result === null) return {};
  if (typeof result !== "object" || Symbol.iterator in result)
    throw new Error("handleSummary() must return an object whose keys are file names.");
  return Object.fromEntries(Object.entries(result).map(([name, content]) => [name, contentOf(name, content)]));
}

/** Runs the init code as VU 0, and then the function if the script exports it. */
async function callOnce(
  script: Script,
  scope: Scope,
  name: string,
  argument: unknown,
  stop?: AbortSignal,
  onReturn?: (tookMs: number) => void,
): Promise<Outcome> {
  const vu = new Vu(script, 0, BUILTINS);
  stop?.addEventListener("abort", () => vu.halt({ kind: "threw", text: `${name} was stopped` }));
  const init = await outcomeOf((listener) => vu.init(listener));
  if (init.kind !== "returned" || typeof vu.exports[name] !== "function") return init;
  vu.activate(scope, new Session(scope.context, 0));
  // Begin a dummy iteration, because the session can report a refused request only during one. It is never counted.
  const startMs = monotonicMs();
  vu.session?.begin(null, startMs, new Actor());
  const outcome = await outcomeOf((listener) => vu.run(name, argument, GROUPS[name] ?? "", listener));
  onReturn?.(monotonicMs() - startMs);
  vu.session?.abortCalls();
  vu.connections?.close();
  script.packages?.close();
  // Only this thread knows the secrets that it has fetched.
  return outcome.kind === "returned" ? outcome : { ...outcome, text: scope.context.arena.series.mask(outcome.text) };
}

function jsonOf(result: unknown, name: string, script: Script): string | null {
  try {
    const { bundle, resources } = script.source;
    if (result === undefined) return null;
    const json = new SetupJson(bundle.code).textOf(result);
    return withMarkedSecrets(json, Credentials.of(resources).secrets, resources.setupData);
  } catch (error) {
    throw new Error(`The result of ${name}() must be plain data. ${script.describe(error)}`, { cause: error });
  }
}

/** Compresses large setup data to fit `MAX_SETUP_DATA_BYTES` if it can, so that it needs no file of its own. */
function fitted(json: string | null): string | null {
  const sizeBytes = Buffer.byteLength(json ?? "");
  if (json === null || sizeBytes <= MAX_SETUP_DATA_BYTES) return json;
  const text = sizeBytes <= MAX_UNPACKED_BYTES ? packed(json) : json;
  return text.length <= MAX_SETUP_DATA_BYTES ? text : json;
}

function contentOf(name: string, content: unknown): string | Uint8Array {
  if (typeof content === "string") return content;
  if (typeof content === "symbol") return content.description ?? "";
  if (content instanceof ArrayBuffer) return new Uint8Array(content);
  if (content instanceof Uint8Array || content instanceof Uint8ClampedArray) return new Uint8Array(content);
  throw new Error(`handleSummary() must give a string or an ArrayBuffer for "${name}". Use JSON.stringify() for data.`);
}
