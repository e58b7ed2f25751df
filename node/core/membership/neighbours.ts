// Chooses the members that this agent keeps links to: its ring neighbours in the newest view, and substitutes for the
// unreachable ones.

import { MIN_CONTACTS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { firstInHashOrder, neighbours } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";
import type { Members } from "./members.ts";

export class Neighbours {
  readonly #self: MemberId;
  readonly #members: Members;
  readonly #out: Outbox;
  #ids: readonly MemberId[] = [];
  /** These members of the view have been unreachable since they were last heard. */
  readonly #unreachable = new Set<MemberId>();
  #isStale = false;

  constructor(self: MemberId, members: Members, out: Outbox) {
    this.#self = self;
    this.#members = members;
    this.#out = out;
  }

  get ids(): readonly MemberId[] {
    return this.#ids;
  }

  /** Notes that a member's record has changed. If it is a neighbour, the shell may need its new addresses. */
  recordChanged(id: MemberId): void {
    if (this.#ids.includes(id)) this.#isStale = true;
  }

  heard(id: MemberId): void {
    if (this.#unreachable.size > 0 && this.#unreachable.delete(id)) this.#isStale = true;
  }

  /**
   * Marks a member as unreachable because it is silent or refused a dial. Until a new view is agreed, this agent also
   * links to the next member in the ring. Otherwise an agent that lost all its neighbours at once could not vote, and a
   * bare majority needs every vote. That next member has lost the same neighbour, so both ends want the link.
   */
  markUnreachable(id: MemberId): void {
    if (this.#unreachable.has(id)) return;
    this.#unreachable.add(id);
    this.#isStale = true;
  }

  /** Chooses the neighbours again if anything relevant has changed. */
  turn(view: AgreedView): void {
    if (this.#isStale) this.choose(view);
  }

  choose(view: AgreedView): void {
    for (const id of this.#unreachable) if (!view.has(id)) this.#unreachable.delete(id);
    const wanted = this.#inRings(view);
    const isSame = wanted.length === this.#ids.length && wanted.every((id) => this.#ids.includes(id));
    if (isSame && !this.#isStale) return;
    this.#isStale = false;
    this.#ids = wanted;
    const records = wanted.flatMap((id) => this.#members.get(id) ?? []);
    this.#out.push({ kind: "neighbours", members: records });
  }

  /**
   * Returns the members that will be this agent's neighbours once it and all other waiting agents are admitted. Without
   * counting the other waiting agents, hundreds of newcomers would all link to the same few members.
   */
  #contacts(view: AgreedView): MemberId[] {
    const isMember = (id: MemberId): boolean => view.has(id);
    const waiting = this.#members.all().filter(({ id, state }) => state === "alive" && !isMember(id));
    const future = neighbours(this.#self, [...view.ids, ...waiting.map(({ id }) => id), this.#self]).filter(isMember);
    if (future.length >= MIN_CONTACTS) return future;
    // Prefer the newest links, because the oldest link of every newcomer leads to the same founder.
    const linked = [...this.#out.links].filter(isMember).reverse();
    const preferred = new Set([...future, ...linked, ...firstInHashOrder(this.#self, view.ids, MIN_CONTACTS)]);
    return [...preferred].slice(0, MIN_CONTACTS);
  }

  #inRings(view: AgreedView): MemberId[] {
    const among = (ids: readonly MemberId[]) =>
      neighbours(this.#self, [...ids.filter((id) => id !== this.#self), this.#self]);
    // Unreachable neighbours are still dialled, because a firewall may be blocking all of them.
    const agreed = view.has(this.#self) ? view.neighbourIdsOf(this.#self) : this.#contacts(view);
    const isUnreachable = (id: MemberId) => this.#unreachable.has(id);
    if (agreed.some(isUnreachable))
      return [...new Set([...agreed, ...among(view.ids.filter((id) => !isUnreachable(id)))])];
    // Unreachable non-neighbours are not dialled, so their recovery would go unnoticed. They are forgotten instead.
    this.#unreachable.clear();
    return agreed;
  }
}
