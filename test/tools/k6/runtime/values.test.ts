// Tests values that a script sees or logs. The expected ones are those of k6 2.4.0.

import assert from "node:assert/strict";
import { it } from "node:test";
import { jsonErrorOf } from "../../../../node/tools/k6/runtime/http/json-error.ts";
import { loggedTextOf } from "../../../../node/tools/k6/runtime/modules/logged-text.ts";
import { Random } from "../../../support/random.ts";
import { startWebSocketServer } from "../../../support/servers/websocket.ts";
import { load } from "./support.ts";

async function logsOf(source: string, settings = {}) {
  using script = await load(source, settings);
  await script.iterate();
  return script.logs;
}

it("a logged object keeps its errors, and what JSON lacks", () => {
  const value = {
    cause: new Error("refused"),
    n: [Number.NaN, 1n, undefined],
    at: new Date(0),
    map: new Map([[1, 2]]),
  };
  const text = '{ cause: Error: refused, n: [ NaN, 1, null ], at: "1970-01-01T00:00:00.000Z", map: {} }';
  assert.equal(loggedTextOf(value), text);
});

const circle = { inner: [] };
circle.inner.push(circle);
const twice = {};

for (const [name, value, text] of [
  ["a string has no quotes", "a", "a"],
  ["a string in a list has quotes", ["a", true, null], '[ "a", true, null ]'],
  ["an empty list or object has no spaces", [[], {}], "[ [], {} ]"],
  ["a function has no source", { f() {} }, "{ f: [object Function] }"],
  ["a symbol is its description", Symbol("a"), "a"],
  ["a circle is named", circle, "{ inner: [ [Circular] ] }"],
  ["an object that appears twice is no circle", [twice, twice], "[ {}, {} ]"],
  ["an invalid date is an empty object", new Date(Number.NaN), "{}"],
  ["a typed array has its type and length", Int16Array.of(1, -2), "Int16Array(2) [ 1, -2 ]"],
  ["an empty typed array has no spaces", new Uint8Array(0), "Uint8Array(0) []"],
  ["a buffer has its bytes", Uint8Array.of(1, 255).buffer, "ArrayBuffer { [Uint8Contents]: <01 ff>, byteLength: 2 }"],
])
  it(`in the log, ${name}`, () => assert.equal(loggedTextOf(value), text));

it("a logged object that is huge, deep or shared many times gives a short text", () => {
  let [deep, shared] = [[], {}];
  for (let i = 0; i < 100_000; i++) deep = [deep];
  for (let i = 0; i < 100; i++) shared = { a: shared, b: shared };
  for (const value of [deep, shared, new Array(2 ** 32 - 1), new Uint8Array(1e7)])
    assert.ok(loggedTextOf(value).length < 100_000);
});

it("an error in JSON names the line and the character of a bad token", () => {
  const random = new Random(1);
  for (let i = 0; i < 100; i++) {
    const [before, spaces] = [random.pick([0, 1, 2, 50]), random.pick([0, 1, 30])];
    const text = `[\n${'{"x": "x"},\n'.repeat(before)}${" ".repeat(spaces)}x, 1]`;
    const isPlaced = (error) =>
      jsonErrorOf(text, error.message).message.includes(`line ${before + 2}, character ${spaces + 1} `);
    assert.throws(() => JSON.parse(text), isPlaced);
  }
});

it("a gRPC status is its name in a text, and its number in JSON", async () => {
  const logs = await logsOf(`import grpc from "k6/net/grpc";
    export default () => console.log(String(grpc.StatusNotFound), JSON.stringify(grpc.StatusNotFound), grpc.StatusOK == 0);`);
  assert.deepEqual(logs, ["NotFound 5 true"]);
});

it("a named secret source never gives the secret of the default one", async () => {
  const source = `import secrets from "k6/secrets";
    export default async () => {
      for (const name of ["default", "test", "staging"]) console.log(await secrets.source(name).get("key").catch(() => "throws"));
    };`;
  assert.deepEqual(await logsOf(source, { secrets: { key: "a", "test@key": "b" } }), ["a", "b", "throws"]);
});

it("a metric cannot become a time, and a missing file has a named error", async () => {
  const logs = await logsOf(`import { open } from "k6/experimental/fs";
    const names = [await open("none").catch((error) => error.name)];
    new Trend("t");
    try { new Trend("t", true); } catch { names.push("throws"); }
    export default async () => console.log(...names, await open("none").catch((error) => error.name));`);
  assert.deepEqual(logs, ["NotFoundError throws ForbiddenError"]);
});

it("timers run in the order in which they are due, also when they wait for a blocking call", async () => {
  const logs = await logsOf(`export default () => {
    const ran = [];
    const ids = Array.from({ length: 200 }, (_, i) => setTimeout(() => { ran.push(i); clearTimeout(ids[i + 1]); }, 1));
    setTimeout(() => console.log(ran.length, ran.every((each, i) => each === 2 * i)), 2);
    if (__ITER === 0) sleep(0.001);
  };`);
  assert.deepEqual(logs, ["100 true"]);
});

it("the key of a data attribute has an initialism in capitals", async () => {
  const logs = await logsOf(`import { parseHTML } from "k6/html";
    export default () => console.log(parseHTML('<a data-user-id="1" data-id-card="2">').find("a").data());`);
  assert.deepEqual(logs, ["{ userID: 1, idCard: 2 }"]);
});

const withSocket = (url: string, code: string) =>
  logsOf(`import { WebSocket } from "k6/websockets";
    export default () => {
      const socket = new WebSocket("${url}");
      socket.onerror = () => console.log("error");
      socket.onclose = ({ code }) => console.log("close", code);
      ${code}
    };`);

it("a WebSocket counts what it was given to send, and refuses the code 1001", async () => {
  using server = await startWebSocketServer();
  const logs = await withSocket(
    server.url,
    `socket.onopen = () => {
      socket.send('"ä"');
      try { socket.close(1001); } catch { console.log(socket.bufferedAmount); }
      setTimeout(() => { console.log(socket.bufferedAmount); socket.close(); }, 50);
    };`,
  );
  assert.deepEqual(logs, ["4", "0", "close 1000"]);
});

it("a WebSocket that is closed while it connects, or whose listener throws, reports an error and its end", async () => {
  using server = await startWebSocketServer();
  assert.deepEqual(await withSocket(server.url, "socket.close(3000);"), ["error", "close 3000"]);
  const logs = await withSocket(server.url, 'socket.onopen = () => { sleep(0.001); throw new Error("own"); };');
  assert.deepEqual(
    logs.map((line) => line.split("\n")[0]),
    ["error", "close undefined", "Error: own"],
  );
});
