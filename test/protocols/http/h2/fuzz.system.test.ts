// Fuzzes the HTTP/2 client with random requests to node:http2 and with randomly corrupted frames.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer as createHttp1 } from "node:http";
import {
  createServer as createHttp2,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Server } from "node:net";
import { it } from "node:test";
import type { Exchange, PreparedRequest } from "../../../../node/protocols/contract/driver.ts";
import { Random } from "../../../support/random.ts";
import { clientOf, listen, requestTo } from "../h1/servers.ts";
import {
  responding,
  data,
  END_HEADERS,
  frame,
  goaway,
  head,
  HEADERS,
  ok,
  PING,
  request2,
  reset,
  settings,
  u32,
  WINDOW_UPDATE,
} from "./servers.ts";

const REQUESTS = 400;
const TEXT = " !#$%&'()*+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`abcdefghijklmnopqrstuvwxyz{|}~";
/** Only request headers use non-ASCII characters, because node:http2 always writes response headers in UTF-8. */
const MORE_TEXT = `${TEXT}äÿ`;

function textOf(random: Random, max: number, byteValues = TEXT): string {
  let text = "";
  for (let left = random.integer(0, max); left > 0; left--) text += random.pick([...byteValues]);
  return text.trim();
}

/** Describes the response that the test server sends for one request. */
interface ResponseSpec {
  readonly status: number;
  readonly fields: Record<string, string>;
  readonly body: string;
  readonly hasContentLength: boolean;
}

function randomSpec(random: Random): ResponseSpec {
  const fields: Record<string, string> = {};
  for (let left = random.integer(0, 8); left > 0; left--) fields[`x-${random.integer(0, 20)}`] = textOf(random, 60);
  const status = random.pick([200, 201, 204, 304, 404, 418, 500, 599]);
  const isBodiless = status === 204 || status === 304;
  const body = isBodiless ? "" : "b".repeat(random.pick([0, 1, 100, 16_384, 16_385, random.integer(0, 200_000)]));
  return { status, fields, body, hasContentLength: !isBodiless && random.next() < 0.5 };
}

const digestOf = (text: string): string => `${text.length} ${createHash("sha1").update(text).digest("hex")}`;

/** Builds the response to a request, with a header that echoes the request. Both HTTP versions use this function. */
function responseFor(
  specs: ReadonlyMap<string, ResponseSpec>,
  path: string,
  method: string,
  headers: IncomingHttpHeaders,
  body: string,
) {
  const spec = specs.get(path)!;
  const echo = JSON.stringify({
    method,
    path,
    body: digestOf(body),
    field: Buffer.from(String(headers["x-asked"]), "latin1").toString("hex"),
  });
  const sent: OutgoingHttpHeaders = { ...spec.fields, "x-echo": Buffer.from(echo).toString("base64") };
  if (spec.hasContentLength) sent["content-length"] = String(spec.body.length);
  return { status: spec.status, sent, body: spec.body };
}

function http2(specs: ReadonlyMap<string, ResponseSpec>): Server {
  const server = createHttp2();
  let requested = 0;
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    let body = "";
    stream.setEncoding("latin1").on("data", (text: string) => (body += text));
    stream.on("error", () => {});
    stream.on("end", () => {
      const response = responseFor(specs, headers[":path"]!, headers[":method"]!, headers, body);
      stream.respond({ ":status": response.status, ...response.sent });
      stream.end(response.body);
      // The server sends GOAWAY now and then, as servers do when they are replaced.
      if (++requested % 97 === 0) (stream.session as ServerHttp2Session).close();
    });
  });
  return server as unknown as Server;
}

function http1(specs: ReadonlyMap<string, ResponseSpec>): Server {
  return createHttp1((request, response) => {
    let body = "";
    request.setEncoding("latin1").on("data", (text: string) => (body += text));
    request.on("end", () => {
      const planned = responseFor(specs, request.url!, request.method!, request.headers, body);
      response.sendDate = false;
      response.writeHead(planned.status, planned.sent).end(planned.body);
    });
  });
}

/** Extracts the parts of an exchange on which the HTTP/1.1 and HTTP/2 clients must agree. */
function outcomeOf(exchange: Exchange, names: Iterable<string>): object {
  const fields = Object.fromEntries([...names].map((name) => [name, exchange.header(name)]));
  return {
    error: exchange.error,
    status: exchange.status,
    body: digestOf(exchange.body.toString("latin1")),
    fields,
    asked: exchange.header("x-echo"),
  };
}

