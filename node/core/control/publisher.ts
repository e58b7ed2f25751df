// How a run comes to be, gets its start, has its rate changed, and is stopped.

import { durationMs } from "../../plan/schedule/duration.ts";
import { MAX_FACTORS } from "../../plan/schedule/scaling.ts";
import type { Plan } from "../../plan/types.ts";
import type { Reply, In } from "../events.ts";
import { WINDOW_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { LineageId, MemberId, RunControl, RunId, RunRecord } from "../records.ts";
import { endAtMs, firstControl, isActive, notAfterOf, withdrawn } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { changedFrom } from "../runs/scale-factors.ts";

export class Publisher {
  readonly #self: MemberId;
  readonly #startLeadMs: number;
  readonly #runs: Runs;
  readonly #membership: Membership;

  constructor(self: MemberId, startLeadMs: number, runs: Runs, membership: Membership) {
    this.#self = self;
    this.#startLeadMs = startLeadMs;
    this.#runs = runs;
    this.#membership = membership;
  }

  /**
   * The run that publishing this plan means: a new one, or the one that is on already; or why there is none. `stays`: this agent is not
   * about to follow another lineage, for then the others of this one are too, and a run that was given its start here would be offered by nobody.
   */
  publish(
    input: Extract<In, { kind: "publish" }>,
    nowMs: number,
    stays: boolean,
  ): Extract<Reply, { kind: "published" | "tooManyRuns" | "keySpent" }> {
    const { plan, document, planHash, keyHash, permit } = input;
    const startAtMs = nowMs + Math.max(this.#leadMs(plan), input.leadMs ?? 0);
    const id = this.#runs.idFor(plan.name, planHash, keyHash, nowMs);
    const known = this.#runs.get(id);
    if (known !== undefined) return { kind: "published", run: known, created: false };
    if (this.#runs.isForgotten(id)) return { kind: "keySpent" };
    if (!this.#runs.hasRoomFor(document, nowMs)) return { kind: "tooManyRuns" };
    const record: RunRecord = {
      spec: {
        id,
        plan,
        document,
        planHash,
        author: this.#self,
        publishedAtMs: nowMs,
        notAfterMs: notAfterOf(plan, startAtMs),
        ...(permit === undefined ? {} : { permit }),
      },
      // Who has never been let in cannot tell whether anybody stays in the lineage: a member that sees a majority gives the run its start.
      control:
        stays &&
        this.#membership.agreement.chain.remembers(this.#self) &&
        nowMs >= this.#mayStartMs() &&
        this.#hasEnoughAgents(plan)
          ? firstControl(this.#self, startAtMs, this.#lineage())
          : firstControl(this.#self, null, null),
    };
    this.#runs.merge(record, nowMs);
    return { kind: "published", run: record, created: true };
  }

  /** Stops one run or all that are active. Returns those it changed; null if there is no such run. */
  stop(which: RunId | "all", nowMs: number): RunRecord[] | null {
    const run = this.#runs.get(which);
    if (which !== "all" && run === undefined) return null;
    const found = run === undefined ? this.#runs.all() : [run];
    // The time of another swarm may be behind or ahead: its run ends when it hears of that (`stoppedByNow`).
    const atMs = (one: RunRecord) => (this.#runs.isOurs(one) ? nowMs : endAtMs(one) - 1);
    return found
      .filter((one) => isActive(one, nowMs))
      .map((one) => this.#amend(one, { stopAtMs: atMs(one), stopReason: "stopped" }, nowMs));
  }

  /** From the moment on by which all have heard of it the run is to do so many times what its plan says. */
  scale(
    which: RunId,
    factor: number,
    nowMs: number,
  ): Extract<Reply, { kind: "scaled" | "notScaled" | "cutOff" | "unknownRun" }> {
    const run = this.#runs.get(which);
    if (run === undefined || !this.#runs.isOurs(run)) return { kind: "unknownRun" };
    const { scaling, startAtMs } = run.control;
    // Of one that waits nobody knows yet when it starts: it holds from its beginning.
    const fromMs = startAtMs === null ? null : Math.max(startAtMs, nowMs + this.#startLeadMs / 2);
    if (endAtMs(run) <= (fromMs ?? nowMs)) return { kind: "notScaled", because: "over" };
    // Those who offer the load would hear of it when it is long past.
    if (!this.#membership.agreement.seesMajority(nowMs)) return { kind: "cutOff" };
    const sinceMs = (atMs: number | null) => (startAtMs === null || atMs === null ? 0 : Math.ceil(atMs - startAtMs));
    // What begins until half of them have heard of this has to be left.
    const factors = changedFrom(
      scaling?.factors ?? [],
      sinceMs(fromMs),
      factor,
      sinceMs(nowMs + this.#startLeadMs / 4),
    );
    if (factors.length > MAX_FACTORS) return { kind: "notScaled", because: "tooOften" };
    const orderedAtMs = Math.max(nowMs, (scaling?.orderedAtMs ?? 0) + 1);
    return { kind: "scaled", run: this.#amend(run, { scaling: { orderedAtMs, factors } }, nowMs), fromMs };
  }

  /**
   * What the member first in id order decides, and only while it sees a majority, for two parts of a swarm must not give two starts:
   * runs that waited for agents and now have them begin, and of two runs of one plan one is ended. Returns those it changed.
   */
  decide(nowMs: number): RunRecord[] {
    const { agreement } = this.#membership;
    const first = agreement.view.members.find(({ id }) => !agreement.isExcluded(id));
    if (first?.id !== this.#self || !agreement.hasLease(nowMs) || nowMs < this.#mayStartMs()) return [];
    return this.#runs.active(nowMs).flatMap((run) => {
      const change = this.#changeOf(run, nowMs);
      return change === null ? [] : [this.#amend(run, change, nowMs)];
    });
  }

  #changeOf(run: RunRecord, nowMs: number): Partial<RunControl> | null {
    const {
      spec: { plan, notAfterMs },
      control: { startAtMs },
    } = run;
    const isWaiting = startAtMs === null;
    // Before it begins everybody who knows both withdraws it (`Work`).
    if (isWaiting ? !this.#hasEnoughAgents(plan) : nowMs < startAtMs) return null;
    if (this.#runs.surplusTwin(run, nowMs) === run)
      return isWaiting ? withdrawn(run).control : { stopAtMs: nowMs, stopReason: "stopped" };
    const nextStartMs = nowMs + this.#leadMs(plan);
    const hasTime = nextStartMs + durationMs(plan) <= notAfterMs;
    return isWaiting && hasTime ? { startAtMs: nextStartMs, lineage: this.#lineage() } : null;
  }

  /** When to look again whether they have. */
  nextMs(nowMs: number): number {
    const isWaiting = this.#runs.active(nowMs).some(({ control }) => control.startAtMs === null);
    if (!isWaiting) return Number.POSITIVE_INFINITY;
    const mayStartMs = this.#mayStartMs();
    return mayStartMs > nowMs ? Math.min(mayStartMs, nowMs + WINDOW_MS) : nowMs + WINDOW_MS;
  }

  /** An agent that has just begun alone may have a swarm around it, of which it is about to hear: that will give runs their start. */
  #mayStartMs(): number {
    const { lineage, view } = this.#membership.agreement;
    return view.size > 1 ? Number.NEGATIVE_INFINITY : lineage.bornMs + this.#startLeadMs / 2;
  }

  #lineage(): LineageId {
    return this.#membership.agreement.lineage.id;
  }

  /** A change of a run's register by this agent. */
  #amend(run: RunRecord, change: Partial<RunControl>, nowMs: number): RunRecord {
    const sequence = run.control.sequence + 1;
    const control = { ...run.control, ...change, sequence, author: this.#self };
    this.#runs.merge({ spec: run.spec, control }, nowMs);
    return this.#runs.get(run.spec.id)!;
  }

  #leadMs(plan: Plan): number {
    return Math.max(this.#startLeadMs, plan.start.delayMs);
  }

  #hasEnoughAgents(plan: Plan): boolean {
    return this.#membership.agreement.view.size >= plan.start.minAgents;
  }
}
