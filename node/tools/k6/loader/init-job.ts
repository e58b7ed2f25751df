// Runs a script's init code inside the sandbox that `loadScript` starts.

import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Credentials } from "../../../engine/recording/credentials.ts";
import type { LogLine } from "../../../engine/resources.ts";
import type { JobHost } from "../../../engine/sandbox/job.ts";
import { limitedLog } from "../../../engine/threads/log.ts";
import type { Variables } from "../../../loader/options/environment.ts";
import { WatchedEnv } from "../../../loader/options/watched-env.ts";
import type { Bundle } from "../runtime/contract.ts";
import { type Inspection, inspectScript } from "../runtime/inspect.ts";

export interface InitInput {
  readonly bundle: Bundle;
  /** The variables that are always sent with the plan, whether or not the init code reads them. */
  readonly listed: Variables;
  readonly system: Variables;
  readonly isComputed: boolean;
  /** If true, the init code must give the same result on every agent that publishes the script. */
  readonly mustRepeat: boolean;
}

export interface InitOutput extends Inspection {
  /** The system environment variables that the init code has read and that are not in `listed`. */
  readonly read: readonly string[];
  /** The options whose value changed when the init code ran a second time. Empty without `mustRepeat`. */
  readonly unsteady: readonly string[];
  /** The SharedArrays whose rows depend on the time or on random numbers. Empty without `mustRepeat`. */
  readonly unsteadyArrays: readonly string[];
}

/** How far the clock is moved for the second run of the init code, so that every field of a date changes. */
const CLOCK_SHIFT_MS = 34_650_061_001;

export async function job(input: InitInput, host: JobHost<LogLine>): Promise<InitOutput> {
  const { bundle, listed, system, isComputed, mustRepeat } = input;
  const restart = mustRepeat ? makeRepeatable() : null;
  const watch = { listed, system, code: bundle.code, isComputed, isShared: mustRepeat };
  const first = new WatchedEnv(watch);
  using log = limitedLog(new Credentials().add("variables", [listed, system]).mask, host.emit);
  const inspection = await inspectScript(bundle, first.env, (path) => first.opened(host.open(path)), log, !mustRepeat);
  const repeat = async (firstDraw: number): Promise<Inspection> => {
    await restart!(firstDraw);
    const next = new WatchedEnv(watch);
    return inspectScript(bundle, next.env, (path) => next.opened(host.open(path)));
  };
  const again = mustRepeat ? await repeat(0) : inspection;
  // Run the init code again with other random numbers, to find SharedArrays that depend on them. It may throw.
  const isRandom = mustRepeat && inspection.arrays.size > 0 && /\brandom/i.test(bundle.code);
  const redrawn = isRandom ? await repeat(2 ** 40).catch(() => null) : inspection;
  const unsteady = Object.keys(inspection.options).filter(
    (name) => !isDeepStrictEqual(inspection.options[name], again.options[name]),
  );
  const unsteadyArrays = [...inspection.arrays]
    .filter(([name, rows]) => [again, redrawn].some((other) => !isDeepStrictEqual(rows, other?.arrays.get(name))))
    .map(([name]) => name);
  // Rows may differ among the agents that publish a script, and in its plan they would give each a run of its own.
  const arrays = mustRepeat ? new Map() : inspection.arrays;
  return { ...inspection, arrays, read: [...first.read], unsteady, unsteadyArrays };
}

/**
 * Makes `Math.random` deterministic, because scripts often put a random id into their tags. The returned function
 * restarts the sequence at `firstDraw` and advances the clock, so that a second run reveals what varies.
 */
function makeRepeatable(): (firstDraw: number) => Promise<void> {
  const { now } = Date;
  let [drawn, shiftMs] = [0, 0];
  Math.random = () => hash("sha256", String(drawn++), "buffer").readUIntBE(0, 6) / 2 ** 48;
  Date.now = () => now() + shiftMs;
  return async (firstDraw) => {
    drawn = firstDraw;
    shiftMs = CLOCK_SHIFT_MS;
    // Let real time pass too, because `new Date()` ignores the patched `Date.now`.
    await sleep(2);
  };
}
