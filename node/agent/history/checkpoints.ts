// Keeps a record of the runs that have not ended, in case all agents are ended before them.
//
// A run lives in the agents' memory, and is stored only at its end. If all agents go first, nothing would show that it was
// ever published. So keepers also write each waiting or active run to a folder of its own, as it would have to be reported
// if it ended now. Nobody is shown these checkpoints while the swarm knows the run. Once it does not, they join the history.

import { setTimeout as sleep } from "node:timers/promises";
import type { RunState } from "../../core/events.ts";
import type { RunRecord } from "../../core/records.ts";
import type { Summary } from "../../core/summary-type.ts";
import { withGrafanaLink } from "../../summary/grafana-link.ts";
import { withOutcome } from "../../summary/judging/judge.ts";
import { hasEnded } from "../../summary/state.ts";
import type { Store } from "./store.ts";
import type { Entry, Gathered } from "./stored-run.ts";

const CHECK_MS = 500;
/** A checkpoint is renewed after a tenth of the run's time so far, within these limits. A long run's summary is large. */
const MIN_PAUSE_MS = 5000;
const MAX_PAUSE_MS = 60_000;
/** An agent has found its swarm this long after its start. With less, it might report a run as lost that is going on. */
const REVIEW_MS = 10_000;

export interface CheckpointsOptions {
  readonly store: Store;
  readonly signal: AbortSignal;
  /** Returns whether this agent is one of those that store a run as soon as it has ended. */
  isFirstKeeper(): boolean;
  record(run: string): RunRecord | undefined;
  gather(run: string): Promise<Gathered>;
  bytesOf(record: RunRecord, gathered: Gathered): Buffer;
  isInSwarm(entry: Entry): boolean;
  /** Resolves to true if the history has the run, with at least these results. */
  isStored(entry: Entry): Promise<boolean>;
  /** Adds a run to the history, and resolves to true if it was written. */
  put(bytes: Buffer): Promise<boolean>;
  failed(error: unknown): void;
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  /** When each run that has not ended gets its next checkpoint. A waiting run gets one only when its state changes. */
  readonly #dueAtMs = new Map<string, number>();
  /** The review skips these runs, so that it does not ask the keepers about runs that they cannot have yet. */
  readonly #unfinished = new Set<string>();

  constructor(options: CheckpointsOptions) {
    this.#options = options;
  }

  /** A run that has ended stays due, because its last iterations may go on for long. */
  changed({ run, state }: { readonly run: string; readonly state: RunState }): void {
    if (hasEnded({ state })) this.#unfinished.delete(run);
    else {
      this.#unfinished.add(run);
      this.#dueAtMs.set(run, 0);
    }
  }

  async keepWriting(): Promise<never> {
    for (;;) {
      await sleep(CHECK_MS, null, { signal: this.#options.signal, ref: false });
      await this.#writeDue(performance.now()).catch(this.#options.failed);
    }
  }

  async keepReviewing(): Promise<never> {
    for (;;) {
      await sleep(REVIEW_MS, null, { signal: this.#options.signal, ref: false });
      await this.#review().catch(this.#options.failed);
    }
  }

  /** Brings the checkpoints up to date, because an agent that leaves cannot know whether any other will stay. */
  beforeLeaving(): Promise<void> {
    return this.#writeDue(performance.now() + MAX_PAUSE_MS).catch(this.#options.failed);
  }

  async #writeDue(untilMs: number): Promise<void> {
    const { store, isFirstKeeper, record, gather, bytesOf } = this.#options;
    for (const run of this.#dueAtMs.keys()) if (record(run) === undefined) this.#dueAtMs.delete(run);
    const due = [...this.#dueAtMs].filter(([, atMs]) => atMs <= untilMs);
    if (due.length === 0 || !isFirstKeeper()) return;
    for (const [run] of due) {
      // A change of state during the query makes the run due again.
      this.#dueAtMs.set(run, performance.now() + MIN_PAUSE_MS);
      const [known, { summary, exchanges }] = [record(run), await gather(run)];
      if (known === undefined || hasEnded(summary)) {
        this.#dueAtMs.delete(run);
        continue;
      }
      if (this.#dueAtMs.get(run) !== 0) this.#dueAtMs.set(run, performance.now() + pauseMsAfter(summary));
      // The live link reaches until now, and this one must end with the run.
      const interrupted = withGrafanaLink(asInterrupted(summary), known.spec.grafana);
      await store.put(bytesOf(known, { summary: interrupted, exchanges }));
    }
  }

  /** Moves the checkpoints of lost runs to the history, and deletes those that the history has made needless. */
  async #review(): Promise<void> {
    const { store, isInSwarm, isStored, put } = this.#options;
    for (const entry of await store.entries()) {
      if (isInSwarm(entry) && this.#unfinished.has(entry.run)) continue;
      if (await isStored(entry)) await store.remove(entry);
      else if (!isInSwarm(entry)) {
        const bytes = await store.read(entry);
        if (bytes !== null && (await put(bytes))) await store.remove(entry);
      }
    }
  }
}

function pauseMsAfter({ state, durationSeconds }: Summary): number {
  return state === "scheduled" ? Infinity : Math.min(MAX_PAUSE_MS, Math.max(MIN_PAUSE_MS, 100 * durationSeconds));
}

/** Returns the summary that a waiting or active run would have if all agents were ended now. */
export function asInterrupted(live: Summary): Summary {
  const { phase: _phase, queued: _queued, awaitsUpgradeOf: _upgrade, endsWithinSeconds: _ends, ...rest } = live;
  const {
    members: _members,
    noQuorum: _quorum,
    current: _current,
    recent: _recent,
    seriesCursor: _cursor,
    ...kept
  } = rest;
  const startedAt = live.state === "running" ? live.startedAt : null;
  return withOutcome({
    ...kept,
    state: "aborted",
    abort: {
      cause: "lost",
      reason: `all agents were ended ${startedAt === null ? "while the run waited" : "during the run"}`,
    },
    verdict: live.verdict === "pass" ? "none" : live.verdict,
    startedAt,
    endedAt: startedAt && new Date(Date.parse(startedAt) + 1000 * live.durationSeconds).toISOString(),
  });
}
