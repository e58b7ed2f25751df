// Makes every wait for the agents of a followed run end, at its deadline or when the user asks for a stop.

import { setTimeout as sleep } from "node:timers/promises";
import { whileAwake } from "../../client/liveness-timeout.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../../summary/exit-code.ts";
import { Deadline, OVERDUE_MS, OverdueError } from "./deadline.ts";
import type { RunSource } from "./follow.ts";
import { betterOf, lacksAgents } from "./last-known.ts";

/** A final summary that lacks agents is asked for again at this interval. */
const RETRY_MS = 1000;
/**
 * Logs, samples and the setup's data are given up after this part of the overdue time, because they must not hold up
 * the summary. A page of samples alone may take a quarter of it.
 */
const OTHER_REQUEST_FRACTION = 1 / 3;

/** The methods throw an OverdueError at the deadline. Tests shorten `overdueMs`. */
export function bounded(source: RunSource, io: Io, note: (text: string) => void, overdueMs = OVERDUE_MS): RunSource {
  const deadline = new Deadline(note, overdueMs, () => source.isOutOfReach?.() === true);
  const { logs, samples, setupData } = source;
  let best: Summary | null = null;
  let latest: Summary | null = null;
  let hasSignal = false;
  let isStopDue = false;

  /** A stop must not wait behind a request that has stalled, so the first signal ends the wait with `instead`. */
  const unlessSignalled = async <T>(pending: Promise<T>, instead: T | null): Promise<T> => {
    const { promise, resolve } = Promise.withResolvers<T>();
    const undo = io.onInterrupt(() => {
      if (!hasSignal && instead !== null) resolve(instead);
      hasSignal = true;
    });
    return Promise.race([pending, promise]).finally(undo);
  };
  const briefly = <T>(what: string, pending: Promise<T>): Promise<T> => {
    const { promise, reject } = Promise.withResolvers<never>();
    const { signal, end } = whileAwake(overdueMs * OTHER_REQUEST_FRACTION);
    signal.addEventListener("abort", () => reject(new OverdueError(what)));
    return Promise.race([pending, promise]).finally(end);
  };

  return {
    ...source,
    async summary(tablesAtSeconds) {
      for (;;) {
        const summary = await deadline.within(unlessSignalled(source.summary(tablesAtSeconds), latest));
        isStopDue = summary === latest && hasSignal;
        if (isStopDue) return summary;
        deadline.heard(summary);
        if (!hasEnded(summary) || !lacksAgents(summary, best)) {
          if (hasEnded(summary)) deadline.close();
          best = betterOf(best, summary);
          return (latest = summary);
        }
        await deadline.within(sleep(RETRY_MS));
      }
    },
    stop() {
      hasSignal = true;
      isStopDue = false;
      deadline.expectEnd();
      return deadline.within(source.stop());
    },
    ...(logs && {
      async logs(after) {
        const none = { lines: [], next: after };
        if (isStopDue) return none;
        return unlessSignalled(briefly("the logs", logs(after)), none).catch((error: unknown) => {
          if (error instanceof OverdueError) return none;
          throw error;
        });
      },
    }),
    ...(setupData && { setupData: () => briefly("the data of the setup", setupData()) }),
    ...(samples && {
      samples: {
        members: () => briefly("the list of agents", samples.members()),
        read: (...args) => briefly("samples", samples.read(...args)),
      },
    }),
  };
}
