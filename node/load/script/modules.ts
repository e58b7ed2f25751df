// The table of the modules that a k6 script can import. The compiler refuses every other `k6/` specifier.

export const BUILT_IN_MODULES: readonly string[] = [
  "k6",
  "k6/crypto",
  "k6/data",
  "k6/encoding",
  "k6/execution",
  "k6/html",
  "k6/http",
  "k6/metrics",
  "k6/secrets",
  "k6/timers",
];