it(`${REQUESTS} random requests to node:http2 return what the server sent, and the same as over HTTP/1.1`, async () => {
  const random = new Random(9113);
  const specs = new Map<string, ResponseSpec>();
  const requests: Partial<PreparedRequest>[] = [];
  for (let i = 0; i < REQUESTS; i++) {
    const method = random.pick(["GET", "GET", "POST", "PUT", "DELETE", "HEAD"]);
    const path = `/${i}?${encodeURIComponent(textOf(random, 200))}`;
    const body =
      method === "POST" || method === "PUT"
        ? "r".repeat(random.pick([0, 1, 1_000, 20_000, random.integer(0, 150_000)]))
        : null;
    specs.set(path, randomSpec(random));
    requests.push({ method, path, body, headers: ["x-asked", textOf(random, 300, MORE_TEXT)], timeoutMs: 120_000 });
  }
  await using second = await listen(http2(specs));
  await using first = await listen(http1(specs));
  using client = clientOf();
  const settle = async (one: Partial<PreparedRequest>): Promise<void> => {
    const spec = specs.get(one.path!)!;
    const streams = random.pick([1, 3, 100]);
    const [two, other] = await Promise.all([
      client.settle(request2(second.origin, { ...one, http: { version: 2, streams } })),
      client.settle(requestTo(first.origin, one)),
    ]);
    const names = Object.keys(spec.fields);
    assert.deepEqual(outcomeOf(two, names), outcomeOf(other, names));
    assert.deepEqual(
      [two.error, two.status, two.body.length],
      [null, spec.status, one.method === "HEAD" ? 0 : spec.body.length],
    );
    for (const name of names) assert.equal(two.header(name), spec.fields[name]);
  };
  for (let i = 0; i < REQUESTS; i += 40) await Promise.all(requests.slice(i, i + 40).map(settle));
});

/** Each of these frames is valid in some state. The fuzzer sends them in random order. */
const VALID_FRAMES: readonly ((stream: number) => Buffer)[] = [
  (stream) => ok(stream),
  (stream) => head(stream),
  (stream) => head(stream, END_HEADERS, "content-length", "4"),
  (stream) => data(stream, "data"),
  (stream) => data(stream, "data", 0),
  (stream) => reset(stream, 8),
  (stream) => goaway(stream),
  (stream) => frame(HEADERS, 0, stream, [0x88]),
  (stream) => frame(9, END_HEADERS, stream, [0x88]),
  (stream) => frame(WINDOW_UPDATE, 0, stream, u32(1_000)),
  () => frame(PING, 0, 0, "12345678"),
  () => settings(3, 3, 4, 10),
  () => settings(4, 65_535),
];

it("with corrupted, reordered and truncated frames, every request ends exactly once and the next one succeeds", async () => {
  const random = new Random(7540);
  await using good = await listen(responding((stream) => ok(stream)));
  await using target = await listen(
    responding((stream) => {
      const parts: Buffer[] = [];
      for (let left = random.integer(1, 8); left > 0; left--)
        parts.push(random.pick(VALID_FRAMES)(random.pick([stream, stream, stream, 1, 0, stream + 2])));
      const bytes = Buffer.concat(parts);
      for (let left = random.pick([0, 0, 1, 3]); left > 0; left--)
        bytes[random.integer(0, bytes.length - 1)] = random.integer(0, 255);
      return bytes.subarray(0, random.pick([bytes.length, bytes.length, random.integer(1, bytes.length)]));
    }),
  );
  using client = clientOf();
  const errors = new Set<string | null>();
  const user = async (): Promise<void> => {
    for (let i = 0; i < 60; i++) {
      let ended = 0;
      const body = random.pick([null, "x".repeat(1_000)]);
      const request = request2(target.origin, {
        method: body === null ? "GET" : "POST",
        body,
        timeoutMs: 60,
        http: { version: 2, streams: random.pick([1, 4]) },
      });
      const { error, endMs, startMs } = await new Promise<Exchange>((resolve) => {
        client.send(request, {
          mayBegin: () => true,
          onDeferred: () => assert.fail("held"),
          onSettled: (exchange) => {
            ended++;
            resolve(exchange);
          },
        });
      });
      errors.add(error);
      assert.equal(ended, 1);
      assert.ok(endMs >= startMs);
      assert.equal(
        (await client.settle(request2(good.origin, { timeoutMs: 120_000, http: { version: 2, streams: 4 } }))).error,
        null,
      );
      assert.equal(ended, 1);
    }
  };
  await Promise.all(Array.from({ length: 20 }, user));
  assert.ok(
    errors.has(null) && errors.has("protocol") && errors.has("reset") && errors.has("timeout"),
    [...errors].join(),
  );
});
