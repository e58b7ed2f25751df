import assert from "node:assert/strict";
import { it } from "node:test";
import { HeadCache } from "../../../../node/protocols/http/h1/head-cache.ts";
import { headersOf, valuesOf } from "../../../../node/protocols/http/h1/head-text.ts";
import { ResponseParser } from "../../../../node/protocols/http/h1/parser.ts";
import { forSeeds } from "../../../support/random.ts";

const LENGTHS = [
  "0",
  "5",
  "05",
  "12",
  "999",
  "123456789012345",
  "1234567890123456",
  "9".repeat(20),
  "",
  "5x",
  "-5",
  " 5",
  "5, 5",
];
const HEADS = [
  (length: string) => `HTTP/1.1 200 OK\r\nServer: a\r\nContent-Length: ${length}\r\nConnection: keep-alive\r\n\r\n`,
  (length: string) => `HTTP/1.1 200 OK\r\nContent-Length:${length} \r\nContent-Encoding: gzip\r\n\r\n`,
  (length: string) => `HTTP/1.1 200 OK\nSet-Cookie: a=1\nContent-Length: ${length}\n\n`,
  (length: string) => `HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: ${length}\r\n\r\n`,
  (length: string) => `HTTP/1.1 200 OK\r\nContent-Length: ${length}, 5\r\n\r\n`,
  (length: string) => `HTTP/1.1 204 No Content\r\nContent-Length: ${length}\r\n\r\n`,
  (length: string) => `HTTP/1.1 200 OK\r\nX-Content-Length: ${length}\r\nTransfer-Encoding: chunked\r\n\r\n`,
];

function parse(cache: HeadCache, bytes: Buffer, from: number, cut: number) {
  const parser = new ResponseParser(cache);
  let head = "";
  const onHead = (): boolean => {
    head = parser.head;
    for (const name of parser.sharedHead === null ? [] : ["set-cookie", "server", "content-encoding", "set-cookie"])
      assert.deepEqual(parser.sharedHead.valuesOf(name), valuesOf(head, name), head);
    if (parser.sharedHead !== null) assert.deepEqual(parser.sharedHead.headersOf(head), headersOf(head), head);
    return true;
  };
  parser.begin({ onHead, onData: () => true }, "GET", true);
  const at = parser.parse(bytes, parser.parse(bytes, from, cut), bytes.length);
  const { parseError, length, persists, isEnd, status } = parser;
  return { head, at, parseError, length, persists, isEnd, status };
}

it("a head that differs from the cached one only in its length is read as if it had been parsed", () => {
  let hits = 0;
  forSeeds(300, (random) => {
    const cache = new HeadCache();
    const usual = random.pick(HEADS);
    for (let i = 0; i < 30; i++) {
      const from = random.integer(0, 3);
      const head = (random.integer(0, 9) === 0 ? random.pick(HEADS) : usual)(random.pick(LENGTHS));
      const bytes = Buffer.from(`${"?".repeat(from)}${head}12345`);
      const cut = random.integer(0, 3) === 0 ? random.integer(from, bytes.length) : bytes.length;
      const { hitParity } = cache;
      assert.deepEqual(parse(cache, bytes, from, cut), parse(new HeadCache(), bytes, from, cut), head);
      if (cache.hitParity !== hitParity) hits++;
    }
  });
  assert.ok(hits > 1000, `${hits} hits`);
});

it("100 heads that differ only in their length are split once", (t) => {
  const parser = new ResponseParser(new HeadCache());
  const lengths = [];
  const onHead = () => lengths.push(parser.sharedHead?.headersOf(parser.head)[3]) > 0;
  // Only a split looks for folded lines.
  const splits = t.mock.method(String.prototype, "replace").mock;
  for (let length = 0; length <= 100; length++) {
    const bytes = Buffer.from(HEADS[0](String(length)));
    parser.begin({ onHead, onData: () => true }, "GET", true);
    parser.parse(bytes, 0, bytes.length);
  }
  const count = splits.callCount();
  assert.deepEqual([count, lengths.length, lengths.at(-1)], [1, 101, "100"]);
});
