// When an agent changes the weight that it asks for, with the consequence of changing each.

/** When an agent gives part of its share away, and takes it back. */
export const CAPACITY = {
  /** Fewer arrivals say nothing: reports are added up until there are as many … */
  leastArrivals: 20,
  /** … for so long at most. An agent that has fewer in that time is never found to be too slow. */
  addUpMs: 5000,
  /** Part of the arrivals that come too late; the verdict `bottleneck` comes at a twentieth of it. */
  badRate: 0.02,
  /** Reports in a row, a second each: a single hiccup moves nothing. */
  badReports: 2,
  /** Between two steps: the last one must have taken effect, and been seen. */
  pauseMs: 5000,
  /** Least step down, and every step up. */
  step: 0.1,
  /** What is left after a step down should be well within what was managed. */
  margin: 0.95,
  /** Least part of its full weight that an agent keeps. */
  least: 0.05,
  /** Nothing late for so long before a step up. */
  goodMs: 10_000,
  /** How long a weight that was too much is not tried again. */
  retryMs: 60_000,
  /** A step down that left more than this part of the share was in vain: everybody is saturated. */
  futile: 0.97,
} as const;

/** How an agent takes its share that comes while much is going on. */
export const RAMP_IN = {
  /** With fewer iterations per second for each thread it takes all at once: cold code is fast enough, and each step costs a view. */
  fromPerSecond: 2000,
  /** Part of its weight that it begins with; each step doubles it. Less means more views, and later relief for the others. */
  first: 0.25,
  /** So long it carries a part before it asks for the next: its code is compiled and its connections are open by then. */
  carryMs: 1000,
} as const;
