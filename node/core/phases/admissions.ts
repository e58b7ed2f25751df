// Finds out whether this agent refuses a run for good. What a run needs besides, such as its files, is up to participant.ts.
//
// An agent that refuses a run still keeps its record. So it forwards changes, acknowledges decisions and can stop the run.

import type { Outbox } from "../outbox.ts";
import type { RunId, RunRecord } from "../records.ts";
import { needsPreparation } from "../runs/phase-record.ts";

export type Admission =
  | { readonly state: "pending" | "accepted" }
  | { readonly state: "refused"; readonly reason: string };

const PENDING: Admission = { state: "pending" };
const ACCEPTED: Admission = { state: "accepted" };

export class Admissions {
  readonly #out: Outbox;
  readonly #checksRuns: boolean;
  /** Each entry names its plan, because another plan may win the run's idempotency key. */
  readonly #checked = new Map<RunId, { readonly planHash: string; readonly admission: Admission }>();

  constructor(out: Outbox, checksRuns: boolean) {
    this.#out = out;
    this.#checksRuns = checksRuns;
  }

  /** Has the shell check the run if it is new. The preparation of a run includes the same check. */
  of({ spec }: RunRecord): Admission {
    if (spec.refusal !== undefined) return { state: "refused", reason: spec.refusal };
    if (!this.#checksRuns || needsPreparation(spec)) return ACCEPTED;
    const known = this.#checked.get(spec.id);
    if (known?.planHash === spec.planHash) return known.admission;
    this.#checked.set(spec.id, { planHash: spec.planHash, admission: PENDING });
    this.#out.push({ kind: "check", run: spec.id, spec });
    return PENDING;
  }

  /** Begins no check, because a run that is only asked about may have ended long ago. */
  isAccepted({ spec }: RunRecord): boolean {
    return spec.refusal === undefined && (!this.#checksRuns || this.#checked.get(spec.id)?.admission === ACCEPTED);
  }

  /** Takes the result of a check. `refusal` is null if the run is accepted. */
  checked(run: RunId, planHash: string, refusal: string | null): void {
    if ((this.#checked.get(run)?.planHash ?? planHash) !== planHash) return;
    this.#checked.set(run, {
      planHash,
      admission: refusal === null ? ACCEPTED : { state: "refused", reason: refusal },
    });
  }

  forget(run: RunId): void {
    this.#checked.delete(run);
  }
}
