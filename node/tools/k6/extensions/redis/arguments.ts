// Converts the arguments of a method of k6/x/redis as k6 does for a Go function, which scripts rely on.

import { decimalOf } from "../decimal.ts";

/**
 * Each of these methods passes its arguments to the command of its name. A letter is the type of a parameter: `s` for a
 * string, `i` for an integer and `v` for any value. A star repeats the last one.
 */
export const METHODS: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries({
    "": "randomKey",
    s: "get getDel incr decr ttl persist lpop rpop llen hgetall hkeys hvals hlen smembers srandmember spop",
    "s*": "del exists mget",
    si: "incrBy decrBy expire lindex",
    sii: "lrange",
    sis: "lset lrem",
    ss: "hget",
    "ss*": "hdel",
    ssi: "hincrby",
    sss: "hsetnx",
    ssv: "hset",
    sv: "getSet sismember",
    "sv*": "lpush rpush sadd srem",
  }).flatMap(([types, methods]) => methods.split(" ").map((method) => [method, types])),
);

/** Go's integers have 64 bits, and a larger number becomes the largest of them. */
export function integerOf(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  const number = Number.isFinite(Number(value)) ? Math.trunc(Number(value)) : 0;
  if (Number.isSafeInteger(number)) return String(number);
  return String(number >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(Math.max(number, -(2 ** 63))));
}

/**
 * A string that is missing or null is empty, a missing integer is 0, and a surplus argument is ignored. `offset` is the number of the
 * method's parameters before `args`.
 */
export function textsOf(types: string, args: readonly unknown[], offset = 0): string[] {
  const all = types.endsWith("*") ? types.slice(0, -2).padEnd(args.length, types.at(-2)) : types;
  return Array.from(all, (type, index) => {
    const value = args[index];
    if (type === "s") return String(value ?? "");
    if (type === "i") return integerOf(value);
    if (typeof value === "boolean") return value ? "1" : "0";
    if (typeof value === "string") return value;
    if (typeof value === "number") return decimalOf(value);
    throw new TypeError(
      `unsupported type provided for argument at index ${offset + index}, supported types are string, number, and boolean`,
    );
  });
}
