// Whom this agent holds links to: its neighbours in the rings of the newest view, and who will take the place of those gone.

import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { neighbours } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";
import type { Members } from "./members.ts";

export class Neighbours {
  readonly #self: MemberId;
  readonly #members: Members;
  readonly #out: Outbox;
  #ids: readonly MemberId[] = [];
  /** Members of the view that have been out of reach since they were last heard. */
  readonly #missed = new Set<MemberId>();
  #isStale = false;

  constructor(self: MemberId, members: Members, out: Outbox) {
    this.#self = self;
    this.#members = members;
    this.#out = out;
  }

  get ids(): readonly MemberId[] {
    return this.#ids;
  }

  /** A member has said something new of itself: where it listens, perhaps. */
  said(id: MemberId): void {
    if (this.#ids.includes(id)) this.#isStale = true;
  }

  heard(id: MemberId): void {
    if (this.#missed.size > 0 && this.#missed.delete(id)) this.#isStale = true;
  }

  /**
   * Dialling it was refused, or it is silent. Until a view is agreed that tells it, there are links to those
   * who will take its place: whoever has lost all its neighbours at once would not be heard in the vote on that view, which a bare
   * majority cannot do without. If it is gone they miss it too, from the other side, so that both ends want the link.
   */
  miss(id: MemberId): void {
    if (this.#missed.has(id)) return;
    this.#missed.add(id);
    this.#isStale = true;
  }

  /** Time passes. */
  turn(view: AgreedView): void {
    if (this.#isStale) this.choose(view);
  }

  /** After a new view, too; whoever is not in it takes the place it would have there. */
  choose(view: AgreedView): void {
    for (const id of this.#missed) if (view.positionOf(id) < 0) this.#missed.delete(id);
    const wanted = this.#inRings(view);
    const isSame = wanted.length === this.#ids.length && wanted.every((id) => this.#ids.includes(id));
    if (isSame && !this.#isStale) return;
    this.#isStale = false;
    this.#ids = wanted;
    const records = wanted.flatMap((id) => this.#members.get(id) ?? []);
    this.#out.push({ kind: "neighbours", members: records });
  }

  #inRings(view: AgreedView): MemberId[] {
    const position = view.positionOf(this.#self);
    const among = (ids: readonly MemberId[]) =>
      neighbours(this.#self, [...ids.filter((id) => id !== this.#self), this.#self]);
    // Those who are missed are dialled on: it may be a firewall that is in the way, of all of them.
    const agreed = position < 0 ? among(view.ids) : view.neighboursOf(position).map((one) => view.members[one]!.id);
    const isMissed = (id: MemberId) => this.#missed.has(id);
    if (agreed.some(isMissed)) return [...new Set([...agreed, ...among(view.ids.filter((id) => !isMissed(id)))])];
    // Others are not dialled: it would never be heard that they are back.
    this.#missed.clear();
    return agreed;
  }
}
