// Loads, before a run starts, the code that a user's test may need during it.
//
// The first use of a large module stalls a load thread for up to 100 ms, which lands in the script's own timers and holds up
// its other VUs. Loading all of them would slow every start, so the test's text decides. A wrong guess changes no load: the
// module is then loaded for nothing, or at its first use.

import { preloadTls } from "../../net/socket.ts";

/** Each row has a pattern for the test's text, and a function that uses the module once. */
export type Preloads = readonly (readonly [RegExp, () => unknown])[];

const OF_ALL_TOOLS: Preloads = [
  [/https|wss:|grpc/i, preloadTls],
  // V8 opens its tables of locales at the first use.
  [/localeCompare|\bIntl\./, () => "a".localeCompare("ä")],
];

export function preloadFor(texts: readonly string[], ofTool: Preloads): void {
  for (const [pattern, load] of [...OF_ALL_TOOLS, ...ofTool]) if (texts.some((text) => pattern.test(text))) load();
}
