// The module `loadswarm/script` for a processor.

import { AsyncLocalStorage } from "node:async_hooks";
import { checkMeasure } from "../../../engine/session/measured-call.ts";

export interface Measurer {
  measure(name: string, fn: () => unknown): Promise<unknown>;
}

/** `currentUser` returns the user for which code is running, or undefined while the processor is loaded. */
export function scriptModule(currentUser: () => Measurer | undefined): object {
  return {
    blockOn(): never {
      throw new Error("blockOn() works only in a k6 script. In a processor, use await.");
    },
    handler(fn: unknown): (...args: unknown[]) => void {
      if (typeof fn !== "function") throw new TypeError("handler() needs a function.");
      return AsyncLocalStorage.bind((...args: unknown[]) => void fn(...args));
    },
    measure(name: unknown, fn: unknown): Promise<unknown> {
      checkMeasure(name, fn);
      return currentUser()?.measure(name as string, fn) ?? Promise.try(fn);
    },
  };
}
