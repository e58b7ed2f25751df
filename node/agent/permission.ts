// Whether this agent may publish a plan, and under which key; and whether it may change the rate of a run.

import { createHash } from "node:crypto";
import { LoadswarmError } from "../common/errors.ts";
import type { RunRecord } from "../core/records.ts";
import { notAfterOf } from "../core/runs/run-record.ts";
import { keyedId } from "../core/runs/runs.ts";
import { MAX_FACTOR, whyNotScaled } from "../plan/schedule/scaling.ts";
import type { Plan } from "../plan/types.ts";
import { keyHashOf, type Operators } from "../wire/permit.ts";

/** What somebody wants to be published. */
export interface Wish {
  readonly plan: Plan;
  readonly planHash: string;
  /** Idempotency key. */
  readonly key: string | null;
  readonly permit: string | null;
}

/** The run's key names it by its plan: publishing it again finds the same run, on or over. */
export function keyAtStart(document: string): string {
  return `at start: ${document}`;
}

export function keyHash(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}

/** The hash of the run's key, null if it has none. `leadMs`: from publishing to the start at least. Throws KEY_MISSING. */
export function checkWish(wish: Wish, operators: Operators, nowMs: number, leadMs: number): string | null {
  const { plan, planHash, key, permit } = wish;
  const hash = key !== null ? keyHash(key) : permit === null ? null : keyHashOf(permit);
  const run = {
    id: keyedId(plan.name, hash ?? ""),
    plan,
    planHash,
    // As the core will say.
    notAfterMs: notAfterOf(plan, nowMs + Math.max(leadMs, plan.start.delayMs)),
    ...(permit === null ? {} : { permit }),
  };
  const refusal = operators.refusalOf(run);
  if (refusal === null) return hash;
  throw new LoadswarmError(
    "KEY_MISSING",
    `this agent runs what an operator has signed, and nothing else: ${refusal}`,
    "publish with an operator's key: loadswarm publish PLAN --operator-key FILE",
  );
}

/** Throws USAGE, RUN_FIXED, or KEY_MISSING: an operator has signed the plan's rate, and nobody else may have more. */
export function checkFactor({ spec }: RunRecord, factor: number, operators: Operators): void {
  if (!(factor >= 0 && factor <= MAX_FACTOR))
    throw new LoadswarmError("USAGE", `${factor} is no factor`, `choose one from 0 to ${MAX_FACTOR}`);
  const why = whyNotScaled(spec.plan, factor);
  if (why !== null)
    throw new LoadswarmError("RUN_FIXED", `"${spec.id}" cannot be scaled by ${factor}: ${why}`, "publish another plan");
  const refusal = operators.refusalOfFactor(factor);
  if (refusal === null) return;
  const hint =
    "publish a plan with the highest rate you may want, signed by an operator, and scale that down: this needs no key";
  throw new LoadswarmError(
    "KEY_MISSING",
    `this agent runs what an operator has signed, and nothing else: ${refusal}`,
    hint,
  );
}
