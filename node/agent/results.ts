// Answers questions about runs: their list, summaries, plans and logs, from the swarm or from the history.

import { setTimeout as sleep } from "node:timers/promises";
import type { LoadswarmError } from "../common/errors.ts";
import type { Exchanges } from "../common/exchange-schema.ts";
import { timeText } from "../common/time-text.ts";
import type { UnreadableRun } from "../core/frame.ts";
import type { MemberId, RunRecord } from "../core/records.ts";
import { ownerOf } from "../core/runs/actions.ts";
import { mayAwaitQueries } from "../core/runs/query-wait.ts";
import { isActive, isDraining, runStateAt } from "../core/runs/run-record.ts";
import { factorNow } from "../core/runs/scale-factors.ts";
import type { Summary } from "../core/summary-type.ts";
import { type Network } from "../mesh/network.ts";
import { ofPublished } from "../plan/schedule/scaling.ts";
import { maskUrl } from "../plan/syntax/secrets.ts";
import { requestOfPlan } from "../plan/url-test.ts";
import { withGrafanaLink } from "../summary/grafana-link.ts";
import { withOutcome } from "../summary/judging/judge.ts";
import { withoutTables } from "../summary/live-tables.ts";
import { hasEnded } from "../summary/state.ts";
import type { CheckedConfig } from "./config/config.ts";
import type { History, JudgedSummary, Wanted } from "./history/history.ts";
import type { Gathered, Judgement, StoredRun } from "./history/stored-run.ts";
import { type Logger } from "./log.ts";
import type { AgentMetrics } from "./metrics/agent-metrics.ts";
import { unexpected, unknownRun } from "./refusals.ts";
import { latestFirst, leftOutOf, type RunView, targetOf } from "./run-view.ts";
import type { RunLogs } from "./runs/logs.ts";
import type { RunSupport } from "./runs/support.ts";
import type { SwarmClock } from "./runtime/clock.ts";
import type { Shell } from "./runtime/shell.ts";
import { type Waiting, waitingOf } from "./waiting-view.ts";

/** The list of runs waits this long for the members. A higher value would delay `status` while one of them is silent. */
const LIST_WAIT_MS = 2000;
/** News of a run reaches 200 agents in well under this time. A higher value would delay the error for an unknown run. */
const NEWS_WAIT_MS = 1000;

/** This is twice the runs that a history keeps by default. */
const MAX_SEARCHED_RUNS = 1000;

export interface ResultsOptions {
  readonly member: MemberId;
  readonly shell: Shell;
  readonly clock: SwarmClock;
  readonly history: CheckedConfig["history"];
  readonly network: Network["calls"];
  readonly log: Logger;
  support(): Promise<RunSupport>;
  /** Reports a run that a command has judged. */
  readonly judged: AgentMetrics["judged"];
}

export class Results {
  readonly #options: ResultsOptions;
  readonly #shell: Shell;
  readonly #clock: SwarmClock;
  #history: History | null = null;
  #loadingHistory: Promise<History> | null = null;

  constructor(options: ResultsOptions) {
    this.#options = options;
    this.#shell = options.shell;
    this.#clock = options.clock;
  }

  /** Is null until `loadHistory` has created it. */
  get history(): History | null {
    return this.#history;
  }

  /** Returns the lines that a run has logged in the whole swarm, oldest first. Throws RUN_UNKNOWN. */
  async logs(run: string, after = 0): Promise<RunLogs> {
    const { LOG_DELAY_MS, pageOfLogs } = await import("./runs/logs.ts");
    const { machine } = this.#shell;
    const nowMs = this.#clock.nowMs();
    const state = runStateAt(this.recordOf(run), nowMs);
    const mayGrow = machine.view().members.length > 1 && !hasEnded({ state });
    const untilMs = mayGrow ? nowMs - LOG_DELAY_MS : Number.POSITIVE_INFINITY;
    return pageOfLogs(machine.logs(run), after, untilMs, (id) => machine.members.get(id)?.name || id);
  }

  /**
   * Waits until this agent knows the run, or until news of the run should have arrived. Behind a load balancer, a
   * request about a run can reach an agent before the run's record does.
   */
  async untilKnown(run: string): Promise<void> {
    const { machine } = this.#shell;
    if (run === "all" || machine.view().members.length <= 1) return;
    for (let waitedMs = 0; waitedMs < NEWS_WAIT_MS && machine.runs.get(run) === undefined; waitedMs += 50)
      await sleep(50);
  }

