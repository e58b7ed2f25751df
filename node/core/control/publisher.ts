// Creates runs, gives them a start time, changes their rate and stops them.

import { maxDurationMs } from "../../plan/schedule/duration.ts";
import { MAX_FACTORS, type Ramp } from "../../plan/schedule/scaling.ts";
import { placedPlan } from "../../plan/schedule/vu-placement.ts";
import type { Plan } from "../../plan/types.ts";
import { missingZones } from "../../plan/zones.ts";
import type { Reply, In } from "../events.ts";
import { WINDOW_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { LineageId, RunControl, RunId, RunRecord } from "../records.ts";
import { toAcknowledge } from "../runs/decision-record.ts";
import { needsPreparation } from "../runs/phase-record.ts";
import { mayAwaitQueries } from "../runs/query-wait.ts";
import { nextPlace } from "../runs/queue-record.ts";
import { amended, endAtMs, firstControl, isActive, isDraining, notAfterOf, withdrawn } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { changedFrom, firstScaling, withRamp, withScaling } from "../runs/scale-factors.ts";
import { levelOf } from "../view/levels.ts";

type Published = Extract<Reply, { kind: "published" | "tooManyRuns" | "keySpent" | "missingZones" }>;

export class Publisher {
  readonly #startLeadMs: number;
  readonly #runs: Runs;
  readonly #membership: Membership;

  constructor(startLeadMs: number, runs: Runs, membership: Membership) {
    this.#startLeadMs = startLeadMs;
    this.#runs = runs;
    this.#membership = membership;
  }

  /**
   * Publishes a plan. Returns the new run, the matching run that already exists, or the reason for refusal.
   *
   * `stays` is false if this agent is about to join another swarm. The other members are then about to do the same, so
   * nobody would be left to carry a run started here. `waitedMs` is how long the request waited for load threads.
   */
  publish(input: Extract<In, { kind: "publish" }>, nowMs: number, stays: boolean, waitedMs = 0): Published {
    const published = this.draft(input, nowMs, stays, waitedMs);
    if (published.kind === "published" && published.created) this.#runs.merge(published.run, nowMs);
    return published;
  }

  /** Returns what `publish` would return, but stores no run. */
  draft(input: Extract<In, { kind: "publish" }>, nowMs: number, stays: boolean, waitedMs = 0): Published {
    const { plan, document, planHash, keyHash, permit, origins = [], grafana } = input;
    const level = levelOf(this.#membership.own());
    // Count a short wait as part of the start delay. A long wait indicates a busy swarm, which still needs the full
    // delay.
    const askedAtMs = waitedMs <= this.#startLeadMs / 2 ? nowMs - waitedMs : nowMs;
    const startAtMs = askedAtMs + Math.max(this.#leadMs(plan), input.leadMs ?? 0);
    const id = this.#runs.idFor(plan.name, planHash, keyHash, nowMs, input.joins);
    const known = this.#runs.get(id);
    if (known !== undefined) return { kind: "published", run: known, created: false };
    if (this.#runs.isForgotten(id)) return { kind: "keySpent" };
    if (!this.#runs.hasRoomFor(document, nowMs)) return { kind: "tooManyRuns" };
    // A plan that waits for more agents also waits for their zones.
    const zones = this.#membership.agreement.view.size < plan.start.minAgents ? [] : this.#missingZones(plan);
    if (zones.length > 0) return { kind: "missingZones", zones };
    // An agent that was never admitted cannot know whether the swarm still has members, or what its time is. It sets no
    // start time and no place, and leaves that to a member that sees a majority.
    const isSettled =
      stays &&
      !this.#leavesAlone() &&
      this.#membership.agreement.chain.remembers(this.#membership.self) &&
      nowMs >= this.#mayStartMs();
    const first =
      isSettled && this.#hasItsAgents(plan, nowMs)
        ? firstControl(this.#membership.self, needsPreparation(input) ? null : startAtMs, this.#lineage())
        : firstControl(this.#membership.self, null, null);
    const control = withScaling(first, firstScaling(plan));
    const record: RunRecord = {
      spec: {
        id,
        plan: placedPlan(plan),
        document,
        planHash,
        author: this.#membership.self,
        publishedAtMs: nowMs,
        notAfterMs: notAfterOf(plan, startAtMs),
        ...(permit === undefined ? {} : { permit }),
        ...(level > 0 && { level }),
        ...(origins.length > 0 && { origins }),
        ...(grafana && { grafana }),
      },
      control: isSettled && plan.start.queue ? { ...control, ...this.#placed(nowMs) } : control,
    };
    return { kind: "published", run: record, created: true };
  }

  /**
   * Stops one run or all active runs. Returns the runs that changed, or null if the run is unknown. A run whose load
   * has ended is only interrupted, because this agent cannot know whether any of its iterations is left.
   */
  stop(input: Extract<In, { kind: "stop" }>, nowMs: number): { stopped: RunRecord[]; draining: RunRecord[] } | null {
    const { run: which, isGraceful = false, hadIterations = false } = input;
    const run = this.#runs.get(which);
    if (which !== "all" && run === undefined) return null;
    const found = run === undefined ? this.#runs.all() : [run];
    const stop = (one: RunRecord): RunRecord => {
      // Another swarm's clock may differ, so its run stops when that swarm receives this change (see `stoppedByNow`).
      const atMs = this.#runs.isOurs(one) ? nowMs : endAtMs(one) - 1;
      const interruption = !isGraceful && { interruptedAtMs: atMs };
      return this.amend(one, { stopAtMs: atMs, stopReason: "stopped", ...interruption }, nowMs);
    };
    const isClosing = (one: RunRecord): boolean => isDraining(one, nowMs) || mayAwaitQueries(one, nowMs);
    const draining = isGraceful ? [] : found.filter((one) => this.#runs.isOurs(one) && isClosing(one));
    return {
      stopped: found.filter((one) => hadIterations || isActive(one, nowMs)).map(stop),
      draining: draining.map((one) => this.amend(one, { interruptedAtMs: nowMs }, nowMs)),
    };
  }

  /**
   * Multiplies a run's planned rate by `factor`. The change takes effect once all members have had time to receive it.
   */
  scale(
    which: RunId,
    factor: number,
    nowMs: number,
    ramp?: Omit<Ramp, "from">,
  ): Extract<Reply, { kind: "scaled" | "notScaled" | "noQuorum" | "unknownRun" }> {
    const run = this.#runs.get(which);
    if (run === undefined || !this.#runs.isOurs(run)) return { kind: "unknownRun" };
    const { scaling, startAtMs } = run.control;
    // A waiting run has no start time yet, so the factor applies from its beginning.
    const fromMs = startAtMs === null ? null : Math.max(startAtMs, nowMs + this.#startLeadMs / 2);
    if (endAtMs(run) <= (fromMs ?? nowMs)) return { kind: "notScaled", because: "over" };
    // Without a majority, the members that generate the load would receive the change long after it was due.
    if (!this.#membership.agreement.seesMajority(nowMs)) return { kind: "noQuorum" };
    const sinceMs = (atMs: number | null) => (startAtMs === null || atMs === null ? 0 : Math.ceil(atMs - startAtMs));
    // Keep an earlier rate change if it takes effect too soon for about half of the members to have received the new
    // one.
    const changed = changedFrom(
      scaling?.factors ?? [],
      sinceMs(fromMs),
      factor,
      sinceMs(nowMs + this.#startLeadMs / 4),
    );
    const factors = ramp ? withRamp(run.spec.plan, changed, { fromMs: sinceMs(fromMs), factor }, ramp) : changed;
    if (factors.length > MAX_FACTORS) return { kind: "notScaled", because: "tooOften" };
    const orderedAtMs = Math.max(nowMs, (scaling?.orderedAtMs ?? 0) + 1);
    const rate = { factor, previousMs: scaling?.orderedAtMs ?? 0 };
    const decision = { decidedAtMs: orderedAtMs, fromMs: fromMs ?? nowMs, rate };
    const decided = toAcknowledge(run.spec.plan, decision);
    return { kind: "scaled", run: this.amend(run, { scaling: { orderedAtMs, factors }, ...decided }, nowMs), fromMs };
  }

  /**
   * Starts waiting runs that now have enough agents, and ends one of two duplicate runs of a plan. Returns the runs
   * that changed. Of the members that can run a plan, only the first in id order decides, and only while it sees a
   * majority, so that two sides of a partition cannot set different start times.
   */
  decide(nowMs: number): RunRecord[] {
    const { agreement } = this.#membership;
    if (!agreement.hasLease(nowMs) || nowMs < this.#mayStartMs() || this.#leavesAlone()) return [];
    return this.#runs.active(nowMs).flatMap((run) => {
      if (agreement.ableMembers(run)[0]?.id !== this.#membership.self) return [];
      const change = this.#changeOf(run, nowMs);
      return change === null ? [] : [this.amend(run, change, nowMs)];
    });
  }

  #changeOf(run: RunRecord, nowMs: number): Partial<RunControl> | null {
    const {
      spec: { plan, notAfterMs },
      control: { startAtMs },
    } = run;
    if (plan.start.queue && run.control.place === undefined) return this.#placed(nowMs);
    const isWaiting = startAtMs === null;
    // Duplicates that have not started yet are not handled here. Every agent withdraws those in `Assignments`.
    if (isWaiting ? !this.#hasItsAgents(plan, nowMs) : nowMs < startAtMs) return null;
    if (this.#runs.duplicateToEnd(run, nowMs) === run)
      return isWaiting ? withdrawn(run).control : { stopAtMs: nowMs, stopReason: "stopped" };
    // A run that needs preparation, such as files or a setup, gets its start time from phases/director.ts.
    if (needsPreparation(run.spec)) return run.control.lineage === null ? { lineage: this.#lineage() } : null;
    const nextStartMs = nowMs + this.#leadMs(plan);
    const hasTime = nextStartMs + maxDurationMs(plan) <= notAfterMs;
    return isWaiting && hasTime ? { startAtMs: nextStartMs, lineage: this.#lineage() } : null;
  }

  /** Returns when to check again whether a waiting run has enough agents. */
  nextMs(nowMs: number): number {
    const isWaiting = this.#runs.active(nowMs).some(({ control }) => control.startAtMs === null);
    if (!isWaiting) return Number.POSITIVE_INFINITY;
    const mayStartMs = this.#mayStartMs();
    return mayStartMs > nowMs ? Math.min(mayStartMs, nowMs + WINDOW_MS) : nowMs + WINDOW_MS;
  }

  /**
   * Returns the earliest time at which this agent may start a run. An agent that has just started alone may be about to
   * discover a swarm, and that swarm should set the start time.
   */
  #mayStartMs(): number {
    const { lineage, view } = this.#membership.agreement;
    return view.size > 1 ? Number.NEGATIVE_INFINITY : lineage.bornMs + this.#startLeadMs / 2;
  }

  /** Returns true if this agent is the only member and is leaving. It then starts no run, but may pass one on to a peer. */
  #leavesAlone(): boolean {
    return this.#membership.own().state === "left" && this.#membership.agreement.view.size === 1;
  }

  #placed(nowMs: number): Pick<RunControl, "place"> {
    return { place: nextPlace(this.#runs.unfinished(nowMs), nowMs) };
  }

  #lineage(): LineageId {
    return this.#membership.agreement.lineage.id;
  }

  /** Applies a change by this agent to `run.control` and returns the merged run. */
  amend(run: RunRecord, change: Partial<RunControl>, nowMs: number): RunRecord {
    this.#runs.merge(amended(run, change, this.#membership.self), nowMs);
    return this.#runs.get(run.spec.id)!;
  }

  #leadMs(plan: Plan): number {
    return Math.max(this.#startLeadMs, plan.start.delayMs);
  }

  /** Returns whether the swarm has enough members, in all of the plan's zones, and all of one release. */
  #hasItsAgents(plan: Plan, nowMs: number): boolean {
    const { agreement } = this.#membership;
    if (agreement.view.size < plan.start.minAgents || agreement.outdated(nowMs).length > 0) return false;
    return this.#missingZones(plan).length === 0;
  }

  #missingZones(plan: Plan): string[] {
    const { agreement, members } = this.#membership;
    const staying = agreement.view.ids.flatMap((id) => members.get(id) ?? []).filter(({ state }) => state === "alive");
    return missingZones(
      plan,
      staying.map(({ zone }) => zone),
    );
  }
}
