// Holds the event handlers that a script registers on a socket of `k6/ws` or on a client of `k6/x/sse`.

import type { Steps } from "../contract.ts";

export type Handler = (...args: unknown[]) => unknown;

export class Handlers {
  readonly #byName = new Map<string, Handler[]>();

  add(name: unknown, handler: unknown): void {
    if (typeof handler !== "function") return;
    this.#byName.set(String(name), [...(this.#byName.get(String(name)) ?? []), handler as Handler]);
  }

  /** Calls the handlers in order. Each of them may block. */
  *emit(name: string, ...args: unknown[]): Steps<void> {
    for (const handler of this.#byName.get(name) ?? []) yield handler(...args);
  }
}

/** Returns what a handler of the event `error` receives, which is how k6 shows an error of Go. */
export function errorOf(text: string): object {
  return { error: () => text, toString: () => text };
}
