// Limits the concurrent requests, and thus the connections, to each origin, like `maxSockets` in Artillery's HTTP
// agent.

export class SocketLimit {
  readonly #max: number;
  readonly #origins = new Map<string, { busy: number; readonly waiting: Set<() => void> }>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Calls `start` when a connection is free. The returned function releases the connection or leaves the queue. */
  take(origin: string, start: () => void): () => void {
    const state = this.#origins.getOrInsertComputed(origin, () => ({ busy: 0, waiting: new Set() }));
    if (state.busy >= this.#max) state.waiting.add(start);
    else {
      state.busy++;
      start();
    }
    return () => {
      if (state.waiting.delete(start)) return;
      const [next] = state.waiting;
      if (next !== undefined && state.waiting.delete(next)) next();
      else if (--state.busy === 0) this.#origins.delete(origin);
    };
  }
}
