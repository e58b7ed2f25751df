// Caches the encoded parts that all requests of a step share.

import type { PreparedRequest } from "../contract/driver.ts";

/** The inputs that a cache entry was built from. The entry is rebuilt if one of them changes. */
export interface StepFacts {
  readonly method: string;
  readonly headers: readonly string[];
  readonly closesAfter: boolean;
}

export class StepCache<T extends StepFacts> {
  readonly #compose: (request: PreparedRequest) => T | null;
  readonly #known = new WeakMap<object, T>();

  /** `compose` builds an entry, or returns null if the request is invalid in HTTP. */
  constructor(compose: (request: PreparedRequest) => T | null) {
    this.#compose = compose;
  }

  of(request: PreparedRequest): T | null {
    const { step, method, headers } = request;
    if (step === undefined) return this.#compose(request);
    const known = this.#known.get(step);
    const isSame = known !== undefined && known.headers === headers && known.method === method;
    if (isSame && known.closesAfter === closesAfterResponse(request)) return known;
    const composed = this.#compose(request);
    if (composed !== null) this.#known.set(step, composed);
    return composed;
  }
}

export function closesAfterResponse({ http }: PreparedRequest): boolean {
  return http !== undefined && (http.close ?? "keep") !== "keep";
}
