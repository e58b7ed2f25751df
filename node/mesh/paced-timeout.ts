// Provides the timeout of a dial, which is longer while agents are short of CPU. A handshake that is given up would have
// to be paid for again.

import { SHORTAGE } from "../core/limits.ts";
import type { NetworkEvents } from "./network.ts";

/** The pace is read when the timeout is due, because the dials themselves may be what raises it. */
export function pacedTimeout(timeoutMs: number, swarm: Pick<NetworkEvents, "pace">): AbortSignal {
  const controller = new AbortController();
  let timeouts = 0;
  const timer = setInterval(() => {
    if (++timeouts < Math.min(swarm.pace?.() ?? 1, SHORTAGE.maxWaitFactor)) return;
    clearInterval(timer);
    controller.abort(new DOMException("the dial timed out", "TimeoutError"));
  }, timeoutMs).unref();
  return controller.signal;
}
