// Collects the acknowledgements ("receipts") of one change to a run, which say by when each member knew of the change.

import type { Receipt } from "../frame.ts";
import type { Decision, MemberId, RunId } from "../records.ts";
import { idOf } from "../runs/decision-record.ts";
import { fits, positionsOf } from "../view/bitset.ts";
import type { Chain } from "../view/chain.ts";
import type { AgreedView } from "../view/view.ts";

/** Times are rounded up to this step, so that most members share one receipt. Load may be skipped for up to one step longer. */
const STEP_MS = 250;

export class Receipts {
  readonly knownByMs = new Map<MemberId, number>();
  readonly #head: Pick<Receipt, "run" | "decision">;
  readonly #fromMs: number;

  constructor(run: RunId, decision: Decision) {
    this.#head = { run, decision: idOf(decision) };
    this.#fromMs = Math.floor(decision.fromMs);
  }

  /** Merges a receipt. Returns true if it had any new information. */
  take({ view: number, members, byMs }: Receipt, chain: Chain, nowMs: number): boolean {
    const view = chain.at(number);
    if (view === undefined || !fits(members, view.size)) return false;
    const atMs = byMs || this.#fromMs + STEP_MS * Math.ceil((nowMs - this.#fromMs) / STEP_MS);
    const news = view.idsOf(members).filter((id) => atMs < (this.knownByMs.get(id) ?? Number.POSITIVE_INFINITY));
    for (const id of news) this.knownByMs.set(id, atMs);
    return news.length > 0;
  }

  /** Returns all known receipts. A leaving member still sends load, so it is listed under its last view as a member. */
  all(self: MemberId, chain: Chain): Receipt[] {
    const known = new Map([[self, 0], ...this.knownByMs]);
    return [...Map.groupBy(known.keys(), (id) => chain.newestWith(id))].flatMap(([view, all]) =>
      view === undefined
        ? []
        : [...Map.groupBy(all, (id) => known.get(id)!)].map(([byMs, ids]) => ({
            ...this.#head,
            view: view.number,
            members: setOf(ids, view),
            byMs,
          })),
    );
  }

  hasQuorum(self: MemberId, view: AgreedView): boolean {
    return view.isQuorum(view.setWhere((id) => id === self || this.knownByMs.has(id)));
  }
}

function setOf(ids: readonly MemberId[], view: AgreedView): Receipt["members"] {
  const positions = ids.map((id) => view.positionOf(id));
  return positionsOf(positions, view.size);
}
