// Provides the timeout of a dial, which is longer while agents are short of CPU. A handshake that is given up would have
// to be paid for again.

import { NO_SLOWDOWN, type TimeoutScale } from "../core/agreement/failure-detector/slowdown.ts";
import type { NetworkEvents } from "./network.ts";

export function slowdownOf(swarm: Pick<NetworkEvents, "slowdown">): TimeoutScale {
  return swarm.slowdown?.() ?? NO_SLOWDOWN;
}

/** The slowdown is read when the timeout is due, because the dials themselves may be what raises it. */
export function dialTimeout(timeoutMs: number, swarm: Pick<NetworkEvents, "slowdown">): AbortSignal {
  const controller = new AbortController();
  let timeouts = 0;
  const timer = setInterval(() => {
    if (++timeouts < slowdownOf(swarm).scale(1, "capped")) return;
    clearInterval(timer);
    controller.abort(new DOMException("the dial timed out", "TimeoutError"));
  }, timeoutMs).unref();
  return controller.signal;
}
