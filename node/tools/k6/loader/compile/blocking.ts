// The table of what blocks in k6 and what calls back into the script. A module that gains a blocking function needs a
// row here and `blocking()` around that function. If the row is missing, the call is reported at run time.

/** The exports that block, by module. */
export const BLOCKING_EXPORTS: Readonly<Record<string, readonly string[]>> = {
  k6: ["sleep"],
  "k6/http": ["batch", "del", "get", "head", "options", "patch", "post", "put", "query", "request"],
  "k6/ws": ["connect"],
  "k6/x/sse": ["open"],
};

/** The methods of k6's objects that block. They are known by name alone, whatever their receiver is. */
export const BLOCKING_METHODS: ReadonlySet<string> = new Set([
  "clickLink",
  "connect",
  "healthCheck",
  "invoke",
  "submitForm",
]);

/** The exports that block if a callback does. Their second argument is that callback, or an object of callbacks. */
export const CALLING_EXPORTS: Readonly<Record<string, readonly string[]>> = {
  k6: ["check", "group"],
  "k6/data": ["SharedArray"],
};

const FIRST =
  `each every filter find findIndex findLast findLastIndex flatMap forEach is map not reduce reduceRight some
  sort toSorted`.split(/\s+/);

/** The methods of JavaScript and of `k6/html` that block if a callback does, with the position of that callback. */
export const CALLING_METHODS: ReadonlyMap<string, number> = new Map([
  ...FIRST.map((name) => [name, 0] as const),
  ...["from", "groupBy", "replace", "replaceAll"].map((name) => [name, 1] as const),
]);

/** These methods and global functions call back later, in a turn of the callback's own, so their caller never waits. */
export const PROMISE_METHODS: ReadonlySet<string> = new Set(["then", "catch", "finally"]);
export const TIMERS: ReadonlySet<string> = new Set(["setTimeout", "setInterval"]);

/** A method with one of these names does not block, unless the script itself uses the name for something. */
export const PLAIN_METHODS: ReadonlySet<string> = new Set([
  ...[Array, ArrayBuffer, DataView, Date, Map, Number, Object, Promise, RegExp, Set, String].flatMap(({ prototype }) =>
    Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor"),
  ),
  ..."attr html json text".split(" "),
]);
