// Lists the methods that block, and those that call back into the script. runtime/modules.ts lists such exports.

/** The methods of k6's objects that block. They are matched by name alone, on any object. */
export const BLOCKING_METHODS: ReadonlySet<string> = new Set([
  "clickLink",
  "connect",
  "healthCheck",
  "invoke",
  "submitForm",
]);

const FIRST =
  `each every filter find findIndex findLast findLastIndex flatMap forEach is map not reduce reduceRight some
  sort toSorted`.split(/\s+/);

/** JavaScript and `k6/html` methods that block if their callback does, each mapped to the callback's position. */
export const CALLING_METHODS: ReadonlyMap<string, number> = new Map([
  ...FIRST.map((name) => [name, 0] as const),
  ...["from", "groupBy", "replace", "replaceAll"].map((name) => [name, 1] as const),
]);

/** These methods and functions run their callback later, so a blocking callback does not block their caller. */
export const PROMISE_METHODS: ReadonlySet<string> = new Set(["then", "catch", "finally"]);
export const TIMERS: ReadonlySet<string> = new Set(["setTimeout", "setInterval"]);

/** Method names that are assumed not to block, unless the script defines a property with the same name. */
export const PLAIN_METHODS: ReadonlySet<string> = new Set([
  ...[Array, ArrayBuffer, DataView, Date, Map, Number, Object, Promise, RegExp, Set, String].flatMap(({ prototype }) =>
    Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor"),
  ),
  ..."attr html json text".split(" "),
]);
