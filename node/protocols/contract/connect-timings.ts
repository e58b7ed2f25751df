// Measures the phases of opening a connection: DNS lookup, TCP connect and TLS handshake.
//
// It also estimates what the generator has added to them. A setup alternates between waits for the target and steps of
// the thread. A stall during a wait adds nothing, but a step is late even if it has only waited for the short steps of
// other connections. So each step counts from the earliest time at which it can have been due (turns.ts).

import type { Socket } from "node:net";
import { rawBytesWrittenBy } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { doubtMs, receivedMs } from "../../timing/receive-times.ts";
import { notedNowMs, stalledBetween } from "../../timing/stalls.ts";
import { beforeEventMs, type Opening, unwatchOpening, watchOpening } from "../../timing/turns.ts";
import type { Setup } from "./driver.ts";

export class ConnectTimings implements Opening {
  readonly openedMs: number;
  readonly #socket: Socket;
  readonly #isTls: boolean;
  #resolvedMs = 0;
  #connectedMs = 0;
  #securedMs = 0;
  /** The total time of the steps so far, the end of the last one, and what the socket had written by then. */
  #stepsMs = 0;
  #lastStepMs = 0;
  #writtenBytes = 0;

  /** `onOpen` is called when the socket is connected and, with TLS, the handshake is complete. */
  constructor(socket: Socket, isTls: boolean, onOpen: () => void, openedMs = monotonicMs()) {
    this.openedMs = openedMs;
    this.#socket = socket;
    this.#isTls = isTls;
    const onStep = (): void => this.#endStep();
    const unwatch = (): void => unwatchOpening(this);
    watchOpening(this);
    socket.once("close", unwatch);
    // If a name has several addresses, the failed attempts count as connecting time.
    socket.once("lookup", () => (this.#resolvedMs = notedNowMs()));
    socket.on("connectionAttempt", onStep);
    // Node's own listener writes the first message of the TLS handshake. That work is part of the handshake and of this step.
    socket.prependOnceListener("connect", () => (this.#connectedMs = monotonicMs()));
    if (isTls) socket.once("connect", onStep);
    socket.once(isTls ? "secureConnect" : "connect", () => {
      // The memory budget may have refused the connection at the end of its handshake.
      if (socket.destroyed) return;
      this.#endStep();
      this.#securedMs = this.#lastStepMs;
      socket.off("close", unwatch).off("connectionAttempt", onStep);
      unwatch();
      onOpen();
    });
  }

  /** The duration of the TCP handshake, once the socket is connected. */
  get handshakeMs(): number {
    return this.#connectedMs - Math.max(this.#resolvedMs, this.openedMs);
  }

  /** The duration of the TLS handshake, once the socket is open. */
  get tlsMs(): number {
    return this.#tlsMsSince(this.openedMs);
  }

  /** Some steps have no event, as in TLS 1.2 or with a proxy, but each of them writes to the socket. */
  afterTurn(): void {
    if (!this.#socket.connecting && rawBytesWrittenBy(this.#socket) > this.#writtenBytes) this.#endStep();
  }

  /**
   * Returns the connection timings of a request that started at `startMs`. `readyMs` is when the connection became
   * usable, so waiting for the target's HTTP/2 SETTINGS counts as connecting.
   */
  setupOf(startMs: number, readyMs: number): Setup {
    const fromMs = Math.max(this.#resolvedMs, this.openedMs, startMs);
    const tlsMs = this.#tlsMsSince(fromMs);
    // A request that has joined a connection under way has waited for only a part of its setup.
    const addedMs = Math.min(this.addedUntil(readyMs), readyMs - fromMs);
    return { blockedMs: fromMs - startMs, connectingMs: readyMs - fromMs - tlsMs, tlsMs, addedMs };
  }

  /**
   * Returns what the generator may have added until `readyMs`. The protocol's own steps after the socket has opened are not
   * known, so there all stalls count, and the wait of the read that is under way.
   */
  addedUntil(readyMs: number): number {
    const dueMs = Math.min(readyMs, Math.max(this.#securedMs, receivedMs() - doubtMs()));
    return this.#stepsMs + stalledBetween(this.#securedMs, dueMs) + readyMs - dueMs;
  }

  #endStep(): void {
    const nowMs = monotonicMs();
    this.#stepsMs += nowMs - Math.max(beforeEventMs(nowMs), this.#lastStepMs, this.#resolvedMs, this.openedMs);
    this.#lastStepMs = nowMs;
    this.#writtenBytes = rawBytesWrittenBy(this.#socket);
  }

  #tlsMsSince(fromMs: number): number {
    return this.#isTls ? Math.max(0, this.#securedMs - Math.max(this.#connectedMs, fromMs)) : 0;
  }
}
