// Tests the parsers of the built-in extensions: data source names, durations and the names of statements.

import assert from "node:assert/strict";
import { it } from "node:test";
import { durationMsOf } from "../../../../node/tools/k6/loader/extensions/duration.ts";
import { METHODS, textsOf as argumentsOf } from "../../../../node/tools/k6/loader/extensions/redis/arguments.ts";
import { sourceOf } from "../../../../node/tools/k6/loader/extensions/sql/mysql-source.ts";
import { settingsOf } from "../../../../node/tools/k6/loader/extensions/sql/postgres-source.ts";
import { nameOf } from "../../../../node/tools/k6/loader/extensions/sql/statement-name.ts";
import { Random } from "../../../support/random.ts";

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