  /** Returns the JSON text that a run's setup returned, or null. Throws RUN_UNKNOWN. */
  async setupData(run: string): Promise<string | null> {
    if (this.#shell.machine.runs.get(run) === undefined) throw this.unknownRun(run);
    return (await this.#options.support()).setupResults.read(run);
  }

  /**
   * Returns a run's summary, gathered from the whole swarm or read from the history. While the run is live, the
   * per-step tables may be omitted if the caller already has those of `tablesAtSeconds`, and so may the points of
   * the time series that the cursor `seriesAfter` covers. Throws RUN_UNKNOWN.
   */
  async summary(run: string, tablesAtSeconds?: number, seriesAfter?: string): Promise<Summary> {
    const { summary, judgement } = await this.#bestSummary(run, { tablesAtSeconds, seriesAfter });
    return judgement === undefined
      ? summary
      : (await import("./history/stored-run.ts")).withJudgement(summary, judgement);
  }

  /**
   * Stores a command's verdict on an ended run, or that the run is accepted, and returns its summary. The first verdict
   * stays. Throws RUN_UNKNOWN, or RUN_FIXED if the run has not ended or cannot be a baseline.
   */
  async judge(run: string, added: Judgement): Promise<Summary> {
    const [history, { checkJudgement }] = await Promise.all([this.loadHistory(), import("./history/judgements.ts")]);
    const known = await this.#bestSummary(run);
    checkJudgement(known, added);
    const isFirst = known.judgement?.outcome === undefined;
    if (added.outcome === undefined || isFirst) {
      const record = this.#shell.machine.runs.get(run);
      await history.judge(record === undefined ? await this.#stored(run) : { record, ...known }, added);
    }
    const summary = await this.summary(run);
    if (added.outcome !== undefined && isFirst) this.#options.judged(summary);
    return summary;
  }

  async #bestSummary(run: string, wanted: Wanted = {}): Promise<JudgedSummary> {
    const record = this.#shell.machine.runs.get(run);
    if (record === undefined) return this.#stored(run);
    const gathered = await this.#gather(run, wanted).catch(async (error: unknown) => {
      // Fall back to the history: an agent can know a run of an earlier swarm without having any of its results.
      const stored = await this.#history?.readOf(record);
      if (!stored) throw error;
      return stored;
    });
    return (hasEnded(gathered.summary) ? this.#history?.settle(record, gathered) : undefined) ?? gathered;
  }

  /** Returns the headers and bodies of the examples in a run's summary. Throws RUN_UNKNOWN. */
  async exchanges(run: string): Promise<Exchanges> {
    const { exchanges } = await this.#bestSummary(run, { withExchanges: true });
    return (await import("./history/exchanges.ts")).readExchanges(exchanges);
  }

  /** Returns the plan of a run with its credentials masked. Throws RUN_UNKNOWN. */
  async plan(run: string): Promise<unknown> {
    const record = this.#shell.machine.runs.get(run);
    return record === undefined ? (await this.#stored(run)).plan : (await this.loadHistory()).planOf(record);
  }

  async storedStates(run: string): Promise<RunView["state"][]> {
    return (await this.loadHistory()).statesOf(run);
  }

  /** Returns the stored runs whose id is the name of their plan and a key, as it is for `agent --publish`. */
  async storedRunsOf(plan: string, idLength: number): Promise<StoredRun[]> {
    const history = await this.loadHistory();
    const views = (await history.list([], MAX_SEARCHED_RUNS)).filter(
      (one) => one.plan === plan && one.run.length === idLength,
    );
    return (await Promise.all(views.map(({ run }) => history.read(run)))).filter((run) => run !== null);
  }

  async #stored(run: string): Promise<StoredRun> {
    const stored = await this.#history?.read(run);
    if (!stored) throw this.unknownRun(run);
    return stored;
  }

  /** A solo agent loads the history only to list its runs, so that a plain run starts sooner. */
  loadHistory(): Promise<History> {
    return (this.#loadingHistory ??= import("./history/history.ts").then(async ({ History }) => {
      const { machine } = this.#shell;
      this.#history = new History({
        config: this.#options.history,
        self: this.#options.member,
        network: this.#options.network,
        log: this.#options.log,
        members: () => machine.memberShares().flatMap(({ member, state }) => (state === "alive" ? [member] : [])),
        record: (run) => machine.runs.get(run),
        gather: (run, wanted) => this.#gather(run, wanted),
      });
      await this.#history.start();
      return this.#history;
    }));
  }

  /** Asks the members for their results, without looking into the history. Throws RUN_UNKNOWN. */
  async gather(run: string, tablesAtSeconds?: number, seriesAfter?: string): Promise<Summary> {
    return (await this.#gather(run, { tablesAtSeconds, seriesAfter })).summary;
  }

  async #gather(run: string, { tablesAtSeconds, ...wanted }: Wanted = {}): Promise<Gathered> {
    const tables = tablesAtSeconds !== undefined && { tablesAtMs: 1000 * tablesAtSeconds };
    const reply = await this.#shell.request({ kind: "summarise", run, ...wanted, ...tables });
    if (reply.kind === "unknownRun") throw this.unknownRun(run);
    if (reply.kind !== "summary") throw unexpected(reply);
    const isLive = !hasEnded(reply.summary);
    if (reply.isFolded && !isLive) return this.#gather(run);
    const linked = withGrafanaLink(reply.summary, this.#shell.machine.runs.get(run)?.spec.grafana);
    const summary = reply.isFolded ? withoutTables(linked, tablesAtSeconds!) : linked;
    // Add `noQuorum` only while the run is live, because a final summary must be the same on every agent.
    const { exchanges } = reply;
    if (!isLive) return { summary: withOutcome(summary), exchanges };
    const noQuorum = !this.#shell.machine.hasQuorum() && ({ noQuorum: true } as const);
    return { summary: { ...summary, ...this.waitingOf(run), ...noQuorum }, exchanges };
  }

  /** Returns what keeps a run from starting: its turn in the queue, or the end of an upgrade. */
  waitingOf(run: string): Waiting {
    const { machine } = this.#shell;
    const record = machine.runs.get(run);
    return record === undefined ? {} : waitingOf(record, machine, this.#clock.nowMs());
  }

  /** Returns a run's plan document as published, or null if the run is unknown or remains only in the history. */
  documentOf(run: string): string | null {
    return this.#shell.machine.runs.get(run)?.spec.document ?? null;
  }

  /** Returns the runs that this agent knows, newest first. */
  runs(): RunView[] {
    const now = this.#clock.nowMs();
    const views = this.#shell.machine.runs.all().map((run): [RunView, number] => [
      {
        run: run.spec.id,
        plan: run.spec.plan.name,
        ...(run.spec.plan.label !== undefined && { label: run.spec.plan.label }),
        state: runStateAt(run, now),
        startsAt: timeText(run.control.startAtMs),
        factor: ofPublished(run.spec.plan, factorNow(run, now)),
        ...ownerOf(run.control),
        ...this.waitingOf(run.spec.id),
        ...leftOutOf(run, this.#shell.machine, now),
        ...targetOf(run.spec.plan.targets.map(maskUrl)),
        ...requestOfPlan(run.spec.plan),
        ...(this.#shell.machine.runsInOtherSwarm(run) && isActive(run, now) && { otherSwarm: true as const }),
      },
      run.spec.publishedAtMs,
    ]);
    return latestFirst(views);
  }

  records(): RunRecord[] {
    return this.#shell.machine.runs.all();
  }

  /** Returns the runs that are missing from `runs()`, because this agent cannot read their plans. */
  unreadableRuns(): UnreadableRun[] {
    return this.#shell.machine.unreadable.own(this.#clock.nowMs());
  }

  /** Like `runs()`, but asks the members, so that a run whose iterations or queries outlast its end is listed as running. */
  gatheredRuns(): Promise<RunView[]> {
    const checked = async (view: RunView): Promise<RunView> => {
      const record = this.#shell.machine.runs.get(view.run)!;
      const nowMs = this.#clock.nowMs();
      if (!hasEnded(view) || !(isDraining(record, nowMs) || mayAwaitQueries(record, nowMs))) return view;
      const gathered = this.gather(view.run, Infinity).catch(() => view);
      const { state } = await Promise.race([gathered, sleep(LIST_WAIT_MS, view, { ref: false })]);
      return state === "running" ? { ...view, state } : view;
    };
    return Promise.all(this.runs().map(checked));
  }

  /** Returns the result of `gatheredRuns()` with verdicts added, and runs from the history, up to `limit` in total. */
  async runsWithHistory(limit: number): Promise<RunView[]> {
    return (await this.loadHistory()).list(await this.gatheredRuns(), limit);
  }

  /** Throws RUN_UNKNOWN. */
  recordOf(run: string): RunRecord {
    const record = this.#shell.machine.runs.get(run);
    if (record === undefined) throw this.unknownRun(run);
    return record;
  }

  unknownRun(run: string): LoadswarmError {
    return unknownRun(
      run,
      this.runs().map((one) => one.run),
    );
  }
}
