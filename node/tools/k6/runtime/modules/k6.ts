// The module `k6`: check, fail, group, randomSeed and sleep.

import { memoized } from "../../../../engine/javascript/memoized.ts";
import { GROUP_DURATION } from "../../../../metrics/series/series.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { Checkable } from "../checkable.ts";
import { andThen, isAsyncFunction, isSuspended, suspend } from "../contract.ts";
import { Response } from "../http/response.ts";
import { MAX_CACHED_GROUPS, ZERO_SLEEPS_PER_YIELD } from "../vu/limits.ts";
import { inContext } from "../vu/metric-context.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import { seededRandom, warmUp } from "./seeded-random.ts";

type Checks = Readonly<Record<string, unknown>>;

export function k6Module(vu: Vu): object {
  let zeroSleeps = 0;
  if (vu.script.mentions("randomSeed")) warmUp();
  return {
    check(value: unknown, checks: unknown, tags?: unknown): unknown {
      const current = vu.tagsToRecord("Using check()");
      if (checks === undefined || checks === null) throw new TypeError("no checks provided to `check`");
      return runChecks(vu, value, checks as Checks, Object.keys(checks), 0, current.withAll(tags), true);
    },
    fail,
    group: (name: unknown, callback: unknown): unknown => group(vu, String(name), callback),
    randomSeed(seed: unknown): void {
      vu.globals.Math = Object.create(Math, { random: { value: seededRandom(Number(seed)), writable: true } });
    },
    sleep(seconds: unknown): unknown {
      const delayMs = Number(seconds) * 1000;
      if (delayMs > 0) vu.session?.think(delayMs);
      if (delayMs > 0 && vu.scope?.skipsThinking !== true) return suspend(vu.loop.sleep(delayMs));
      return ++zeroSleeps % ZERO_SLEEPS_PER_YIELD === 0 ? suspend(vu.loop.sleep(0)) : undefined;
    },
  };
}

function fail(message: unknown = ""): never {
  throw new Error(String(message));
}

/** Runs the checks from position `from` on. A check that throws has failed, and the later ones do not run. */
function runChecks(
  vu: Vu,
  value: unknown,
  checks: Checks,
  names: string[],
  from: number,
  tags: TagSet,
  ok: boolean,
): unknown {
  for (let i = from; i < names.length; i++) {
    const name = names[i]!;
    const check = checks[name];
    const slot = tags.knownCheckSlot(name) ?? newCheckSlot(tags, name, check);
    let result = check;
    try {
      if (typeof check === "function") result = check(value);
    } catch (error) {
      record(vu, tags, slot, name, value, false);
      throw error;
    }
    if (isSuspended(result)) return continueChecks(result, slot, vu, value, checks, names, i, tags, ok);
    if (!record(vu, tags, slot, name, value, result)) ok = false;
  }
  return ok;
}

/** Resumes `runChecks` after a check blocked. It is separate so that `runChecks` need not allocate these closures. */
function continueChecks(suspended: unknown, slot: number, ...state: Parameters<typeof runChecks>): unknown {
  const [vu, value, checks, names, at, tags, ok] = state;
  return andThen(
    suspended,
    (result) =>
      runChecks(vu, value, checks, names, at + 1, tags, record(vu, tags, slot, names[at]!, value, result) && ok),
    (error) => {
      record(vu, tags, slot, names[at]!, value, false);
      throw error;
    },
  );
}

const NO_ASYNC_CHECK = "the built-in check() does not support async functions as arguments";

function newCheckSlot(tags: TagSet, name: string, check: unknown): number {
  if (name.includes("::")) throw new Error("group and check names may not contain '::'");
  if (isAsyncFunction(check)) throw new Error(NO_ASYNC_CHECK);
  return tags.addCheckSlot(name);
}

function record(vu: Vu, tags: TagSet, slot: number, name: string, value: unknown, result: unknown): boolean {
  const passed = Boolean(result);
  tags.table.recorder.hit(slot, passed);
  tags.table.observer?.onCheck(name, passed, null, Response.exchangeOf(value, vu) ?? Checkable.exchangeOf(value));
  if (!passed) explain(vu, value, name);
  return passed;
}

/** Lists a failed check among the failures, with the request that it has judged if `value` shows which that is. */
function explain(vu: Vu, value: unknown, name: string): void {
  if (Response.explainFailedCheck(value, name, vu) || Checkable.explainFailedCheck(value, name)) return;
  vu.scope?.failures.unsent("check", name, vu.session?.actor);
}

/** V8 would have to copy and hash a newly joined path each time to find its tags. */
const pathsIn = memoized(MAX_CACHED_GROUPS, (outer: string) =>
  memoized(MAX_CACHED_GROUPS, (name: string) => `${outer}::${name}`),
);

function group(vu: Vu, name: string, callback: unknown): unknown {
  vu.tagsFor("Using group()");
  if (typeof callback !== "function") throw new TypeError("group() requires a callback as a second argument");
  if (name.includes("::")) throw new Error("group and check names may not contain '::'");
  if (vu.script.options.keepsMetricContext) return inContext(vu, asyncGroup)(vu, name, callback as () => unknown);
  if (isAsyncFunction(callback))
    throw new Error("group() does not support async functions as arguments without --features async-metric-context");
  const outer = vu.group;
  vu.enterGroup(pathsIn(outer)(name));
  const startMs = monotonicMs();
  const leave = (result: unknown): unknown => {
    const tags = vu.tagsFor("Using group()");
    tags.table.recorder.observe(tags.slotOf(GROUP_DURATION, "trend"), monotonicMs() - startMs);
    vu.enterGroup(outer);
    return result;
  };
  const rethrow = (error: unknown): never => {
    throw leave(error);
  };
  let result: unknown;
  try {
    result = callback();
  } catch (error) {
    rethrow(error);
  }
  return andThen(result, leave, rethrow);
}

/** Runs a group, timing it until the callback's promise settles. The caller must restore the outer group. */
function asyncGroup(vu: Vu, name: string, callback: () => unknown): unknown {
  vu.enterGroup(`${vu.group}::${name}`);
  const [tags, epoch, startMs] = [vu.tags!, vu.loop.epoch, monotonicMs()];
  const record = (): void => {
    if (epoch === vu.loop.epoch)
      tags.table.recorder.observe(tags.slotOf(GROUP_DURATION, "trend"), monotonicMs() - startMs);
  };
  const end = (result: unknown): unknown => {
    if (result instanceof Promise) return result.finally(record);
    record();
    return result;
  };
  const rethrow = (error: unknown): never => {
    record();
    throw error;
  };
  try {
    return andThen(callback(), end, rethrow);
  } catch (error) {
    return rethrow(error);
  }
}
