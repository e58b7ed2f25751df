// The targets of a plan, which are the only places that a session sends to.

import { isHttpTarget } from "../../plan/syntax/url.ts";

/** Returns the HTTP targets in the format of `URL.origin`. */
export function httpOriginsOf(targets: readonly string[]): ReadonlySet<string> {
  return new Set(targets.filter(isHttpTarget).map((target) => new URL(target).origin));
}

/** The steps of HTTP and WebSocket have URLs, whose origins leave out a default port. */
function originOf(target: string): string {
  return /^(?:http|ws)s?:/.test(target) ? new URL(target).origin : target;
}

export interface TargetList {
  has(origin: string): boolean;
  indexOf(origin: string): number;
}

/** A script's plan has no targets, so the agent's allow-list alone decides where it may send. */
export const ANY_TARGET: TargetList = { has: () => true, indexOf: () => 0 };

export class Targets implements TargetList {
  readonly #targets: readonly string[];
  readonly #origins: ReadonlySet<string>;
  /** Most requests go where the one before them went, and then need no lookup. */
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
