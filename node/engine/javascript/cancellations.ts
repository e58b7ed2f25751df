// Lets a client cancel the work of a measured call on its server. That may take a connection of its own, at a time when the
// VU may send nothing more and its thread is about to end.

import { Gate } from "../session/gate.ts";
import { currentCall } from "../session/measured-call.ts";
import { Connections, type Link, type Owner, owners } from "./owners.ts";

/** A server that hangs delays the end of a run by this long. With less, a busy server would miss the request to cancel. */
export const MAX_CANCEL_MS = 2000;

const ALWAYS_OPEN = new Gate(
  () => true,
  () => {},
);
const running = new Set<Cancellation>();
const waiting: (() => void)[] = [];

/** Owns the sockets of one cancellation, which ends when the last of them has closed. */
class Cancellation extends Connections implements Owner {
  readonly connections = this;
  readonly #timer = setTimeout(() => this.close(), MAX_CANCEL_MS);

  run(cancel: () => void): void {
    running.add(this);
    this.activate(ALWAYS_OPEN);
    try {
      owners.run(this, cancel);
    } catch {
      // The call has already been recorded, and its VU may be gone.
    }
    if (this.size === 0) this.close();
  }

  override delete(link: Link): void {
    super.delete(link);
    if (this.size === 0 && !this.isClosed) this.close();
  }

  override close(): void {
    super.close();
    clearTimeout(this.#timer);
    running.delete(this);
    if (running.size === 0) for (const resume of waiting.splice(0)) resume();
  }

  sender(): null {
    return null;
  }

  onUncaught(): void {}

  onRefused(): void {}
}

/** Calls `cancel` if the current measured call is interrupted. The returned function calls it at once, as for a timeout. */
export function cancelWith(cancel: () => void): () => void {
  const call = currentCall.getStore();
  if (call === undefined) return cancel;
  const start = (): void => {
    if (call.onAbort !== start) return;
    call.onAbort = null;
    call.run(() => new Cancellation().run(cancel));
  };
  return (call.onAbort = start);
}

/** A thread calls this before it reports its end, because it is terminated then. */
export function afterCancellations(resume: () => void): void {
  if (running.size === 0) resume();
  else waiting.push(resume);
}
