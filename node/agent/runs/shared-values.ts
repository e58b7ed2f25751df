// Keeps the values that the child processes of a run share across the swarm, such as a login token.
//
// Each agent has a copy of the values, which it synchronises with the hub: the first member that can run the plan. The
// latest write to a key wins on every agent, so a new hub recovers simply by receiving every agent's copy.

import { randomUUID } from "node:crypto";
import * as v from "valibot";
import type { MemberRecord } from "../../core/records.ts";
import { canRead } from "../../core/view/levels.ts";
import type { SharedValue, ValuesRequest, ValuesResponse } from "../../engine/threads/process-engine.ts";
import type { CallNetwork } from "../../mesh/network.ts";
import type { KnownSwarm } from "../known-swarm.ts";

/**
 * The pause between syncs is at least `MIN_PAUSE_MS`. It grows with the size of the swarm, so that the agent with the
 * central copy serves at most 100 syncs per second.
 */
const MIN_PAUSE_MS = 100;
const PAUSE_MS_PER_MEMBER = 10;
/** This agent's copy of a run's shared values is freed after being unused for this long. */
const UNUSED_MS = 600_000;

const VALUES = v.array(v.strictTuple([v.string(), v.string(), v.number(), v.string()]));
/**
 * `hub` is the id of the central copy that the sender last synced with. `after` is the last version that the sender got
 * from that copy.
 */
const REQUEST = v.object({ run: v.string(), hub: v.string(), after: v.number(), values: VALUES });
const RESPONSE = v.object({ hub: v.string(), version: v.number(), values: VALUES });

class Copy {
  readonly id = randomUUID();
  /** Incremented on every change. */
  version = 0;
  /** The state of the sync with the central copy, which has our changes up to `sent`. We have its changes up to `after`. */
  hub = { id: "", sent: 0, after: 0 };
  readonly expiry: NodeJS.Timeout;
  readonly #values = new Map<string, { readonly value: SharedValue; readonly version: number }>();

  constructor(free: () => void) {
    this.expiry = setTimeout(free, UNUSED_MS).unref();
  }

  merge(values: readonly SharedValue[]): void {
    for (const value of values) {
      const [key, , atMs, author] = value;
      const [, , knownMs = Number.NEGATIVE_INFINITY, knownAuthor = ""] = this.#values.get(key)?.value ?? [];
      if (atMs > knownMs || (atMs === knownMs && author > knownAuthor))
        this.#values.set(key, { value, version: ++this.version });
    }
  }

  since(after: number): SharedValue[] {
    return [...this.#values.values()].flatMap(({ value, version }) => (version > after ? [value] : []));
  }
}

export class SharedValues {
  readonly #network: CallNetwork;
  readonly #swarm: KnownSwarm;
  readonly #copies = new Map<string, Copy>();

  constructor(network: CallNetwork, swarm: KnownSwarm) {
    this.#network = network;
    this.#swarm = swarm;
  }

  /** Starts serving the synchronisation requests of other agents. */
  serve(): Promise<void> {
    return this.#network.serve(async (bytes) => {
      const { run, hub, after, values } = v.parse(REQUEST, JSON.parse(bytes.toString()));
      if (this.#swarm.runs.get(run) === undefined) throw new Error("the run is unknown");
      const copy = this.#copyOf(run);
      const news = copy.since(hub === copy.id ? after : 0);
      copy.merge(values);
      return Buffer.from(JSON.stringify({ hub: copy.id, version: copy.version, values: news }));
    });
  }

  async share(run: string, { after, values }: ValuesRequest): Promise<ValuesResponse> {
    const copy = this.#copyOf(run);
    copy.merge(values);
    const isCurrent = await this.#exchange(run, copy).catch(() => false);
    const stopReason = this.#swarm.runs.get(run)?.control.stopReason;
    const isStopped = stopReason === "stopped" || stopReason === "aborted";
    const pauseMs = Math.max(MIN_PAUSE_MS, PAUSE_MS_PER_MEMBER * this.#swarm.view().members.length);
    return { version: copy.version, values: copy.since(after), isCurrent, isStopped, pauseMs };
  }

  /** Syncs `copy` with the central copy. Resolves to false if the central copy is new and still lacks some of our values. */
  async #exchange(run: string, copy: Copy): Promise<boolean> {
    const { self, runs, members } = this.#swarm;
    const ids = this.#swarm.view().members;
    const isAble = (one?: MemberRecord): boolean => one?.state === "alive" && canRead(one, runs.get(run)!);
    const to = ids.find((id) => isAble(members.get(id))) ?? self;
    if (to === self) return true;
    const { id, sent, after } = copy.hub;
    const before = copy.version;
    const request = JSON.stringify({ run, hub: id, after, values: copy.since(sent) });
    const bytes = await this.#network.call(members.get(to)!, Buffer.from(request));
    const { hub, version, values } = v.parse(RESPONSE, JSON.parse(bytes.toString()));
    const isComplete = hub === id || sent === 0;
    const isUnchanged = copy.version === before;
    copy.merge(values);
    copy.hub = { id: hub, sent: !isComplete ? 0 : isUnchanged ? copy.version : before, after: version };
    return isComplete;
  }

  #copyOf(run: string): Copy {
    const copy = this.#copies.getOrInsertComputed(run, () => new Copy(() => this.#copies.delete(run)));
    copy.expiry.refresh();
    return copy;
  }
}
