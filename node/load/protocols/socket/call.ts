// A message in flight: over when it is sent, or when its answer has come.

import type { Exchange } from "../../base/driver.ts";
import { HttpCall } from "../http/call.ts";

/** What carries a message: it hears if nobody waits for its end any more. */
export interface Carrier {
  abandon(): void;
}

export class MessageCall extends HttpCall {
  carrier: Carrier | null = null;

  /** Messages have no headers. */
  override values(): string[] {
    return [];
  }

  /** A piece of the answer; false if it is more than is taken. */
  receive(bytes: Buffer, from = 0, to = bytes.length): boolean {
    return this.take(bytes, from, to);
  }

  override expire(): void {
    this.carrier?.abandon();
    this.fail("timeout");
  }

  override abort(): Exchange {
    if (this.settle(null)) this.carrier?.abandon();
    return this;
  }
}
