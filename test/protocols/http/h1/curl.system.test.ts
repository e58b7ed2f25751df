// Compares the built-in HTTP/1.1 client with curl on flawed responses that real servers send.
// Needs: curl

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { clientOf, listen, onRequest, requestTo } from "./servers.ts";

const OK = "HTTP/1.1 200 OK\r\n";
const LENGTH = "content-length: 2\r\n";
const REST = `${LENGTH}\r\nok`;
const CHUNKED = `${OK}transfer-encoding: chunked\r\n\r\n`;

/** Each row has a name, a response whose body is "ok", and the value of its `x` header. */
const FLAWED = [
  ["a folded value", `${OK}x: one\r\n\t two\r\n${REST}`, "one two"],
  ["a repeated length", `${OK}${LENGTH}${REST}`, null],
  ["a list of equal lengths", `${OK}content-length: 2, 2\r\n\r\nok`, null],
  ["bare line feeds", "HTTP/1.1 200 OK\nx: a\ncontent-length: 2\n\nok", "a"],
  ["a space before a colon", `${OK}x : a\r\n${REST}`, "a"],
  ["names that are no tokens", `${OK}a b: c\r\n\xe4: d\r\n: e\r\nx: a\r\n${REST}`, "a"],
  ["a control character in a value", `${OK}x: a\x01b\r\n${REST}`, "a\x01b"],
  ["an untidy status line", `HTTP/1.1  200\tO\x01K\r\n${REST}`, null],
  ["a padded chunk size", `${CHUNKED}2  \r\nok\r\n0\r\n\r\n`, null],
  ["spaces around a chunk extension", `${CHUNKED}2 ; a=b\r\nok\r\n0\r\n\r\n`, null],
] as const;

const flawed = () => listen(onRequest((socket, head) => socket.write(FLAWED[/\d+/.exec(head)[0]][1], "latin1")));

test("flawed responses with only one reading are accepted, all on one connection", async () => {
  await using target = await flawed();
  using client = clientOf();
  for (const [i, [name, , x]] of FLAWED.entries()) {
    const exchange = await client.settle(requestTo(target.origin, { path: `/${i}` }));
    assert.deepEqual(
      [exchange.error, exchange.status, `${exchange.body}`, exchange.header("x")],
      [null, 200, "ok", x],
      name,
    );
  }
  assert.equal(target.connections(), 1);
});

const skip =
  process.env["CI"] === undefined && spawnSync("curl", ["--version"]).error !== undefined && "curl is missing";

// Versions of curl differ on the later rows, so only those that all of them accept are compared.
test("curl reads the same bodies", { skip }, async () => {
  await using target = await flawed();
  const urls = [0, 1, 3, 4].map((i) => `${target.origin}/${i}`);
  const { stdout } = await promisify(execFile)("curl", ["-q", "-sS", "--noproxy", "*", ...urls]);
  assert.equal(stdout, "ok".repeat(urls.length));
});
