// Copies stored runs to the keepers of the history, and finds them there.
//
// The keepers are the first members in an order that depends only on their ids, so every agent knows whom to ask, and a
// listing costs the same in a swarm of any size. Agents get new ids when they restart. Each agent therefore offers what
// its disk holds whenever the keepers change.

import { within } from "../../common/within.ts";
import { hash32 } from "../../core/view/rings.ts";
import type { CallNetwork, Reachable } from "../../mesh/network.ts";
import { MAX_HISTORY_RUNS } from "../config/config.ts";
import { type JudgedRun, Judgements } from "./judgements.ts";
import { encode, readResponse, type Request, respond, type Response } from "./requests.ts";
import type { Store } from "./store.ts";
import { bestOf, type Copy, type Entry, exactIdOf, readStoredRun, type StoredRun } from "./stored-run.ts";

/** Each run is kept in this many different directories. */
export const COPIES = 3;
/** How many members store the history. A higher value would tolerate more bad or shared disks, but slow listings. */
const MAX_KEEPERS = 8;
/** A listing skips any member that takes longer than this, because clients give up on an agent after a few seconds. */
const LIST_TIMEOUT_MS = 1000;
const READ_TIMEOUT_MS = 5000;
const ORDER_SEED = 0x68697374;

export interface KeepersOptions {
  readonly self: string;
  readonly store: Store | null;
  readonly network: CallNetwork;
  /** Returns the live members that support the run history, which may include this agent. */
  members(): readonly Reachable[];
  /** This is called when this agent has stored a copy from a peer. */
  stored(): void;
}

export class Keepers {
  readonly judgements: Judgements;
  readonly #options: KeepersOptions;

  constructor(options: KeepersOptions) {
    this.#options = options;
    this.judgements = new Judgements(options.store);
  }

  serve(): Promise<void> {
    return this.#options.network.serve((message) => this.#respond(message));
  }

  /** Returns the members that store the history, in order. If `without` is given, that member is treated as gone. */
  all(without: string | null = null): Reachable[] {
    return this.#options
      .members()
      .filter(({ id }) => id !== without)
      .map((member) => ({ member, rank: hash32(member.id, ORDER_SEED) }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, MAX_KEEPERS)
      .map(({ member }) => member);
  }

  /** Returns the newest runs that the keepers or this agent hold. */
  async list(limit: number): Promise<Entry[]> {
    const held = await this.#ask({ kind: "list", limit });
    return bestOf(held.map(({ entry }) => entry)).slice(0, limit);
  }

  /** Finds a stored run by `ID` or `ID~TIME`. Returns its entry and the agents that hold it, most complete copy first. */
  async find(id: string): Promise<{ entry: Entry; holders: Reachable[] } | null> {
    const held = await this.#ask({ kind: "list", limit: 1, run: id });
    const entry = bestOf(held.map((one) => one.entry)).find(
      (one) => exactIdOf(one) === id || (one.run === id && !one.isSuperseded),
    );
    if (entry === undefined) return null;
    const same = held.filter((one) => exactIdOf(one.entry) === exactIdOf(entry));
    return { entry, holders: same.sort((a, b) => b.entry.revision - a.entry.revision).map(({ holder }) => holder) };
  }

  /** Returns the first copy of a run that is intact. */
  async read(id: string): Promise<StoredRun | null> {
    const found = await this.find(id);
    if (found === null) return null;
    const { run, publishedAtMs } = found.entry;
    for (const holder of found.holders) {
      const response = await within(READ_TIMEOUT_MS, this.#call(holder, { kind: "read", run, publishedAtMs }));
      try {
        if (response !== null) return readStoredRun(response.file);
      } catch {
        // Try the next agent that has a copy. The agent that failed has already logged why it could not read its file.
      }
    }
    return null;
  }

  /** Tells the keepers of `judged`, and learns their judgements of the runs with these exact ids. */
  async exchange(ids: readonly string[], judged: JudgedRun[] = []): Promise<void> {
    if (ids.length + judged.length === 0) return;
    const known = ids.map((id): [string, number] => [id, this.judgements.revisionOf(id)]);
    for (const { response } of await this.#askAll({ kind: "judgements", judged, known }))
      this.judgements.take(response?.judged ?? []);
  }

  /**
   * Offers runs to the keepers (the members chosen to store history) until enough different directories hold the runs.
   * Resolves to false if there are too few copies because a keeper did not respond or had no room. The caller should
   * then try again.
   *
   * An agent that is not a keeper stops after one keeper, which passes the runs on. Otherwise thousands of agents that
   * share a directory would each connect to every keeper.
   */
  async spread(
    copies: readonly Copy[],
    read: (copy: Copy) => Promise<Uint8Array | null>,
    isLeaving = false,
  ): Promise<boolean> {
    const { self } = this.#options;
    const keepers = this.all(isLeaving ? self : null);
    const enough = this.all().some(({ id }) => id === self) ? COPIES : 1;
    const disks = new Set<string>();
    let hasFailed = false;
    for (const keeper of keepers) {
      const disk = await this.#offer(keeper, copies.slice(0, MAX_HISTORY_RUNS), read).catch(() => null);
      if (disk === null) hasFailed = true;
      else if (disks.add(disk).size >= enough) return true;
    }
    return !hasFailed;
  }

  /** Sends `keeper` the runs that it wants. Resolves to the id of its history directory, or null if it cannot store runs. */
  async #offer(
    keeper: Reachable,
    copies: readonly Copy[],
    read: (copy: Copy) => Promise<Uint8Array | null>,
  ): Promise<string | null> {
    const offered = copies.map(({ run, publishedAtMs, revision, sizeBytes, isSuperseded, baselineOf }) => {
      return { run, publishedAtMs, revision, sizeBytes, isSuperseded, ...(baselineOf !== undefined && { baselineOf }) };
    });
    const response = await this.#call(keeper, { kind: "offer", copies: offered });
    const wanted = new Set(response.wanted);
    for (const copy of copies) {
      const file = wanted.has(exactIdOf(copy)) ? await read(copy) : null;
      if (file === null) continue;
      const { disk } = await this.#call(keeper, { kind: "put", isSuperseded: copy.isSuperseded }, file);
      if (disk === null) return null;
    }
    return response.disk;
  }

  async #ask(request: Request): Promise<{ holder: Reachable; entry: Entry }[]> {
    const responses = await this.#askAll(request);
    return responses.flatMap(({ holder, response }) => (response?.entries ?? []).map((entry) => ({ holder, entry })));
  }

  /** Sends `request` to this agent and all keepers in parallel. This agent is listed first, so a local copy is preferred. */
  #askAll(request: Request): Promise<{ holder: Reachable; response: Response | null }[]> {
    const { self } = this.#options;
    const holders = [{ id: self, addresses: [] }, ...this.all().filter(({ id }) => id !== self)];
    return Promise.all(
      holders.map(async (holder) => ({ holder, response: await within(LIST_TIMEOUT_MS, this.#call(holder, request)) })),
    );
  }

  async #call(to: Reachable, request: Request, file: Uint8Array | null = null): Promise<Response> {
    const { self, network } = this.#options;
    const message = encode(request, file);
    if (to.id === self) return readResponse(await this.#respond(message));
    // Retry once: a connection to a non-neighbour is closed after a while, possibly in the middle of a call.
    return readResponse(await network.call(to, message).catch(() => network.call(to, message)));
  }

  #respond(message: Buffer): Promise<Buffer> {
    return respond(message, this.#options.store, this.judgements, this.#options.stored);
  }
}
