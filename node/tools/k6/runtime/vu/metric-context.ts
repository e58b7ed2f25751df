// k6's feature `async-metric-context`: a callback runs with the group, the tags and the metadata that the VU had when
// the callback was registered, and what it changes in them ends with it.

import { andThen } from "../contract.ts";
import type { Context } from "../program/turns.ts";
import { METADATA } from "./metadata.ts";
import type { Vu } from "./vu.ts";

type Values = Record<string, string>;

/** This is what `exec.vu.metrics.tags` shows to the VUs that have used it. */
export const TAG_VALUES = new WeakMap<Vu, Values>();

/** Returns undefined if the feature is off, and in the init context. */
export function captureContext(vu: Vu): Context | undefined {
  if (!vu.script.options.keepsMetricContext || vu.tags === null) return undefined;
  const apply = snapshotOf(vu);
  return {
    enter() {
      const leave = snapshotOf(vu);
      apply();
      return leave;
    },
  };
}

/** Returns a version of the function that runs in the current context. It may block. */
export function inContext<A extends unknown[]>(vu: Vu, fn: (...args: A) => unknown): (...args: A) => unknown {
  const context = captureContext(vu);
  if (context === undefined) return fn;
  return (...args) => {
    const leave = context.enter();
    const end = (result: unknown): unknown => {
      leave();
      return result;
    };
    const rethrow = (error: unknown): never => {
      throw end(error);
    };
    try {
      return andThen(fn(...args), end, rethrow);
    } catch (error) {
      return rethrow(error);
    }
  };
}

/** Returns the function that puts the present state back. */
function snapshotOf(vu: Vu): () => void {
  const { scope, tags, group } = vu;
  const metadata = { ...METADATA.get(vu) };
  const values = { ...(TAG_VALUES.get(vu) ?? Object.fromEntries(tags!.tags.map(({ name, value }) => [name, value]))) };
  delete values["group"];
  return () => {
    // The VU may have gone on to another scenario after an interruption.
    if (vu.scope !== scope) return;
    vu.tags = tags;
    vu.group = group;
    replace(METADATA.get(vu), metadata);
    replace(TAG_VALUES.get(vu), values);
  };
}

/** A property with a getter, as the tag `group` is, stays. */
function replace(target: Values | undefined, values: Values): void {
  if (target === undefined) return;
  for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(target))) if (!get) delete target[name];
  Object.assign(target, values);
}
