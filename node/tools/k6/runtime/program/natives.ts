// Provides versions of JavaScript's own higher-order functions whose callbacks may block.

import { andThen, type Callable, repeatable, resume, type Steps } from "../contract.ts";

type Loop = (list: unknown[], callback: Callable, rest: unknown[]) => Steps;

const versions = new Map<unknown, Callable>();

/** Returns the version of a standard function that waits for its callback, or else the function itself. */
export function waitingVersionOf(fn: unknown): unknown {
  return versions.get(fn) ?? fn;
}

function define(owner: object, name: string, steps: (self: never, callback: Callable, rest: unknown[]) => Steps): void {
  const native = Reflect.get(owner, name) as Callable;
  versions.set(native, function (...args) {
    if (typeof args[0] !== "function" || this === null || this === undefined) return native.apply(this, args);
    return resume(steps(Object(this) as never, args[0] as Callable, args.slice(1)));
  });
}

const forEach: Loop = function* (list, callback, [self]) {
  for (let i = 0, { length } = list; i < length; i++) if (i in list) yield callback.call(self, list[i], i, list);
};

const map: Loop = function* (list, callback, [self]) {
  const results = new Array<unknown>(list.length);
  for (let i = 0; i < results.length; i++) if (i in list) results[i] = yield callback.call(self, list[i], i, list);
  return results;
};

const filter: Loop = function* (list, callback, [self]) {
  const kept = [];
  for (let i = 0, { length } = list; i < length; i++) {
    const item = list[i];
    if (i in list && (yield callback.call(self, item, i, list))) kept.push(item);
  }
  return kept;
};

const flatMap: Loop = function* (list, callback, rest) {
  return ((yield* map(list, callback, rest)) as unknown[]).flat();
};

function quantify(decisive: boolean): Loop {
  return function* (list, callback, [self]) {
    for (let i = 0, { length } = list; i < length; i++) {
      if (i in list && Boolean(yield callback.call(self, list[i], i, list)) === decisive) return decisive;
    }
    return !decisive;
  };
}

function find(isBackwards: boolean, givesIndex: boolean): Loop {
  return function* (list, callback, [self]) {
    for (let n = 0, { length } = list; n < length; n++) {
      const i = isBackwards ? length - 1 - n : n;
      const item = list[i];
      if (yield callback.call(self, item, i, list)) return givesIndex ? i : item;
    }
    return givesIndex ? -1 : undefined;
  };
}

function reduce(isBackwards: boolean): Loop {
  return function* (list, callback, rest) {
    let [total] = rest;
    let hasTotal = rest.length > 0;
    for (let n = 0, { length } = list; n < length; n++) {
      const i = isBackwards ? length - 1 - n : n;
      if (!(i in list)) continue;
      total = hasTotal ? yield callback(total, list[i], i, list) : list[i];
      hasTotal = true;
    }
    if (!hasTotal) throw new TypeError("Reduce of empty array with no initial value");
    return total;
  };
}

const TYPED_ARRAY = Object.getPrototypeOf(Uint8Array.prototype) as object;

for (const [name, loop] of Object.entries({
  forEach,
  some: quantify(true),
  every: quantify(false),
  find: find(false, false),
  findIndex: find(false, true),
  findLast: find(true, false),
  findLastIndex: find(true, true),
  reduce: reduce(false),
  reduceRight: reduce(true),
})) {
  define(Array.prototype, name, loop);
  define(TYPED_ARRAY, name, loop);
}
for (const [name, loop] of Object.entries({ map, filter, flatMap })) define(Array.prototype, name, loop);

for (const { prototype } of [Map, Set]) {
  define(prototype, "forEach", function* (collection: Map<unknown, unknown>, callback, [self]) {
    for (const [key, value] of collection.entries()) yield callback.call(self, value, key, collection);
  });
}

// These functions have no side effects until their last callback returns, so `repeatable` can safely rerun them.
for (const native of [
  Array.prototype.sort,
  Array.prototype.toSorted,
  Reflect.get(TYPED_ARRAY, "map"),
  Reflect.get(TYPED_ARRAY, "filter"),
  String.prototype.replace,
  String.prototype.replaceAll,
] as Callable[]) {
  versions.set(native, repeatable(native));
}

versions.set(Array.from, function (...args) {
  const [items, callback, self] = args as [Iterable<unknown>, Callable | undefined, unknown];
  if (typeof callback !== "function" || this !== Array) return Reflect.apply(Array.from, this, args);
  return resume(mapItems(items, callback, self));
});

function* mapItems(items: Iterable<unknown>, callback: Callable, self: unknown): Steps {
  const results: unknown[] = [];
  for (const item of Symbol.iterator in Object(items) ? items : Array.from(items))
    results.push(yield callback.call(self, item, results.length));
  return results;
}

for (const groupBy of [Object.groupBy, Map.groupBy] as Callable[]) {
  const repeated = repeatable(groupBy);
  versions.set(groupBy, (items, callback) => repeated([...(items as Iterable<unknown>)], callback));
}

/** Replaces `new Promise(executor)`. If the executor makes a blocking call, the caller is suspended too. */
export function newPromise(executor: unknown): unknown {
  if (typeof executor !== "function") return new Promise(executor as never);
  const { promise, resolve, reject } = Promise.withResolvers();
  const fail = (error: unknown): unknown => {
    reject(error);
    return promise;
  };
  try {
    return andThen(executor(resolve, reject), () => promise, fail);
  } catch (error) {
    return fail(error);
  }
}
