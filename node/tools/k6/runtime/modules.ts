// The names of the modules that a k6 script can import. The compiler refuses other `k6/` specifiers.

/** These extensions of k6 are built in. */
export const EXTENSIONS = ["k6/x/faker", "k6/x/sse"] as const;

const NAMES = [
  "k6",
  "k6/crypto",
  "k6/crypto/x509",
  "k6/data",
  "k6/encoding",
  "k6/execution",
  "k6/experimental/csv",
  "k6/experimental/fs",
  "k6/experimental/streams",
  "k6/experimental/webcrypto",
  "k6/experimental/websockets",
  "k6/html",
  "k6/http",
  "k6/metrics",
  "k6/net/grpc",
  "k6/secrets",
  "k6/timers",
  "k6/websockets",
  "k6/ws",
  ...EXTENSIONS,
  "loadswarm/script",
] as const;

export type BuiltInModule = (typeof NAMES)[number];

export const BUILT_IN_MODULES: readonly string[] = NAMES;

/** Returns why a k6 module is unavailable, if it is. Importing it is allowed as long as no running scenario uses it. */
export function absenceOf(specifier: string): "browser" | "extension" | undefined {
  if (BUILT_IN_MODULES.includes(specifier)) return undefined;
  if (/^k6\/(experimental\/|x\/)?browser$/.test(specifier)) return "browser";
  return specifier.startsWith("k6/x/") ? "extension" : undefined;
}
