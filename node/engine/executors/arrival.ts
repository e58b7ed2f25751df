// Decides what happens to an arrival, which is an iteration that a rate has scheduled.
//
// One k6 that is never paused has a simple rule: an arrival starts if a VU is free, and is dropped otherwise. A load
// thread cannot just follow that rule. Its timers are late, it is paused, its lease lapses, and it has only some of the
// VUs. Dropping whatever cannot start at once would make every pause cost load. Keeping it all would be worse: five VUs
// that send 5 of 25 arrivals a second would come out of a 2 s pause owing 50 iterations, of which k6 sends 10.
//
// So an arrival is kept only if that k6 would have started it, and is in one of these states:
//
//   due ──► waiting ──► late        Each of the three can end as started, passed on or dropped.
//    └───────────────────▲
//
//   - It is *waiting* while it is still on time, and a VU is busy only because of the generator. `decide` sees it again in
//     every turn.
//   - It is *late* once starting it would put too much into one second. It is then made up slowly (late-backlog.ts),
//     unless the VUs are too few for the rate: they would have no time for it, and k6 drops a pause's arrivals too.
//   - One that is *passed on* is due again in another thread (plan/schedule/vu-ownership.ts).

/** A VU is "delayed" if it began late, or if it has just moved here and may still be running elsewhere. */
export type VuState = "free" | "busy" | "delayed" | "none";

export interface Situation {
  readonly isOnTime: boolean;
  readonly isLeased: boolean;
  readonly vu: VuState;
  /** False if the thread's budget allows no further iteration. */
  readonly hasRoom: boolean;
  /** Who has passed the arrival here, if it is not this thread's own. */
  readonly from: "thread" | "agent" | null;
}

export type Decision = "start" | "wait" | "make up" | "pass on" | "no VU" | "no room";

export function decide({ isOnTime, isLeased, vu, hasRoom, from }: Situation): Decision {
  // A slow path between agents says nothing about this thread, and the arrival has found VUs busy at its time.
  if (from === "agent" && !isOnTime) return "no VU";
  if (from !== null && vu !== "free") return "pass on";
  if (!isOnTime || !isLeased || vu === "none") return "make up";
  if (vu === "delayed") return "wait";
  if (vu === "busy") return "pass on";
  return hasRoom ? "start" : "no room";
}
