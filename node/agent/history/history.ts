// Decides when an agent stores an ended run and copies it to other agents, and lists stored runs with those in memory.

import { setTimeout as sleep } from "node:timers/promises";
import { within } from "../../common/within.ts";
import type { SwarmEvent } from "../../core/events.ts";
import type { RunRecord } from "../../core/records.ts";
import { awaitsTurn } from "../../core/runs/queue-record.ts";
import type { CallNetwork, Reachable } from "../../mesh/network.ts";
import { maskedDocument } from "../../plan/credentials/document.ts";
import { hasEnded } from "../../summary/state.ts";
import type { HistoryConfig } from "../config/config.ts";
import type { Logger } from "../log.ts";
import { latestFirst, type RunView } from "../run-view.ts";
import { Checkpoints } from "./checkpoints.ts";
import { COPIES, Keepers } from "./keepers.ts";
import { Store } from "./store.ts";
import {
  bestOf,
  type Entry,
  entryOf,
  exactIdOf,
  type Gathered,
  type Judgement,
  revisionOf,
  SCHEMA,
  type StoredRun,
} from "./stored-run.ts";

/** How often the agent checks for new runs to copy, and for changes among the keepers (members that store history). */
const CHECK_MS = 500;
/** An agent that is not chosen to store history offers its runs after a random delay of up to this long per member. */
const STAGGER_PER_MEMBER_MS = 10;
/** Runs are copied to peers again after this long, to replace lost files. It also caps the pause after a failed copy. */
const MAX_PAUSE_MS = 600_000;
/** Only `COPIES` members store a run at once. Each further member waits this much longer, in case the others fail. */
const STANDBY_MS = 3000;
/** An open web console lists the runs every few seconds, so a listing fetched from peers is reused for this long. */
const LISTING_KEPT_MS = 2000;
/** A request waits at most this long for a final summary to be written to disk, or for the verdicts of listed runs. */
const MAX_WAIT_MS = 500;
/** The time that a leaving agent gets to store the runs that have just ended and to copy its stored runs to others. */
const HANDOVER_MS = 3000;
/** A judgement waits this long for its copies on disks. After that they are made in the background. */
const JUDGEMENT_MS = 2000;

export interface HistoryOptions {
  readonly config: HistoryConfig | null;
  readonly self: string;
  readonly network: CallNetwork;
  readonly log: Logger;
  /** Returns the live members that support the run history. */
  members(): readonly Reachable[];
  record(run: string): RunRecord | undefined;
  /** Gathers the summary of a run from the agents' memory. */
  gather(run: string, wanted: Wanted): Promise<Gathered>;
}

/** With `tablesAtSeconds`, an active run's tables may be left out. A run that has ended always has its exchanges. */
export interface Wanted {
  readonly tablesAtSeconds?: number | undefined;
  readonly seriesAfter?: string | undefined;
  readonly withExchanges?: true;
}

const ONLY_IF_ENDED: Wanted = { tablesAtSeconds: Infinity };

/** The agents' own summary of a run, and what commands have added to it. */
export interface JudgedSummary extends Gathered {
  readonly judgement?: Judgement | undefined;
}

export class History {
  readonly #options: HistoryOptions;
  readonly #store: Store | null;
  readonly #keepers: Keepers;
  readonly #checkpoints: Checkpoints | null;
  readonly #closed = new AbortController();
  /** The most complete final summary that this agent has gathered, for each run that the swarm still has in memory. */
  readonly #seen = new Map<string, { readonly entry: Entry; readonly saved: Promise<unknown> }>();
  readonly #archiving = new Map<string, Promise<void>>();
  #listing: { readonly atMs: number; readonly limit: number; readonly entries: Promise<Entry[]> } | null = null;
  /** Resolves when the runs that have left the queue without their turn are stored. */
  #withdrawing: Promise<void> = Promise.resolve();
  #filling: Promise<unknown> | null = null;
  #hasNewRuns = false;
  #haveMembersChanged = true;

  constructor(options: HistoryOptions) {
    const { config, self, network, log, members } = options;
    this.#options = options;
    this.#store = config && new Store(config, log);
    this.#keepers = new Keepers({ self, store: this.#store, network, members, stored: () => this.#stored() });
    this.#checkpoints = config && this.#createCheckpoints(config);
  }

