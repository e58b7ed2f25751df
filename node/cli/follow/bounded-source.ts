// Wraps a `RunSource` so that no request waits forever. A wait ends at a deadline, or when the user stops the run.

import { setTimeout as sleep } from "node:timers/promises";
import { OutageError, SlowError } from "../../client/failover.ts";
import { whileAwake } from "../../client/liveness-timeout.ts";
import type { Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../../summary/state.ts";
import { Deadline, OVERDUE_MS, OverdueError } from "./deadline.ts";
import type { RunSource } from "./follow.ts";
import { betterOf, lacksAgents } from "./last-known.ts";
import { warnOfMisses } from "./left-behind.ts";
import type { IoWithSwarm as Io } from "./own-swarm.ts";

/** If the final summary lacks some agents' results, it is requested again at this interval. */
const RETRY_MS = 1000;
/**
 * Requests for logs, samples and setup data time out after this fraction of `overdueMs`, so that they do not delay the
 * summary. One page of samples may take up to a quarter of `overdueMs`.
 */
const OTHER_REQUEST_FRACTION = 1 / 3;

const WHY_WAITING = {
  "slow agents": "the agents accept connections, so they are slow and not gone; still following the run",
  outage: "the agents are out of reach, which does not stop their run; still trying, until it is overdue",
};

/** Wraps `source` so that its methods throw an `OverdueError` at the deadline. Tests pass a shorter `overdueMs`. */
export function bounded(source: RunSource, io: Io, note: (text: string) => void, overdueMs = OVERDUE_MS): RunSource {
  const deadline = new Deadline(note, overdueMs, () => source.isOutOfReach?.() === true);
  const { logs, samples, setupData } = source;
  let best: Summary | null = null;
  let latest: Summary | null = null;
  let hasSignal = false;
  let isStopDue = false;

  /** Awaits `pending`, but resolves to `instead` on the first Ctrl-C, so that a stalled request cannot delay the stop. */
  const unlessSignalled = async <T>(pending: Promise<T>, instead: T | null): Promise<T> => {
    const { promise, resolve } = Promise.withResolvers<T>();
    const undo = io.onInterrupt(() => {
      if (!hasSignal && instead !== null) resolve(instead);
      hasSignal = true;
    });
    return Promise.race([pending, promise]).finally(undo);
  };
  const briefly = <T>(what: string, pending: Promise<T>) => within(overdueMs * OTHER_REQUEST_FRACTION, what, pending);

  return {
    ...source,
    async summary(tablesAtSeconds) {
      for (;;) {
        const summary = await deadline.within(
          unlessSignalled(
            patiently(deadline, note, () => source.summary(tablesAtSeconds)),
            latest,
          ),
        );
        isStopDue = summary === latest && hasSignal;
        if (isStopDue) return summary;
        deadline.heard(summary);
        io.ownSwarm?.update(summary, note);
        if (!hasEnded(summary) || !lacksAgents(summary, best)) {
          if (hasEnded(summary)) deadline.close();
          warnOfMisses(summary, io);
          best = betterOf(best, summary);
          return (latest = summary);
        }
        await deadline.within(sleep(RETRY_MS));
      }
    },
    stop(options) {
      hasSignal = true;
      isStopDue = false;
      deadline.expectEnd();
      return deadline.within(patiently(deadline, note, () => source.stop(options)));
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

function within<T>(timeoutMs: number, what: string, pending: Promise<T>): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  const { signal, end } = whileAwake(timeoutMs);
  signal.addEventListener("abort", () => reject(new OverdueError(what)));
  return Promise.race([pending, promise]).finally(end);
}

/** Asks again for as long as the agents are only slow or out of reach, because their load goes on meanwhile. */
async function patiently<T>(deadline: Deadline, note: (text: string) => void, ask: () => Promise<T>): Promise<T> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await ask();
    } catch (error) {
      const cause = error instanceof SlowError ? "slow agents" : error instanceof OutageError ? "outage" : null;
      if (cause === null || !deadline.allowFor(cause)) throw error;
      if (isFirst) note(WHY_WAITING[cause]);
    }
  }
}
