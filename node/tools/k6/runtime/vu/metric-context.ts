// Implements k6's feature `async-metric-context`: a callback runs with the group, tags and metadata that the VU had
// when the callback was registered. Changes that the callback makes to them are undone when it ends.

import { andThen } from "../contract.ts";
import type { Context } from "../program/turns.ts";
import { METADATA } from "./metadata.ts";
import type { Vu } from "./vu.ts";

type Values = Record<string, string>;

/** Maps a VU to the values of its `exec.vu.metrics.tags`, once its script has accessed that object. */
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

/** Binds `fn` to the VU's current group, tags and metadata. `fn` may block. */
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

/** Saves the VU's group, tags and metadata, and returns a function that restores them. */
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

/** Replaces all properties of `target` with `values`, but keeps getters such as the `group` tag. */
function replace(target: Values | undefined, values: Values): void {
  if (target === undefined) return;
  for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(target))) if (!get) delete target[name];
  Object.assign(target, values);
}
