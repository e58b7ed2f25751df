// The targets of a plan, which are the only places that a session sends to.

import { MAX_ORIGINS, ORIGINS } from "../../metrics/series/series.ts";
import { isHttpTarget } from "../../plan/syntax/url.ts";
import type { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "./keys.ts";

/** Returns the HTTP targets in the format of `URL.origin`. */
export function httpOriginsOf(targets: readonly string[]): ReadonlySet<string> {
  return new Set(targets.filter(isHttpTarget).map((target) => new URL(target).origin));
}

/** Normalizes HTTP and WebSocket targets to `URL.origin`, which omits a default port, to match their requests. */
function originOf(target: string): string {
  return /^(?:http|ws)s?:/.test(target) ? new URL(target).origin : target;
}

export interface TargetList {
  has(origin: string): boolean;
  indexOf(origin: string): number;
}

/**
 * A script's plan has no targets, so the agent's allow-list alone decides where it may send. The origins are recorded, so
 * that reports can say what was tested.
 */
export class AnyTarget implements TargetList {
  readonly #series: Recorder;
  readonly #seen = new Set<string>();
  #latest: string | undefined;

  constructor(series: Recorder) {
    this.#series = series;
  }

  has(origin: string): boolean {
    if (origin === this.#latest || this.#seen.size >= MAX_ORIGINS) return true;
    this.#latest = origin;
    if (this.#seen.has(origin)) return true;
    this.#seen.add(origin);
    const tags = reservedTags({ origin: this.#series.mask(origin) });
    this.#series.add(this.#series.intern(seriesKey(ORIGINS, tags), "counter"), 1);
    return true;
  }

  indexOf(): number {
    return 0;
  }
}

export class Targets implements TargetList {
  readonly #targets: readonly string[];
  readonly #origins: ReadonlySet<string>;
  /** The last origin that matched. Most requests go to the same origin as the previous one, and skip the lookup. */
  #latest: string | undefined;

  constructor(targets: readonly string[]) {
    this.#targets = targets;
    this.#origins = new Set(targets.map(originOf));
  }

  has(origin: string): boolean {
    if (origin === this.#latest) return true;
    if (!this.#origins.has(origin)) return false;
    this.#latest = origin;
    return true;
  }

  /** Returns the position in the plan of the target with this origin. */
  indexOf(origin: string): number {
    return Math.max(
      0,
      this.#targets.findIndex((one) => originOf(one) === origin || one.startsWith(`${origin}/`)),
    );
  }
}