  #createCheckpoints(config: HistoryConfig): Checkpoints {
    const { record, gather } = this.#options;
    return new Checkpoints({
      // The store of the runs has the same disk, and reports its faults.
      store: new Store(config, { warn() {} }, "checkpoints"),
      signal: this.#closed.signal,
      isFirstKeeper: () => {
        const place = this.#place();
        return place >= 0 && place < COPIES;
      },
      record,
      gather: (run) => gather(run, { withExchanges: true }),
      bytesOf: (known, last) => bytesOf(storedRunOf(known, last, undefined)),
      isInSwarm: (entry) => {
        const known = record(entry.run);
        return known !== undefined && idOf(known) === exactIdOf(entry);
      },
      isStored: async (entry) => ((await this.#keepers.find(exactIdOf(entry)))?.entry.revision ?? -1) >= entry.revision,
      put: (bytes) => this.#put(bytes),
      failed: (error) => this.#failed(error),
    });
  }

  async start(): Promise<void> {
    await this.#keepers.serve();
    // A directory that cannot be written is reported now, and not only when the first run has ended.
    void this.#store?.disk();
    if (this.#checkpoints === null) return;
    for (const work of [this.#keepSpreading(), this.#checkpoints.keepWriting(), this.#checkpoints.keepReviewing()])
      void this.#inBackground(work);
  }

  event(event: SwarmEvent): void {
    this.#listing = null;
    if (event.type !== "run") {
      this.#haveMembersChanged = true;
      return;
    }
    const record = this.#options.record(event.run);
    if (record === undefined) return;
    this.#checkpoints?.changed(event);
    if (!hasEnded(event)) {
      if (this.#store !== null) this.#inBackground(this.#store.supersede(event.run, publishedAtOf(record)));
    } else if (this.#store !== null && !this.#archiving.has(event.run)) {
      const done = this.#inBackground(this.#archive(record)).finally(() => this.#archiving.delete(event.run));
      this.#archiving.set(event.run, done);
    }
  }

  /**
   * Stores a final summary that this agent has gathered, and returns the most complete summary known, with its judgement.
   * An earlier stored summary is more complete if agents that held results have left since.
   */
  async settle(record: RunRecord, gathered: Gathered): Promise<JudgedSummary> {
    const { summary } = gathered;
    const { coverage, reported } = summary.agents;
    const isWhole = coverage === 1 && reported > 0;
    const hasShrunk = revisionOf(summary) < (this.#seen.get(summary.run)?.entry.revision ?? 0);
    const [stored] = await Promise.all([
      isWhole && !hasShrunk ? null : this.readOf(record),
      this.#keepers.exchange([idOf(record)]),
    ]);
    const best = stored !== null && revisionOf(stored.summary) > revisionOf(summary) ? stored : gathered;
    // Wait for the write, because a client may shut down every agent as soon as it has the final summary.
    await within(MAX_WAIT_MS, this.#save(record, best));
    return {
      summary: best.summary,
      exchanges: best.exchanges,
      judgement: this.#keepers.judgements.get(idOf(record))?.judgement,
    };
  }

  /**
   * Adds to the judgement of an ended run, and resolves when the keepers have it. `run` is a stored run, or the record
   * and the settled summary of a run in memory.
   */
  async judge(run: StoredRun | (JudgedSummary & { readonly record: RunRecord }), added: Judgement): Promise<void> {
    const judgement = { ...run.judgement, ...added };
    const stored = "record" in run ? storedRunOf(run.record, run, judgement) : { ...run, judgement };
    const bytes = bytesOf(stored);
    const entry = entryOf(stored, bytes.length);
    const write = async (): Promise<unknown> => {
      await this.#put(bytes);
      return this.#keepers.spread([entry], async () => bytes);
    };
    await Promise.all([this.#keepers.exchange([], [{ entry, judgement }]), within(JUDGEMENT_MS, write())]);
    this.#listing = null;
  }

  read(id: string): Promise<StoredRun | null> {
    return this.#keepers.read(id);
  }

  /** Returns how the stored runs with this id ended. This agent's own disk is awaited however slow it is. */
  async statesOf(run: string): Promise<RunView["state"][]> {
    const own = (await this.#store?.entries()) ?? [];
    const kept = await this.#keepers.find(run);
    return [...own, ...(kept === null ? [] : [kept.entry])]
      .filter((each) => each.run === run)
      .map(({ view }) => view.state);
  }

  readOf(record: RunRecord): Promise<StoredRun | null> {
    return this.read(idOf(record));
  }

  /** Returns the plan of a run that is still in memory, with its credentials masked. */
  planOf(record: RunRecord): unknown {
    return maskedDocument(record.spec.document);
  }

  /** Adds verdicts to the runs that the swarm remembers, and adds stored runs until there are `limit` in all. */
  async list(known: readonly RunView[], limit: number): Promise<RunView[]> {
    const ended = known.filter(hasEnded).map(({ run }) => run);
    const keyOf = (run: string): string => {
      const record = this.#options.record(run);
      return record === undefined ? run : idOf(record);
    };
    const [entries] = await Promise.all([this.#entries(limit), this.#keepers.exchange(ended.map(keyOf))]);
    const stored = new Map(entries.map((entry) => [exactIdOf(entry), entry]));
    await this.#fill(ended.filter((run) => !stored.has(keyOf(run)) && !this.#seen.has(run)));
    const views = known.map((view): [RunView, number] => {
      const [kept, seen] = [stored.get(keyOf(view.run)), this.#seen.get(view.run)?.entry];
      stored.delete(keyOf(view.run));
      const judged = this.#keepers.judgements.get(keyOf(view.run))?.entry;
      const [best] = bestOf([kept, seen, judged].filter((entry) => entry !== undefined));
      const publishedAtMs = this.#options.record(view.run)?.spec.publishedAtMs ?? 0;
      // An agent that restarted while it was cut off may have stored a run as lost that is going on.
      if (!hasEnded(view)) return [view, publishedAtMs];
      return [{ ...view, ...best?.view, ...(kept !== undefined && { stored: true }) }, publishedAtMs];
    });
    const taken = new Set(known.map(({ run }) => run));
    const past = [...stored.values()].map((entry): [RunView, number] => {
      const run = entry.isSuperseded || taken.has(entry.run) ? exactIdOf(entry) : entry.run;
      return [{ run, ...entry.view, stored: true, archived: true }, entry.publishedAtMs];
    });
    return latestFirst([...views, ...past.slice(0, Math.max(0, limit - views.length))]);
  }

  /** Copies this agent's stored runs to other agents before it leaves, because its disk may be deleted afterwards. */
  async handOver(): Promise<void> {
    if (this.#store === null) return;
    const finished = within(
      HANDOVER_MS / 2,
      Promise.all([...this.#archiving.values(), this.#checkpoints?.beforeLeaving()]),
    );
    await within(
      HANDOVER_MS,
      finished.then(() => this.#spread(true)),
    );
  }

  close(): void {
    this.#closed.abort();
  }

  /** Gathers and stores a run's final summary if this agent is one of `#keepers`, even if no client asks for it. */
  async #archive(record: RunRecord): Promise<void> {
    const { signal } = this.#closed;
    const place = this.#place();
    if (place < 0) return;
    if (place >= COPIES) {
      await sleep((place - COPIES + 1) * STANDBY_MS, null, { signal, ref: false });
      if ((await this.#keepers.find(idOf(record))) !== null) return;
    }
    if (!awaitsTurn(record)) return this.#storeWhenEnded(record);
    // A stop can end a whole queue. If all its runs were gathered at once, the members would confirm the stop too late.
    await (this.#withdrawing = this.#withdrawing.then(() => this.#inBackground(this.#storeWhenEnded(record))));
  }

  async #storeWhenEnded(record: RunRecord): Promise<void> {
    const [run, { signal }] = [record.spec.id, this.#closed];
    for (let pauseMs = CHECK_MS / 2; ; pauseMs = Math.min(1.5 * pauseMs, STANDBY_MS)) {
      const gathered = await this.#options.gather(run, ONLY_IF_ENDED);
      if (hasEnded(gathered.summary)) return void (await this.#save(this.#options.record(run) ?? record, gathered));
      await sleep(pauseMs, null, { signal, ref: false });
    }
  }

  #save(record: RunRecord, gathered: Gathered): Promise<unknown> {
    const { summary } = gathered;
    const publishedAtMs = publishedAtOf(record);
    const seen = this.#seen.get(summary.run);
    if (seen?.entry.publishedAtMs === publishedAtMs && seen.entry.revision >= revisionOf(summary)) return seen.saved;
    for (const run of this.#seen.keys()) if (this.#options.record(run) === undefined) this.#seen.delete(run);
    const saved = this.#inBackground(this.#write(record, gathered));
    this.#seen.set(summary.run, { entry: entryOf({ publishedAtMs, summary }, 0), saved });
    return saved;
  }

  async #write(record: RunRecord, gathered: Gathered): Promise<void> {
    const { summary } = gathered;
    // Do not store an empty summary. An agent gets one if it joined after the run and can reach no participant.
    if (this.#store === null || (summary.agents.reported === 0 && !this.#archiving.has(summary.run))) return;
    const run = storedRunOf(record, gathered, this.#keepers.judgements.get(idOf(record))?.judgement);
    const bytes = bytesOf(run);
    if (!(await this.#put(bytes))) await this.#keepers.spread([entryOf(run, bytes.length)], async () => bytes);
  }

  async #put(bytes: Buffer): Promise<boolean> {
    const isWritten = (await this.#store?.put(bytes)) ?? false;
    if (isWritten) this.#stored();
    return isWritten;
  }

  /** Returns this agent's place among the keepers, or -1. There are none while a lone agent is joining, so it is the first. */
  #place(): number {
    const keepers = this.#keepers.all();
    return keepers.length === 0 ? 0 : keepers.findIndex(({ id }) => id === this.#options.self);
  }

  #stored(): void {
    this.#hasNewRuns = true;
    this.#listing = null;
  }

  #entries(limit: number): Promise<Entry[]> {
    const atMs = performance.now();
    if (this.#listing === null || this.#listing.limit < limit || atMs > this.#listing.atMs + LISTING_KEPT_MS)
      this.#listing = { atMs, limit, entries: this.#keepers.list(limit) };
    return this.#listing.entries;
  }

  /** Gathers the verdicts of runs that are not stored, one run at a time. Slow results appear in a later listing. */
  async #fill(runs: readonly string[]): Promise<void> {
    if (runs.length === 0) return;
    const gatherAll = async (): Promise<void> => {
      for (const run of runs) {
        const [record, gathered] = [
          this.#options.record(run),
          await this.#options.gather(run, ONLY_IF_ENDED).catch(() => null),
        ];
        if (record !== undefined && gathered !== null && hasEnded(gathered.summary)) void this.#save(record, gathered);
      }
    };
    await within(MAX_WAIT_MS, (this.#filling ??= gatherAll().finally(() => (this.#filling = null))));
  }

  async #keepSpreading(): Promise<void> {
    const { self, members } = this.#options;
    const { signal } = this.#closed;
    let [offeredTo, pauseMs, dueAtMs] = ["", CHECK_MS, 0];
    for (;;) {
      await sleep(CHECK_MS, null, { signal, ref: false });
      if (await this.#store!.writeAgain()) this.#stored();
      const isDue = this.#hasNewRuns || performance.now() >= dueAtMs;
      if (!isDue && !this.#haveMembersChanged) continue;
      this.#haveMembersChanged = false;
      const keepers = this.#keepers.all().map(({ id }) => id);
      if (!isDue && keepers.join() === offeredTo) continue;
      if (keepers.join() !== offeredTo) pauseMs = CHECK_MS;
      if (!this.#hasNewRuns && !keepers.includes(self))
        await sleep(Math.random() * STAGGER_PER_MEMBER_MS * members().length, null, { signal, ref: false });
      offeredTo = keepers.join();
      this.#hasNewRuns = false;
      pauseMs = (await this.#spread(false)) ? MAX_PAUSE_MS : Math.min(2 * pauseMs, MAX_PAUSE_MS);
      dueAtMs = performance.now() + pauseMs;
      if (pauseMs === MAX_PAUSE_MS) pauseMs /= 2;
    }
  }

  async #spread(isLeaving: boolean): Promise<boolean> {
    const store = this.#store!;
    const entries = await store.entries();
    return entries.length === 0 || this.#keepers.spread(entries, (copy) => store.read(copy), isLeaving);
  }

  #inBackground(work: Promise<unknown>): Promise<void> {
    return work.then(
      () => {},
      (error: unknown) => this.#failed(error),
    );
  }

  #failed(err: unknown): void {
    if (!this.#closed.signal.aborted) this.#options.log.warn({ err }, "the history of runs was not updated");
  }
}

function storedRunOf(record: RunRecord, { summary, exchanges }: Gathered, judgement: Judgement | undefined): StoredRun {
  return {
    schema: SCHEMA,
    publishedAtMs: publishedAtOf(record),
    level: record.spec.level ?? 0,
    summary,
    ...(Object.keys(exchanges ?? {}).length > 0 && { exchanges }),
    plan: maskedDocument(record.spec.document),
    ...(judgement && { judgement }),
  };
}

function bytesOf(run: StoredRun): Buffer {
  return Buffer.from(`${JSON.stringify(run)}\n`);
}

function idOf(record: RunRecord): string {
  return exactIdOf({ run: record.spec.id, publishedAtMs: publishedAtOf(record) });
}

function publishedAtOf({ spec }: RunRecord): number {
  return Math.round(spec.publishedAtMs);
}
