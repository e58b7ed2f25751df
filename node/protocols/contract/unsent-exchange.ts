// Defines the result (`Exchange`) that every client returns for a request that fails before it is sent.

import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Call, Exchange, Sink } from "./driver.ts";

const NO_BODY = Buffer.alloc(0);

/** A request that is never sent, because the guard refuses its target or because it is not valid HTTP. */
export class Unsent implements Call, Exchange {
  readonly status = 0;
  readonly error: ErrorKind;
  readonly startMs = monotonicMs();
  readonly writtenMs = 0;
  readonly firstByteMs = 0;
  readonly endMs = this.startMs;
  readonly bytesSent = 0;
  readonly bytesReceived = 0;
  readonly body = NO_BODY;
  readonly errorCode: string | undefined;
  readonly #reason: string;

  constructor({ kind, reason, errorCode }: ErrorDetail, sink: Sink) {
    this.error = kind;
    this.errorCode = errorCode;
    this.#reason = reason;
    sink.onSettled(this);
  }

  reason(): string {
    return this.#reason;
  }

  sample(): Buffer {
    return NO_BODY;
  }

  header(): null {
    return null;
  }

  abort(): Exchange {
    return this;
  }
}
