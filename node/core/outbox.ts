// Collects the effects of one event in order. It also holds the set of open links and the counts of discarded data.

import { nothingDropped } from "./dropped.ts";
import type { Reply, Effect, SwarmEvent } from "./events.ts";
import type { Frame } from "./frame.ts";
import type { MemberId } from "./records.ts";

/** The result of handling an input. "needsWork" also triggers a check of runs and results, which "routine" skips. */
export type Heard = "routine" | "needsWork";

const NOTHING = Object.freeze([]) as unknown as Effect[];

export class Outbox {
  readonly links = new Set<MemberId>();
  readonly dropped = nothingDropped();
  #effects: Effect[] = [];

  /** Returns and clears the effects collected since the last call. */
  take(): Effect[] {
    const effects = this.#effects;
    // Most frames cause no effects, so this case allocates no array.
    if (effects.length === 0) return NOTHING;
    this.#effects = [];
    return effects;
  }

  push(effect: Effect): void {
    this.#effects.push(effect);
  }

  /** Adds an effect that must complete before all other effects of this event. */
  pushFirst(effect: Effect): void {
    this.#effects.unshift(effect);
  }

  send(to: MemberId, frame: Frame): void {
    this.push({ kind: "send", to, frame });
  }

  /** Sends a frame to every linked peer except `except`, which is usually the source of the update. */
  spread(frame: Frame, except: MemberId | null): void {
    for (const peer of this.links) if (peer !== except) this.send(peer, frame);
  }

  reply(token: number, reply: Reply): void {
    this.push({ kind: "reply", token, reply });
  }

  emit(event: SwarmEvent): void {
    this.push({ kind: "emit", event });
  }
}
