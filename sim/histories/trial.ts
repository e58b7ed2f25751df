// One history, played and judged.

import { drawHistory, type Kind } from "./history.ts";
import { type Finding, judge } from "./invariants.ts";
import { play, type Played } from "./run.ts";

/** Names a history: the same one gives the same findings. */
export interface Trial {
  readonly kind: Kind;
  readonly seed: number;
  /** Numbers of the deeds left out. */
  readonly without: readonly number[];
}

export interface Tried {
  readonly findings: readonly Finding[];
  /** null if the simulation broke off. */
  readonly played: Played | null;
}

export function tryHistory({ kind, seed, without }: Trial): Tried {
  try {
    const played = play(drawHistory(kind, seed, new Set(without)));
    return { findings: judge(played), played };
  } catch (cause) {
    return {
      findings: [{ promise: "no errors", detail: cause instanceof Error ? cause.message : String(cause) }],
      played: null,
    };
  }
}

/** The command that plays it again, and tells what happens in it. */
export function replay({ kind, seed, without }: Trial): string {
  const left = without.length === 0 ? "" : ` --without ${without.join(",")}`;
  return `npm run -s sim:histories -- --kind ${kind} --from ${seed} --seeds 1${left}`;
}
