// Measures the phases of opening a connection: DNS lookup, TCP connect and TLS handshake.

import type { Socket } from "node:net";
import { monotonicMs } from "../../timing/clock.ts";
import { notedNowMs } from "../../timing/stalls.ts";
import type { Setup } from "../contract/driver.ts";

export class ConnectTimings {
  readonly #openedMs = monotonicMs();
  readonly #isTls: boolean;
  #resolvedMs = 0;
  #connectedMs = 0;
  #securedMs = 0;

  /** `onOpen` is called when the socket is connected and, with TLS, the handshake is complete. */
  constructor(socket: Socket, isTls: boolean, onOpen: () => void) {
    this.#isTls = isTls;
    // If a name has several addresses, the failed attempts count as connecting time.
    socket.once("lookup", () => (this.#resolvedMs = notedNowMs()));
    // Node's own listener writes the first message of the TLS handshake, so this one must come before it.
    socket.prependOnceListener("connect", () => (this.#connectedMs = notedNowMs()));
    socket.once(isTls ? "secureConnect" : "connect", () => {
      // The memory budget may have refused the connection at the end of its handshake.
      if (socket.destroyed) return;
      this.#securedMs = notedNowMs();
      onOpen();
    });
  }

  /** The duration of the TCP handshake, once the socket is connected. */
  get handshakeMs(): number {
    return this.#connectedMs - Math.max(this.#resolvedMs, this.#openedMs);
  }

  /**
   * Returns the connection timings of a request that started at `startMs`. `readyMs` is when the connection became
   * usable, so waiting for the target's HTTP/2 SETTINGS counts as connecting.
   */
  setupOf(startMs: number, readyMs: number): Setup {
    const fromMs = Math.max(this.#resolvedMs, this.#openedMs, startMs);
    const connectedMs = Math.max(this.#connectedMs, fromMs);
    const tlsMs = this.#isTls ? Math.max(0, this.#securedMs - connectedMs) : 0;
    return { blockedMs: fromMs - startMs, connectingMs: readyMs - fromMs - tlsMs, tlsMs };
  }
}
