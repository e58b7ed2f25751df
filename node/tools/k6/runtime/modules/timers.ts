// The module `k6/timers`, whose functions are globals too.

import { monotonicMs } from "../../../../timing/clock.ts";
import { andThen } from "../contract.ts";
import type { Delay } from "../vu/event-loop.ts";
import { inContext } from "../vu/metric-context.ts";
import type { Vu } from "../vu/vu.ts";

type Start = (callback: unknown, delayMs?: unknown, ...args: unknown[]) => number;

interface Timer {
  readonly dueMs: number;
  readonly run: () => unknown;
  alarm: Alarm;
}

/** Each timer has one alarm. Its `timer` is null once that has been cleared. */
interface Alarm {
  timer: Timer | null;
  readonly delay: Delay;
}

/** Runs a VU's timers in the order in which they are due, which Node does not keep for close times. */
class TimerQueue {
  readonly #vu: Vu;
  readonly #timers: Timer[] = [];

  constructor(vu: Vu) {
    this.#vu = vu;
  }

  add(delayMs: number, run: () => unknown): Timer {
    const dueMs = monotonicMs() + delayMs;
    const alarm: Alarm = { timer: null, delay: this.#vu.loop.schedule(delayMs, () => this.#ring(alarm)) };
    const timer = (alarm.timer = { dueMs, run, alarm });
    this.#timers.splice(this.#timers.findLastIndex((each) => each.dueMs <= dueMs) + 1, 0, timer);
    return timer;
  }

  remove(timer: Timer): void {
    const index = this.#timers.indexOf(timer);
    if (index < 0) return;
    this.#timers.splice(index, 1);
    timer.alarm.timer = null;
    this.#vu.loop.unschedule(timer.alarm.delay);
  }

  /** Whichever alarm rings, the earliest timer runs. Its alarm is due too, and goes to the timer that has to wait. */
  #ring({ timer }: Alarm): unknown {
    // The timer may have been cleared while it waited for a blocking call to end.
    if (timer === null) return undefined;
    const first = this.#timers.shift()!;
    timer.alarm = first.alarm;
    timer.alarm.timer = timer;
    return first.run();
  }
}

export function timersModule(vu: Vu): object {
  const timers = new Map<unknown, Timer>();
  let queue = new TimerQueue(vu);
  let lastId = 0;
  let epoch = -1;
  const starter =
    (name: string, repeats: boolean): Start =>
    (callback, delay, ...args) => {
      if (typeof callback !== "function") throw new TypeError(`${name}'s callback isn't a callable function`);
      // Forget the timers of earlier iterations. They were cancelled if their iteration threw or was interrupted.
      if (epoch !== vu.loop.epoch) {
        timers.clear();
        queue = new TimerQueue(vu);
        epoch = vu.loop.epoch;
      }
      const id = ++lastId;
      const call = inContext(vu, callback as (...args: unknown[]) => unknown);
      const arm = (): void => void timers.set(id, queue.add(Number(delay) > 0 ? Number(delay) : 0, run));
      const run = (): unknown => {
        if (!timers.has(id)) return undefined;
        if (!repeats) timers.delete(id);
        vu.session?.noteWait();
        return andThen(call(...args), () => void (timers.has(id) && arm()));
      };
      arm();
      return id;
    };
  const clear = (id: unknown): void => {
    const timer = timers.get(id);
    if (timer !== undefined) queue.remove(timer);
    timers.delete(id);
  };
  return {
    setTimeout: starter("setTimeout", false),
    setInterval: starter("setInterval", true),
    clearTimeout: clear,
    clearInterval: clear,
  };
}
