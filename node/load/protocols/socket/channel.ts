// One virtual user's way to a target: opened with its first message, and used for one at a time.

import type { ErrorKind } from "../../../metrics/results.ts";
import { monotonicMs } from "../../base/clock.ts";
import { classify } from "../../base/outcome.ts";
import type { Carrier, MessageCall } from "./call.ts";

/** What differs by protocol. */
export interface Wire {
  /** Sends the message of a call; `done` when it is handed to the system, or has failed. */
  write(call: MessageCall, done: (error?: Error | null) => void): void;
  /** Nothing more will be sent; what was is to arrive. */
  end(): void;
  /** At once. */
  destroy(): void;
}

/** What a wire tells whoever has it. */
export interface Line {
  /** TLS has taken so long. */
  secured(tlsMs: number): void;
  /** It may be written to. */
  opened(): void;
  /** Bytes came, whether anybody waits for them or not. */
  came(sizeBytes: number): void;
  /** The message that waits, if one does. */
  readonly waiting: MessageCall | null;
  /** Its answer is there. */
  answered(): void;
  /** The wire is of no more use. */
  lost(error: ErrorKind): void;
}

export class Channel implements Carrier, Line {
  isClosed = false;
  /** Turns that its pool had had when this one was used last. */
  usedAt = 0;
  readonly #wire: Wire;
  readonly #beganMs = monotonicMs();
  readonly #onClosed: () => void;
  #tlsMs = 0;
  #isOpen = false;
  #call: MessageCall | null = null;
  /** Octets that came between two messages. */
  #unasked = 0;

  constructor(open: (line: Line) => Wire, onClosed: () => void) {
    this.#onClosed = onClosed;
    this.#wire = open(this);
  }

  get waiting(): MessageCall | null {
    return this.#call;
  }

  send(call: MessageCall): void {
    if (this.#call !== null) throw new Error("a virtual user sends one message at a time");
    this.#call = call;
    call.carrier = this;
    if (this.#isOpen) this.#write(call);
  }

  secured(tlsMs: number): void {
    this.#tlsMs = tlsMs;
  }

  opened(): void {
    this.#isOpen = true;
    const call = this.#call;
    if (call === null) return;
    const connectingMs = Math.max(0, monotonicMs() - this.#beganMs - this.#tlsMs);
    call.setup = { blockedMs: Math.max(0, this.#beganMs - call.startMs), connectingMs, tlsMs: this.#tlsMs };
    if (call.mayBegin()) this.#write(call);
    else this.#call = null;
  }

  came(sizeBytes: number): void {
    if (this.#call === null) this.#unasked += sizeBytes;
    else {
      this.#call.bytesReceived += sizeBytes;
      // What came before it was sent is no part of its answer.
      if (this.#call.writtenMs > 0 && this.#call.firstByteMs === 0) this.#call.firstByteMs = monotonicMs();
    }
  }

  answered(): void {
    const call = this.#call;
    this.#call = null;
    call?.succeed(monotonicMs());
  }

  lost(kind: ErrorKind): void {
    const call = this.#call;
    this.#close((wire) => wire.destroy());
    call?.fail(kind);
  }

  /** An answer that comes all the same would be taken for that of the next message. */
  abandon(): void {
    this.#close((wire) => wire.destroy());
  }

  /** Its user is gone. */
  end(): void {
    const isIdle = this.#call === null && this.#isOpen;
    this.#close((wire) => (isIdle ? wire.end() : wire.destroy()));
  }

  #close(how: (wire: Wire) => void): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#call = null;
    how(this.#wire);
    this.#onClosed();
  }

  #write(call: MessageCall): void {
    call.bytesReceived += this.#unasked;
    this.#unasked = 0;
    this.#wire.write(call, (error) => {
      if (call.isSettled || this.#call !== call) return;
      if (error !== undefined && error !== null) return this.lost(classify(error));
      call.writtenMs = monotonicMs();
      if (call.request.message?.isAnswered !== true) this.answered();
    });
  }
}
