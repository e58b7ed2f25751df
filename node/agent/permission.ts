// Checks whether this agent may publish a plan or change the rate of a run, and derives a run's idempotency key.

import { createHash } from "node:crypto";
import { LoadswarmError, usageError } from "../common/errors.ts";
import type { RunRecord } from "../core/records.ts";
import { notAfterOf } from "../core/runs/run-record.ts";
import { keyedId } from "../core/runs/runs.ts";
import { timedPlanOf } from "../core/runs/sequence-record.ts";
import { plannedExcesses, type Scaled } from "../plan/schedule/ceilings.ts";
import {
  factorFor,
  MAX_FACTOR,
  ofPublished,
  ofWritten,
  type Ramp,
  rampTo,
  whyNotScaled,
} from "../plan/schedule/scaling.ts";
import { withoutCode } from "../plan/script-settings.ts";
import type { Plan } from "../plan/types.ts";
import { keyHashOf, type Operators } from "../wire/permit.ts";
import { CEILING_ADVICE } from "./refusals.ts";

export interface PublishRequest {
  readonly plan: Plan;
  readonly document: string;
  readonly planHash: string;
  /** Requests with the same idempotency key refer to the same run. */
  readonly key: string | null;
  readonly permit: string | null;
}

/**
 * Derives an idempotency key from the plan, so that publishing it again returns the same run, even a finished one. A
 * script that states the hash of its sources keeps its key when another release compiles it.
 */
export function keyAtStart(document: string): string {
  const { sourcesHash, rest } = withoutCode(document);
  return `at start: ${sourcesHash === undefined ? document : `${sourcesHash} ${rest}`}`;
}

export function keyHash(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}

/**
 * Checks that the request is permitted and returns the hash of the run's key, or null if it has no key. `leadMs` is the
 * minimum time between publication and start. Throws KEY_MISSING.
 */
export function checkPublishRequest(
  request: PublishRequest,
  operators: Operators,
  nowMs: number,
  leadMs: number,
): string | null {
  const { plan, planHash, key, permit } = request;
  const hash = key !== null ? keyHash(key) : permit === null ? null : keyHashOf(permit);
  const run = {
    id: keyedId(plan.name, hash ?? ""),
    plan,
    planHash,
    // The core computes the run's deadline in the same way.
    notAfterMs: notAfterOf(plan, nowMs + Math.max(leadMs, plan.start.delayMs)),
    ...(permit === null ? {} : { permit }),
  };
  const refusal = operators.refusalOf(run);
  if (refusal === null) return hash;
  throw new LoadswarmError(
    "KEY_MISSING",
    `this agent only runs plans that an operator has signed: ${refusal}`,
    "publish with an operator's key: loadswarm run PLAN --to URL --operator-key FILE; --to k8s:// takes it from the Secret loadswarm-operator if you may read that",
  );
}

/**
 * Checks that a run may be scaled to `factor` times its scenarios as written. Throws USAGE, RUN_FIXED, or KEY_MISSING if the factor would exceed the
 * rate that an operator signed.
 */
export function checkFactor({ spec }: RunRecord, factor: number, operators: Operators): void {
  const [asked, max] = [factor, MAX_FACTOR].map((one) => ofPublished(spec.plan, one));
  if (!(factor >= 0 && factor <= MAX_FACTOR))
    throw usageError(`the factor ${asked} is out of range`, `choose a factor from 0 to ${max}`);
  const why = whyNotScaled(spec.plan, factor);
  if (why !== null)
    throw new LoadswarmError("RUN_FIXED", `"${spec.id}" cannot be scaled by ${asked}: ${why}`, "publish another plan");
  const refusal = operators.refusalOfFactor(factor, spec.plan);
  if (refusal === null) return;
  const hint =
    "publish a plan with the highest rate you may need, signed by an operator, and scale it down, which needs no key";
  throw new LoadswarmError("KEY_MISSING", `this agent only runs plans that an operator has signed: ${refusal}`, hint);
}

/** Checks that the rest of a run stays within the ceilings in its record if it is scaled now. Throws RUN_FIXED. */
export function checkCeilings(run: RunRecord, change: Omit<Scaled, "fromMs">, nowMs: number): void {
  const scaled = { ...change, fromMs: elapsedMs(run, nowMs) };
  const [excess] = plannedExcesses(timedPlanOf(run), run.control.ceilings ?? [], scaled);
  if (excess === undefined) return;
  const message = `"${run.spec.id}" was not scaled, because it would reach ${excess}`;
  throw new LoadswarmError("RUN_FIXED", message, CEILING_ADVICE);
}

/** A multiple of the published load, or the VUs or iterations per second of the whole swarm. */
export type LoadChange =
  | { readonly factor: number }
  | { readonly vus: number }
  | { readonly vus: number; readonly spawnRate: number }
  | { readonly rate: number };

/** Returns the scaling step that makes a change. Throws RUN_FIXED. */
export function stepOf(
  run: RunRecord,
  change: LoadChange,
  nowMs: number,
): { factor: number; ramp?: Omit<Ramp, "from"> } {
  if ("factor" in change) return { factor: ofWritten(run.spec.plan, change.factor) };
  const [plan, atMs] = [timedPlanOf(run), elapsedMs(run, nowMs)];
  if (!("spawnRate" in change)) {
    const factor = factorFor(plan, change, atMs);
    if (typeof factor === "string") throw notScalable(run, factor);
    return { factor };
  }
  const found = rampTo(plan, change.vus, atMs);
  if (typeof found === "string") throw notScalable(run, found);
  const { factor, ...ramp } = found;
  return { factor, ramp: { ...ramp, spawnRate: change.spawnRate } };
}

function elapsedMs({ control }: RunRecord, nowMs: number): number {
  return Math.max(0, nowMs - (control.startAtMs ?? nowMs));
}

function notScalable({ spec }: RunRecord, why: string): LoadswarmError {
  const hint = "a factor works for any run that has a rate or VUs";
  return new LoadswarmError("RUN_FIXED", `"${spec.id}" cannot be scaled: ${why}`, hint);
}
