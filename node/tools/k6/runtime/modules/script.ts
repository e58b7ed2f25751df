// The module `loadswarm/script`, with which an extension turns a package into calls like those of k6's own modules.

import { cancelWith } from "../../../../engine/javascript/cancellations.ts";
import { checkMeasure } from "../../../../engine/session/measured-call.ts";
import { andThen, suspend } from "../contract.ts";
import { CANCELLED } from "../vu/event-loop.ts";
import type { Vu } from "../vu/vu.ts";

export function scriptModule(vu: Vu): object {
  return {
    blockOn: (promise: unknown): unknown => suspend(vu.loop.blockOn(promise)),
    cancelWith,
    handler(fn: unknown): (...args: unknown[]) => void {
      if (typeof fn !== "function") throw new TypeError("handler() needs a function.");
      return (...args) => vu.loop.handle(() => fn(...args));
    },
    measure: (name: unknown, fn: unknown): unknown => measure(vu, name, fn),
  };
}

/** Returns a promise. If `fn` blocks, so does this function. */
function measure(vu: Vu, name: unknown, fn: unknown): unknown {
  checkMeasure(name, fn);
  const current = vu.tags === null ? null : vu.tagsFor("measure()");
  // Init code records nothing. If the call needs a connection, the error says more than a refusal here could.
  if (current === null) return andThen(fn(), (result) => vu.loop.track(Promise.resolve(result)));
  const call = vu.session!.measure(vu.sender()!.callsOf(name as string));
  const follow = (result: unknown): Promise<unknown> => {
    const promise = Promise.resolve(result);
    promise.then(
      () => call.succeed(),
      (error) => call.fail(error),
    );
    return vu.loop.track(promise);
  };
  const failed = (error: unknown): Promise<unknown> => {
    if (error === CANCELLED) throw error;
    return follow(Promise.reject(error));
  };
  let result: unknown;
  try {
    result = call.run(fn);
  } catch (error) {
    return failed(error);
  }
  return andThen(result, follow, failed);
}
