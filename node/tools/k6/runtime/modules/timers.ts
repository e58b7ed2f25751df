// The module `k6/timers`, whose functions are globals too.

import { andThen } from "../contract.ts";
import type { Delay } from "../vu/event-loop.ts";
import { inContext } from "../vu/metric-context.ts";
import type { Vu } from "../vu/vu.ts";

type Start = (callback: unknown, delayMs?: unknown, ...args: unknown[]) => number;

export function timersModule(vu: Vu): object {
  const timers = new Map<unknown, Delay>();
  let lastId = 0;
  let iteration = vu.iteration;
  const starter =
    (name: string, repeats: boolean): Start =>
    (callback, delay, ...args) => {
      if (typeof callback !== "function") throw new TypeError(`${name}'s callback isn't a callable function`);
      // Forget the timers of earlier iterations. They were cancelled if their iteration threw or was interrupted.
      if (iteration !== vu.iteration) timers.clear();
      iteration = vu.iteration;
      const id = ++lastId;
      const call = inContext(vu, callback as (...args: unknown[]) => unknown);
      const arm = (): void => void timers.set(id, vu.loop.schedule(Number(delay) > 0 ? Number(delay) : 0, fire));
      const fire = (): unknown => {
        // The timer may have been cleared while it waited for a blocking call to end.
        if (!timers.has(id)) return undefined;
        if (!repeats) timers.delete(id);
        vu.session?.noteWait();
        return andThen(call(...args), () => void (timers.has(id) && arm()));
      };
      arm();
      return id;
    };
  const clear = (id: unknown): void => {
    const delay = timers.get(id);
    if (delay !== undefined) vu.loop.unschedule(delay);
    timers.delete(id);
  };
  return {
    setTimeout: starter("setTimeout", false),
    setInterval: starter("setInterval", true),
    clearTimeout: clear,
    clearInterval: clear,
  };
}
