// Compares the views of all agents, to see whether they agree on the members and to detect forks (different views with
// the same lineage and number).

import { hash32 } from "../../node/core/view/rings.ts";
import type { Agent } from "../agent/agent.ts";
import { type AdoptedView, viewOf } from "../agent/inspect.ts";
import type { World } from "../world/world.ts";

/** Polling the views at this interval is enough, because a view lasts at least half a second. */
export const VIEW_POLL_MS = 100;

export interface Fork {
  readonly atMs: number;
  readonly lineage: string;
  readonly number: number;
  readonly agents: readonly [string, string];
}

interface SeenView {
  readonly view: AdoptedView;
  readonly membersHash: number;
}

export class ViewWatch {
  readonly #world: World;
  /** The last view seen at each agent, by agent index. It is cached so that only changed views are hashed. */
  readonly #seen: (SeenView | undefined)[] = [];
  /** For each lineage and view number, the hash of the members and the first agent seen with that view. */
  readonly #known = new Map<string, { readonly hash: number; readonly agent: string }>();
  readonly forks: Fork[] = [];
  /** The times at which agreement was lost or regained, in milliseconds since the simulation began. */
  readonly transitions: { readonly atMs: number; readonly agreed: boolean; readonly text: string }[] = [];
  #agreed = false;
  /**
   * True if all agents also have the same view number, which means that any change of weights has reached all of them.
   */
  #haveSameNumber = false;

  constructor(world: World) {
    this.#world = world;
  }

  get agreed(): boolean {
    return this.#agreed;
  }

  poll(): void {
    const running = this.#world.running().filter((agent) => !agent.isStalled);
    for (const agent of running) this.#pollAgent(agent);
    const first = running[0] === undefined ? undefined : this.#seen[running[0].index];
    const agreed = first !== undefined && this.#allSee(running, first) && isAllOf(this.#world.running(), first.view);
    this.#haveSameNumber =
      agreed && running.every((agent) => this.#seen[agent.index]!.view.number === first.view.number);
    if (agreed === this.#agreed && this.transitions.length > 0) return;
    this.#agreed = agreed;
    const text = first === undefined ? "" : `${first.view.members.length} members${numbered(first.view)}`;
    this.transitions.push({ atMs: this.#world.elapsedMs, agreed, text });
  }

  /**
   * Returns the time from `fromMs` until all agents agreed on the members for good, or Infinity if they disagree now.
   */
  settledAfterMs(fromMs: number): number {
    if (!this.#agreed || !this.#haveSameNumber) return Number.POSITIVE_INFINITY;
    const last = this.transitions.at(-1);
    return last === undefined ? Number.POSITIVE_INFINITY : Math.max(0, last.atMs - fromMs);
  }

  #allSee(running: readonly Agent[], first: SeenView): boolean {
    return running.every((agent) => {
      const seen = this.#seen[agent.index];
      return seen !== undefined && seen.membersHash === first.membersHash && seen.view.lineage === first.view.lineage;
    });
  }

  #pollAgent(agent: Agent): void {
    const localMs = agent.clock.at(this.#world.elapsedMs);
    const view = viewOf(agent.machine, localMs + agent.engine.offsetMs);
    if (view === null) return;
    const before = this.#seen[agent.index];
    if (
      before?.view.members === view.members &&
      before.view.number === view.number &&
      before.view.lineage === view.lineage
    )
      return;
    const membersHash = before?.view.members === view.members ? before.membersHash : hash32(view.members.join(" "), 0);
    this.#seen[agent.index] = { view, membersHash };
    if (view.number >= 0) this.#compare(agent, view, membersHash);
  }

  #compare(agent: Agent, { lineage, number }: AdoptedView, hash: number): void {
    const key = `${lineage}#${number}`;
    const known = this.#known.get(key);
    if (known === undefined) this.#known.set(key, { hash, agent: agent.id });
    else if (known.hash !== hash) {
      this.forks.push({ atMs: this.#world.elapsedMs, lineage, number, agents: [known.agent, agent.id] });
    }
  }
}

function numbered(view: AdoptedView): string {
  return view.number < 0 ? "" : `, view ${view.number}`;
}

function isAllOf(running: readonly Agent[], view: AdoptedView): boolean {
  if (view.members.length !== running.length) return false;
  const members = new Set(view.members);
  return running.every((agent) => members.has(agent.id));
}
