// Asks Windows for timers of 1 ms, as Go's runtime does. With the default of 15.6 ms, iterations would start in bursts,
// and a thread would take its late timers for pauses.

import { callSystem } from "../../common/system-call.mjs";

/** The request holds for this process until it ends. */
export function raiseTimerResolution(): void {
  callSystem("winmm.dll", "timeBeginPeriod", 1);
}
