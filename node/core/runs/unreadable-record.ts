// Provides pure functions on a run's list of the agents that cannot read its plan (control/unreadable-runs.ts).

import type { MemberId, RunControl } from "../records.ts";

/** A run lists at most this many agents, at up to 300 bytes each. Any further one keeps a share that it does not send. */
export const MAX_UNREADABLE = 256;
/** A listed reason is cut to this length, because every copy of the run's record has it. */
export const MAX_UNREADABLE_REASON_LENGTH = 200;

export function cannotRead({ unreadable }: Pick<RunControl, "unreadable">, id: MemberId): boolean {
  return unreadable?.some(({ member }) => member === id) ?? false;
}

/** Returns `control` with the union of both lists. */
export function withUnreadable(control: RunControl, a: RunControl, b: RunControl): RunControl {
  if ((a.unreadable ?? b.unreadable) === undefined) return control;
  const compare = (x: string, y: string): number => Number(x > y) - Number(x < y);
  const unreadable = [...(a.unreadable ?? []), ...(b.unreadable ?? [])]
    .sort((x, y) => compare(x.member, y.member) || compare(x.reason, y.reason))
    .filter(({ member }, i, all) => member !== all[i - 1]?.member);
  return { ...control, unreadable: unreadable.slice(0, MAX_UNREADABLE) };
}

/** Returns a string that is equal for lists of the same members. No digest covers it. */
export function unreadableText({ unreadable = [] }: RunControl): string {
  return unreadable.map(({ member }) => member).join();
}
