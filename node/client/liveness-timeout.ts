// Timeouts for requests to agents. They exclude any time during which this process itself was stalled.

import { once } from "node:events";
import { connect } from "node:net";
import { type Endpoint, fetchFrom } from "./endpoint.ts";

/** The timer's interval. Keep it short, because a stall of this process still counts as up to two intervals. */
const TICK_MS = 100;
const PROBE_EVERY_MS = 1000;
/** The overall limit: twice the time needed to collect results from the whole swarm at the worst supported latency. */
const MAX_MS = 60_000;
/** This allows for one lost SYN, which the kernel repeats after a second. */
const CONNECT_TIMEOUT_MS = 2000;

export interface Timeout {
  readonly signal: AbortSignal;
  end(): void;
}

/** A timeout whose message says what was late. */
export class LateError extends Error {
  override readonly name = "TimeoutError";
}

/** Like `AbortSignal.timeout`, but time during which this process is suspended or starved of CPU does not count. */
export function whileAwake(timeoutMs: number): Timeout & { leftMs(): number } {
  const controller = new AbortController();
  let leftMs = timeoutMs;
  let lastMs = performance.now();
  const timer = setInterval(() => {
    const nowMs = performance.now();
    leftMs -= Math.min(nowMs - lastMs, 2 * TICK_MS);
    lastMs = nowMs;
    if (leftMs > 0) return;
    clearInterval(timer);
    controller.abort(new DOMException("The operation timed out", "TimeoutError"));
  }, TICK_MS).unref();
  return { signal: controller.signal, leftMs: () => leftMs, end: () => clearInterval(timer) };
}

/** Returns a signal that aborts after `maxMs`, or when the agent fails to respond to a liveness probe within `timeoutMs`. */
export function whileAlive(route: () => Promise<Endpoint>, timeoutMs: number, maxMs = MAX_MS): Timeout {
  const controller = new AbortController();
  const overall = whileAwake(maxMs);
  let isProbing = false;
  const probe = async (): Promise<void> => {
    if (overall.signal.aborted) {
      const seconds = Math.round(maxMs / 1000);
      return controller.abort(new LateError(`the agent is alive, but has not sent its response within ${seconds} s`));
    }
    // Send one probe at a time. Each extra probe would need a new connection, and slow down a busy agent further.
    if (isProbing) return;
    isProbing = true;
    let timeout: Timeout | undefined;
    try {
      const endpoint = await route();
      timeout = whileAwake(timeoutMs);
      const response = await fetchFrom(endpoint, "/livez", { signal: timeout.signal });
      await response.body?.cancel();
    } catch (error) {
      const isLate = error instanceof Error && error.name === "TimeoutError";
      controller.abort(isLate ? new LateError(`no response within ${Math.round(timeoutMs / 1000)} s`) : error);
    }
    timeout?.end();
    isProbing = false;
  };
  const timer = setInterval(probe, PROBE_EVERY_MS);
  const end = (): void => {
    clearInterval(timer);
    overall.end();
  };
  return { signal: controller.signal, end };
}

/** Returns true if a TCP connection to the origin opens, which the kernel does even for a process that is starved. */
export async function acceptsConnections(origin: string): Promise<boolean> {
  const { hostname, port, protocol } = new URL(origin);
  const socket = connect(Number(port || (protocol === "https:" ? 443 : 80)), hostname.replace(/^\[|\]$/g, ""));
  const { signal, end } = whileAwake(CONNECT_TIMEOUT_MS);
  const isOpen = await once(socket, "connect", { signal }).then(
    () => true,
    () => false,
  );
  end();
  socket.destroy();
  return isOpen;
}
