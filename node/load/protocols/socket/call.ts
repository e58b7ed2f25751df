// Holds the state of one in-flight socket message. The call ends when the message is sent or, if it awaits a reply,
// when the reply arrives.

import type { Exchange } from "../../base/driver.ts";
import { HttpCall } from "../http/call.ts";

/** The channel that carries a message. It is notified when the message times out or is aborted. */
export interface Carrier {
  abandon(): void;
}

export class MessageCall extends HttpCall {
  carrier: Carrier | null = null;

  /** Returns nothing, because socket messages have no headers. */
  override values(): string[] {
    return [];
  }

  /** Takes a piece of the reply. Returns false if the reply exceeds a size limit. */
  receive(bytes: Buffer, from = 0, to = bytes.length): boolean {
    return this.acceptBody(bytes, from, to);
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
