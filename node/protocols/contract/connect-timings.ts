// Measures the phases of opening a connection: DNS lookup, TCP connect and TLS handshake.

import type { Socket } from "node:net";
import { monotonicMs } from "../../timing/clock.ts";
import { notedNowMs, stalledBetween } from "../../timing/stalls.ts";
import { beforeEventMs, beginOpening, endOpening } from "../../timing/turns.ts";
import type { Setup } from "./driver.ts";

export class ConnectTimings {
  /** See `Setup.busyMs`. */
  busyMs = 0;
  readonly #openedMs: number;
  readonly #isTls: boolean;
  #resolvedMs = 0;
  #connectedMs = 0;
  #securedMs = 0;
  #lastStepMs = 0;

  /** `onOpen` is called when the socket is connected and, with TLS, the handshake is complete. */
  constructor(socket: Socket, isTls: boolean, onOpen: () => void, openedMs = monotonicMs()) {
    this.#openedMs = openedMs;
    this.#isTls = isTls;
    const onStep = (): number => this.noteStep();
    beginOpening();
    socket.once("close", endOpening);
    // If a name has several addresses, the failed attempts count as connecting time.
    socket.once("lookup", () => (this.#resolvedMs = notedNowMs()));
    socket.once("connectionAttempt", onStep);
    // Node's own listener writes the first message of the TLS handshake. That work is part of the handshake and of this step.
    socket.prependOnceListener("connect", () => (this.#connectedMs = monotonicMs()));
    if (isTls) socket.once("connect", onStep);
    socket.once(isTls ? "secureConnect" : "connect", () => {
      // The memory budget may have refused the connection at the end of its handshake.
      if (socket.destroyed) return;
      this.#securedMs = onStep();
      socket.off("close", endOpening);
      endOpening();
      onOpen();
    });
  }

  /** The duration of the TCP handshake, once the socket is connected. */
  get handshakeMs(): number {
    return this.#connectedMs - Math.max(this.#resolvedMs, this.#openedMs);
  }

  /** The duration of the TLS handshake, once the socket is open. */
  get tlsMs(): number {
    return this.#tlsMsSince(this.#openedMs);
  }

  /** Notes that the thread has taken a step of the setup, and returns the current time. It was not due before `dueMs`. */
  noteStep(dueMs = 0): number {
    const nowMs = monotonicMs();
    const fromMs = Math.max(dueMs, beforeEventMs(nowMs), this.#lastStepMs, this.#resolvedMs, this.#openedMs);
    this.busyMs += nowMs - fromMs - stalledBetween(fromMs, nowMs);
    return (this.#lastStepMs = nowMs);
  }

  /**
   * Returns the connection timings of a request that started at `startMs`. `readyMs` is when the connection became
   * usable, so waiting for the target's HTTP/2 SETTINGS counts as connecting.
   */
  setupOf(startMs: number, readyMs: number): Setup {
    const fromMs = Math.max(this.#resolvedMs, this.#openedMs, startMs);
    const tlsMs = this.#tlsMsSince(fromMs);
    // A request that has joined a connection under way has waited for only a part of its setup.
    const busyMs = Math.min(this.busyMs, readyMs - fromMs);
    return { blockedMs: fromMs - startMs, connectingMs: readyMs - fromMs - tlsMs, tlsMs, busyMs };
  }

  #tlsMsSince(fromMs: number): number {
    return this.#isTls ? Math.max(0, this.#securedMs - Math.max(this.#connectedMs, fromMs)) : 0;
  }
}
