// Draws a script from a seed that calls the methods of k6's Redis client, with right and wrong arguments.

import { Random } from "../../../support/random.ts";

/** A letter stands for an argument: a key, a field, an integer or a value. */
const METHODS = Object.entries({
  k: "get getDel incr decr ttl persist lpop rpop llen hgetall hkeys hvals hlen smembers",
  kk: "del exists mget",
  kv: "set getSet sismember lpush sadd",
  kvi: "set",
  kvv: "rpush sadd srem",
  ki: "incrBy decrBy lindex",
  kii: "lrange",
  kiv: "lset lrem",
  kf: "hget hdel",
  kfv: "hset hsetnx",
  kfi: "hincrby",
}).flatMap(([types, names]) => names.split(" ").map((name) => [name, types]));

const ARGUMENTS = {
  f: ['"x"', '"y"', "1", '"__proto__"'],
  i: ["0", "1", "-1", "-2", "2.9", '"3"', '"x"', "true", "null", "NaN", "2 ** 53 + 2", "Infinity", "-(2 ** 62)"],
  v: [
    ['"a"', '""', '"10"', '"ü😀\\r\\n"', '"x".repeat(70000)', "true", "false", "null", "[1]", "{}", "5n"],
    ["7", "-0", "1.5", "1e-7", "1.25e21", "2 ** 60", "NaN", "Infinity", "-Infinity"],
  ].flat(),
};

/** These calls have results that depend on the time or on chance unless their arguments are chosen. */
const SEQUENCES = [
  ['del("one")', 'srandmember("one")', 'sadd("one", 1)', 'srandmember("one")', 'spop("one")'],
  ['set("brief", 1)', 'expire("brief", 9000.5)', 'persist("brief")', 'expire("brief", -1)', 'expire("brief")'],
  ['sendCommand("multi")', 'sendCommand("set", "t", "a")', 'sendCommand("INCR", "t")', 'sendCommand("exec")'],
  ['sendCommand("eval", "return {1, {ARGV[1], false}, {}}", 0, 1e-9)', 'sendCommand("eval", "return nil", 0)'],
  ['sendCommand("Zadd", "z", 1.5, "a", -Infinity, "b")', 'sendCommand("ZRANGE", "z", 0, -1, "WITHSCORES")'],
  ['sendCommand("noSuchCommand", 1)', 'sendCommand("get")', 'sendCommand("echo", "a", null)', "sendCommand()"],
  ['sendCommand("hgetall", "hash")', 'sendCommand("blpop", "none", 0.01)', 'sendCommand("ttl", "none")'],
  ['sendCommand("flushdb")', "randomKey()", 'set("only", 1)', "randomKey()"],
];

export function callsOf(seed: number, count: number): string[] {
  const random = new Random(seed);
  const drawn = Array.from({ length: count }, () => {
    const [name, types] = random.pick(METHODS);
    const own = name.startsWith("h") ? "hash" : /^(l|rp)/.test(name) ? "list" : /^s(?!et)/.test(name) ? "set" : "text";
    const key = () => random.pick([...Array(6).fill(`"${own}"`), '"text"', '"list"', "7", "null", '["a", "b"]']);
    const args = Array.from(types, (type) => (type === "k" ? key() : random.pick(ARGUMENTS[type])));
    if (random.integer(1, 12) === 1) args.pop();
    // What a key with an expiry gives would depend on the time.
    if (name === "set" && args.length === 3)
      args.splice(0, 3, '"expiring"', args[1], random.pick(["0", "-1", "9000.5", '"9000"', "null"]));
    return [`${name}(${args.join(", ")})`];
  });
  for (const sequence of SEQUENCES) drawn.splice(random.integer(0, drawn.length), 0, sequence);
  return drawn.flat();
}

/** The script pushes each outcome to the list `results` of another server. The order of a set or a hash is not defined. */
export function scriptOf(clients: readonly { options: unknown; calls: string[] }[], resultsUrl: string): string {
  const parts = clients.map(
    ({ options, calls }) =>
      `[new redis.Client(${JSON.stringify(options)}), [${calls.map((call) => `\n[${JSON.stringify(call)}, (c) => c.${call}]`)}]]`,
  );
  return `import redis from "k6/x/redis";
    const parts = [${parts}];
    const out = new redis.Client(${JSON.stringify(resultsUrl)});
    const shown = (call, value) => /^(smembers|hkeys|hvals|sendCommand."hgetall)/.test(call) ? [...value].sort() : /^hgetall/.test(call) ? Object.entries(value).sort() : value;
    const withoutPort = (text) => text.replace(/:\\d+->/, "->");
    export default async function () {
      const results = [];
      for (const [client, calls] of parts) {
        results.push([client.isConnected()]);
        for (const [call, send] of calls)
          results.push(await send(client).then(
            (value) => [call, typeof value, shown(call, value)],
            (error) => [call, typeof error, withoutPort(String(error)), withoutPort(error.error()), "redisError" in error, error.timeout && error.timeout()],
          ));
        results.push([client.isConnected()]);
      }
      await out.rpush("results", ...results.map((result) => JSON.stringify(result).replace(/xxxx+/g, "LONG")));
    }`;
}
