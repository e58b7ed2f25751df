// Handles this agent's own part in one run that must be prepared: it becomes ready, runs the phases for which the
// run's record names it, and reports on both.

import { MAX_SETUP_DATA_BYTES, phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { assert } from "../assert.ts";
import type { PhaseResult } from "../events.ts";
import { LONG_AGO, MAX_REASON_LENGTH, RETURN_LEAD_MS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, Phase, PhaseRecord, RunControl, RunRecord } from "../records.ts";
import { renewalTimeoutMs, setupDataOf, withResult } from "../runs/renewal-record.ts";
import { isActive, needsRenewals, startMsOf, teardownUntilMs } from "../runs/run-record.ts";
import type { OwnReport } from "./own-report.ts";

const PHASES = ["setup", "teardown", "renew"] as const;

const STILL_PREPARING = "it was still fetching the run's files or starting its load threads";
const READY_LATE = "it became ready after the start, and has not sent any load";

export class Participant {
  readonly planHash: string;
  isReady = false;
  readonly #self: MemberId;
  readonly #out: Outbox;
  readonly #report: OwnReport;
  #readyAtMs = LONG_AGO;
  /**
   * After this agent has answered "not ready" during the run, the others may be about to take over its load. So it
   * sends nothing until this time, unless the run's record already lists its absence.
   */
  #heldUntilMs = LONG_AGO;
  #hasGivenReason = false;
  /** The latest attempt at each phase that this agent has started. */
  readonly #begun = new Map<Phase, PhaseRecord>();
  #running: Phase | null = null;

  constructor(self: MemberId, out: Outbox, report: OwnReport, { spec }: RunRecord) {
    this.planHash = spec.planHash;
    this.#self = self;
    this.#out = out;
    this.#report = report;
    out.push({ kind: "prepare", run: spec.id, plan: spec.plan });
  }

  get isInPhase(): boolean {
    return this.#running !== null;
  }

  get isPrepared(): boolean {
    return this.#readyAtMs !== LONG_AGO;
  }

  /** Records the outcome of the preparation. Returns whether a report is due. */
  prepared({ control }: RunRecord, refusal: string | null, nowMs: number): boolean {
    this.isReady = refusal === null;
    this.#readyAtMs = nowMs;
    const wasMissed = this.#hasGivenReason && control.startAtMs !== null;
    this.#report.setUnready(refusal ?? (wasMissed ? READY_LATE : null));
    this.#hasGivenReason ||= refusal !== null;
    return refusal !== null || !this.#report.isEmpty;
  }

  /** Notes that the load has started without this agent. Returns whether a report is due. */
  missed(): boolean {
    if (this.isReady || this.#hasGivenReason) return false;
    this.#hasGivenReason = true;
    this.#report.setUnready(STILL_PREPARING);
    return true;
  }

  /** Returns what this agent answers when it is asked whether it is ready. */
  answer(run: RunRecord, nowMs: number): boolean {
    if (!this.isReady && run.control.startAtMs !== null) this.#heldUntilMs = nowMs + RETURN_LEAD_MS;
    return this.isReady && nowMs >= this.#heldMs(run);
  }

  /** Returns the time before which this agent sends no load, whatever the views say. */
  readyFromMs(run: RunRecord): number {
    const fromMs = Math.max(this.#readyAtMs, this.#heldMs(run));
    return fromMs <= startMsOf(run) ? LONG_AGO : fromMs;
  }

  #heldMs({ control }: RunRecord): number {
    const absence = control.absences?.find(({ member }) => member === this.#self);
    return Math.min(this.#heldUntilMs, absence?.fromMs ?? Number.POSITIVE_INFINITY);
  }

  /** Starts the setup, a renewal or the teardown if the run's record assigns it to this agent, and cancels it if that changes. */
  follow(run: RunRecord, nowMs: number): void {
    const { id, plan } = run.spec;
    const wanted = PHASES.find((phase) => this.#isWanted(run, phase, nowMs));
    const isRepeated = wanted === "renew" && this.#begun.get(wanted)?.beganAtMs !== attemptAt(wanted, run)!.beganAtMs;
    if (wanted !== this.#running || isRepeated) this.cancel(id);
    if (wanted === undefined || !this.isReady) return;
    const record = attemptAt(wanted, run)!;
    const begun = this.#begun.get(wanted);
    this.#begun.set(wanted, record);
    if (this.#running === wanted || (begun?.attempt === record.attempt && !isRepeated)) return;
    this.#running = wanted;
    this.#out.push({
      kind: "runPhase",
      run: id,
      plan,
      phase: wanted,
      setupData: setupDataOf(run.control),
      timeoutMs: wanted === "renew" ? renewalTimeoutMs(run) : phaseTimeoutMs(plan, wanted)!,
    });
  }

  cancel(run: string): void {
    if (this.#running !== null) this.#out.push({ kind: "cancelPhase", run, phase: this.#running });
    this.#running = null;
  }

  #isWanted(run: RunRecord, phase: Phase, nowMs: number): boolean {
    const record = attemptAt(phase, run);
    if (record?.member !== this.#self || record.result !== undefined) return false;
    if (phase === "renew") return needsRenewals(run, nowMs);
    return phase === "setup" ? isActive(run, nowMs) : nowMs < teardownUntilMs(run);
  }

  /** Returns the change that puts a phase's result into the run's record, or null if the phase was cancelled. */
  ended(run: RunRecord, phase: Phase, result: PhaseResult, nowMs: number): Partial<RunControl> | null {
    if (this.#running !== phase) return null;
    this.#running = null;
    const data = phase !== "teardown" && result.outcome === "passed" ? result.data : null;
    const sizeBytes = new TextEncoder().encode(data ?? "").length;
    const name = phase === "renew" ? "the renewal" : phase;
    const error = `${name} returned ${sizeBytes} bytes of JSON, and the limit is ${MAX_SETUP_DATA_BYTES}; put large data into a file`;
    const kept =
      sizeBytes > MAX_SETUP_DATA_BYTES
        ? ({ outcome: "failed", data: null, error } as const)
        : { outcome: result.outcome, data: data || null, error: result.error.slice(0, MAX_REASON_LENGTH) };
    const { timedOut, inPromise, outcomes } = result;
    const ended = {
      ...kept,
      endedAtMs: nowMs,
      ...(timedOut && { timedOut }),
      ...(inPromise && { inPromise }),
      ...(outcomes && { outcomes }),
    };
    const begun = this.#begun.get(phase);
    assert(begun !== undefined, "a phase that ends has begun");
    const attempt = { ...begun, result: ended };
    if (phase !== "renew") return { [phase]: attempt };
    const { renewal } = run.control;
    if (renewal === undefined) return null;
    return { renewal: withResult(renewal, attempt) };
  }
}

function attemptAt(phase: Phase, { control }: RunRecord): PhaseRecord | undefined {
  return phase === "renew" ? control.renewal?.latest : control[phase];
}
