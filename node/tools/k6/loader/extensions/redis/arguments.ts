// Converts the arguments of a method of k6/x/redis as k6 does for a Go function, which scripts rely on.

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

/** A missing string is empty, a missing integer is 0, and a surplus argument is ignored. */
export function textsOf(types: string, args: readonly unknown[]): string[] {
  const all = types.endsWith("*") ? types.slice(0, -2).padEnd(args.length, types.at(-2)) : types;
  return Array.from(all, (type, index) => {
    const value = args[index];
    if (type === "s") return index < args.length ? String(value) : "";
    if (type === "i") return String(Math.trunc(Number(value)) || 0);
    if (typeof value === "boolean") return value ? "1" : "0";
    if (typeof value === "string" || typeof value === "number") return String(value);
    throw new TypeError(
      `unsupported type provided for argument at index ${index}, supported types are string, number, and boolean`,
    );
  });
}
