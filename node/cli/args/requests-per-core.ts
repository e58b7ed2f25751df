// Holds the default of `--requests-per-core`. Every command loads it for the help text, so it imports nothing.

/** One load thread is taken to send this many requests per second. docs/sizing.md derives both from the benchmarks. */
export const REQUESTS_PER_CORE = { plan: 15_000, script: 12_000 } as const;
