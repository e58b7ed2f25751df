// Tests the parsers of the built-in extensions: data source names, durations, the names of statements and Redis's replies.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MAX_REPLY_BYTES } from "../../../../node/protocols/redis/transport.ts";
import { decimalOf } from "../../../../node/tools/k6/extensions/decimal.ts";
import { durationMsOf } from "../../../../node/tools/k6/extensions/duration.ts";
import { METHODS, textsOf as argumentsOf } from "../../../../node/tools/k6/extensions/redis/arguments.ts";
import { optionsOf } from "../../../../node/tools/k6/extensions/redis/options.ts";
import { ReplyError, ReplyReader } from "../../../../node/tools/k6/extensions/redis/resp.ts";
import { slotOf } from "../../../../node/tools/k6/extensions/redis/slot.ts";
import { bytesOf, textOf } from "../../../../node/tools/k6/extensions/redis/text.ts";
import { sourceOf } from "../../../../node/tools/k6/extensions/sql/mysql-source.ts";
import { settingsOf } from "../../../../node/tools/k6/extensions/sql/postgres-source.ts";
import { nameOf } from "../../../../node/tools/k6/extensions/sql/statement-name.ts";
import { forSeeds, Random } from "../../../support/random.ts";

function textsOf(seed, count) {
  const random = new Random(seed);
  const character = () => random.pick([..."ab1 @:/?#&=%+'\"\\()ü-*"]);
  return Array.from({ length: count }, () => Array.from({ length: random.integer(1, 12) }, character).join(""));
}

