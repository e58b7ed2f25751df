// Tells the engine how to cancel the work of the measured call that is running.

import * as script from "loadswarm/script";

/** The extensions travel with a run, also to agents of version 0.8, which do not report that a call was interrupted. */
export function cancelWith(cancel: () => void): () => void {
  return script.cancelWith?.(cancel) ?? cancel;
}
