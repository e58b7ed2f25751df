// Times out dials. The timeout is longer while agents are short of CPU, because redoing a handshake costs more CPU.

import type { NetworkEvents } from "./network.ts";

/** The timeout factor is read only when the timeout expires, because the dials themselves may cause the CPU shortage. */
export function dialTimeout(timeoutMs: number, swarm: Pick<NetworkEvents, "slowdown">): AbortSignal {
  const controller = new AbortController();
  let timeouts = 0;
  const timer = setInterval(() => {
    if (++timeouts < swarm.slowdown().scale(1, "capped")) return;
    clearInterval(timer);
    controller.abort(new DOMException("the dial timed out", "TimeoutError"));
  }, timeoutMs).unref();
  return controller.signal;
}