it("any password arrives unchanged from each form of a data source name", () => {
  for (const password of textsOf(1, 500)) {
    const expected = { user: "ada", password, host: "::1", port: "5", dbname: "shop", sslmode: "disable" };
    const quoted = password.replace(/['\\]/g, "\\$&");
    assert.deepEqual(
      settingsOf(`postgres://ada:${encodeURIComponent(password)}@[::1]:5/shop?sslmode=disable`),
      expected,
    );
    assert.deepEqual(
      settingsOf(` user=ada password = '${quoted}' host=::1 port=5 dbname=shop sslmode=disable `),
      expected,
    );
    assert.deepEqual(sourceOf(`ada:${password}@tcp(db:5)/shop?tls=true`), {
      user: "ada",
      password,
      host: "db",
      port: 5,
      database: "shop",
      parameters: { tls: "true" },
    });
  }
  assert.equal(settingsOf("postgresql://ada:p@ss@db/shop").password, "p@ss");
  assert.partialDeepStrictEqual(sourceOf("root@/shop"), { user: "root", host: "127.0.0.1", port: 3306 });
});

it("a wrong data source name is refused without being quoted", () => {
  const refusal = (error) => /data source name/.test(error.message) && !error.message.includes("sesame");
  for (const name of ["ada:sesame@db/shop", "postgres://ada:sesame%@db", "password='sesame"])
    assert.throws(() => settingsOf(name), refusal);
  for (const name of ["mysql://ada:sesame@db:3306/shop", "ada:sesame@unix(/a.sock)/shop", "ada:sesame@tcp(db)"])
    assert.throws(() => sourceOf(name), refusal);
});

it("a duration has Go's syntax", () => {
  assert.deepEqual(["0", "300ms", "1h10m10s", "-1.5h", ".5s"].map(durationMsOf), [0, 300, 4_210_000, -5_400_000, 500]);
  for (const text of ["", "10", "1d", "1s ", undefined]) assert.throws(() => durationMsOf(text), /not a duration/);
});

it("statements that differ only in their values have one name, which shows none of them", () => {
  for (const [i, text] of textsOf(2, 500).entries()) {
    const rows = Array(1 + (i % 3)).fill(`(${i - 9}, '${text.replace(/['\\]/g, "$&$&")}')`);
    assert.equal(nameOf(`INSERT INTO t1 -- it's\n  VALUES ${rows.join(", ")};`, false), "INSERT INTO t1 VALUES (?)");
  }
  assert.equal(nameOf('SELECT "a" FROM t WHERE b = $1', false), 'SELECT "a" FROM t WHERE b = $1');
  assert.equal(nameOf('SELECT "secret"', true), "SELECT ?");
});

it("the arguments of a Redis method are converted as for a Go function", () => {
  for (const [method, args, expected] of [
    ["hincrby", ["h", "x"], ["h", "x", "0"]],
    ["expire", [7, 2.9], ["7", "2"]],
    ["lpop", ["list", 5], ["list"]],
    ["del", [["a", "b"], "c"], ["a,b", "c"]],
    ["rpush", ["list", true, 1.5, "x"], ["list", "1", "1.5", "x"]],
    ["randomKey", [1], []],
  ])
    assert.deepEqual(argumentsOf(METHODS[method], args), expected);
  assert.throws(() => argumentsOf(METHODS.sadd, ["set", {}]), /unsupported type .* index 1/);
});

it("a number is written without an exponent, and keeps its value", () => {
  forSeeds(500, (random) => {
    const value = (random.next() - 0.5) * 10 ** random.integer(-320, 308);
    assert.match(decimalOf(value), /^-?\d+(\.\d+)?$/);
    assert.equal(Number(decimalOf(value)), value);
  });
});

it("Redis's replies are the same however their bytes are divided", () => {
  forSeeds(300, (random) => {
    const draw = (depth) => {
      const [text, number] = [random.pick(["", "OK", "ü 😀"]), random.integer(-1e9, 1e9)];
      const bulk = `${text}\r\n$1`.repeat(random.integer(0, 3));
      const items = Array.from({ length: depth < 3 ? random.integer(0, 3) : 0 }, () => draw(depth + 1));
      return random.pick([
        [text, `+${text}\r\n`],
        [new ReplyError(text), `-${text}\r\n`],
        [number, `:${number}\r\n`],
        [null, random.pick(["$-1\r\n", "*-1\r\n"])],
        [bulk, `$${Buffer.byteLength(bulk)}\r\n${bulk}\r\n`],
        [items.map(([value]) => value), `*${items.length}\r\n${items.map(([, written]) => written).join("")}`],
      ]);
    };
    const drawn = [draw(0), draw(1), draw(2)];
    const bytes = Buffer.from(drawn.map(([, written]) => written).join(""));
    const [reader, replies] = [new ReplyReader(), []];
    for (let at = 0; at < bytes.length;) replies.push(...reader.read(bytes.subarray(at, (at += random.integer(1, 9)))));
    assert.deepEqual(
      replies,
      drawn.map(([value]) => value),
    );
  });
  for (const text of ["HTTP/1.1 400 Bad Request", "$x\r\n", "*1.5\r\n"])
    assert.throws(() => new ReplyReader().read(Buffer.from(text)), /not in the Redis protocol/);
});

it("a reply of Redis may be as large as in a plan, however many came before it", () => {
  const mebibyte = Buffer.from(`$${2 ** 20}\r\n${"x".repeat(2 ** 20)}\r\n`);
  const readAll = (start, chunk, reader = new ReplyReader()) =>
    [Buffer.from(start), ...Array(65).fill(chunk)].flatMap((each) => reader.read(each).map(() => 1)).length;
  assert.equal(readAll("+OK\r\n", mebibyte), 66);
  for (const [start, chunk] of [
    [`$${MAX_REPLY_BYTES}\r\n`, Buffer.alloc(1)],
    ["*100\r\n", mebibyte],
    ["+", Buffer.alloc(2 ** 20, "x")],
  ])
    assert.throws(() => readAll(start, chunk), /the reply is larger than 64 MiB/);
});

it("any bytes from Redis are sent back unchanged, and the UTF-8 among them is read as text", () => {
  const edges = [
    0, 0x41, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff,
  ];
  forSeeds(2000, (random) => {
    const text = random.pick(["a", "ü", "€", "💀", "\ufffd", "\u{10ffff}"]);
    const noise = () => Array.from({ length: random.integer(0, 8) }, () => random.pick(edges));
    const bytes = Buffer.from([...noise(), ...Buffer.from(text), ...noise()]);
    const read = textOf(bytes, 0, bytes.length);
    assert.ok(read.includes(text));
    assert.deepEqual(bytesOf(read), bytes);
  });
  assert.notEqual(slotOf("\udc80"), slotOf("\udc81"));
});

it("a key has the slot that the specification of Redis Cluster gives it", () => {
  assert.equal(slotOf("123456789"), 0x31c3);
  assert.deepEqual(["{a}.b", "x{a}{b}", "x{{a}}"].map(slotOf), ["a", "a", "{a"].map(slotOf));
  assert.notEqual(slotOf("x{}{a}"), slotOf("a"));
});

it("the options for Redis that k6 accepts are accepted", () => {
  for (const [options, settings] of [
    ["redis://a?client_name=a=b%", { clientName: "a=b%" }],
    ["REDISS://:p#w@a/1/#cache", { database: 1, password: "p#w", tls: { rejectUnauthorized: true } }],
    [{ socket: { idleTimeout: 300_000, readTimeout: "250" } }, { maxIdleMs: 300_000, readTimeoutMs: 250 }],
    ["redis://a?read_timeout=1000h", { readTimeoutMs: 2 ** 31 - 1, poolTimeoutMs: 2 ** 31 - 1 }],
  ])
    assert.partialDeepStrictEqual(optionsOf(options).settings, settings);
});

it("wrong options for Redis are refused", () => {
  for (const options of [
    "redis://a?pool_size=x",
    "redis://a?family=4",
    { socket: { idleTimeout: "5m" } },
    { socket: { prt: 1 } },
    { cluster: { nodes: [] } },
    5,
  ])
    assert.throws(() => optionsOf(options), /invalid options/);
});
