// Tests gRPC calls against the official gRPC server for Python and against misbehaving servers.

import assert from "node:assert/strict";
import { createServer, type ServerHttp2Stream } from "node:http2";
import { after, before, describe, it } from "node:test";
import { GRPC_CODES, numberOfCode } from "../../../node/plan/schema/grpc-codes.ts";
import { Protos } from "../../../node/plan/schema/protos.ts";
import { valid } from "../../../node/plan/syntax/read-result.ts";
import type { Exchange, PreparedRequest } from "../../../node/protocols/contract/driver.ts";
import { descriptorIn } from "../../support/protos.ts";
import { skip, startGrpc } from "../../support/servers/grpc.ts";
import { clientOf, listen, requestTo } from "../http/h1/servers.ts";

const TEST = `syntax = "proto3"; package test; message Word { string text = 1; int32 number = 2; }
service Test { rpc Echo (Word) returns (Word); rpc Nothing (Word) returns (Word); }`;
const rpc = valid(valid(Protos.read(descriptorIn({ test: TEST }, "test.Test/Echo"))).find("test.Test/Echo"));

function callTo(
  origin: string,
  message: object,
  metadata: readonly string[] = [],
  more: Partial<PreparedRequest> = {},
): PreparedRequest {
  const headers = ["content-type", "application/grpc", "te", "trailers", "grpc-timeout", "8S", ...metadata];
  return requestTo(origin, {
    method: "POST",
    path: "/test.Test/Echo",
    headers,
    body: JSON.stringify(message),
    rpc,
    timeoutMs: 60_000,
    http: { version: 2 },
    ...more,
  });
}

async function settled(request: PreparedRequest): Promise<Exchange> {
  using client = clientOf();
  return await client.settle(request);
}

describe("a call to the official gRPC server", { skip }, () => {
  let server;
  let origin = "";
  before(async () => ({ origin } = server = await startGrpc()));
  after(() => server[Symbol.dispose]());

  it("returns the message as JSON, with initial and trailing metadata", async () => {
    const response = await settled(callTo(origin, { text: "ä".repeat(40_000), number: "7" }, ["tenant", "me"]));
    assert.deepEqual([response.error, response.status, response.header("grpc-status")], [null, 200, "0"]);
    assert.deepEqual(JSON.parse(String(response.body)), { text: "ä".repeat(40_000), number: 7 });
    assert.deepEqual([response.header("seen"), response.header("after"), response.header("none")], ["me", "it", null]);
    assert.equal(response.header("deadline"), "True", "the server received the deadline");
  });

  it("ends with the HTTP status that corresponds to the gRPC code", async () => {
    for (const [code, status] of GRPC_CODES.slice(1)) {
      const number = numberOfCode(code);
      const response = await settled(callTo(origin, {}, ["code", String(number)]));
      assert.deepEqual(
        [code, response.error, response.status, response.header("grpc-status")],
        [code, null, status, String(number)],
      );
      assert.deepEqual([response.reason(), String(response.sample())], [`${code}: as asked`, "as asked"]);
    }
  });

  it("ends as UNIMPLEMENTED if the server does not have the method", async () => {
    assert.equal((await settled(callTo(origin, {}, [], { path: "/test.Test/Nothing" }))).status, 501);
  });
});

describe("a call to a server", () => {
  const prefixed = (...byteValues: number[]) => Buffer.of(0, 0, 0, 0, byteValues.length, ...byteValues);
  const longOf = (length: number) => {
    const message = Buffer.alloc(5 + length);
    message.writeUInt32BE(length, 1);
    return message;
  };
  const whole = (stream: ServerHttp2Stream, body: Buffer, trailers: Record<string, string>, status = 200) => {
    stream.once("wantTrailers", () => stream.sendTrailers(trailers));
    stream.respond({ ":status": status }, { waitForTrailers: true });
    stream.end(body);
  };
  const OK = { "grpc-status": "0" };
  const rows: readonly (readonly [
    name: string,
    act: (stream: ServerHttp2Stream) => void,
    error: string | null,
    status: number,
    body: string,
  ])[] = [
    ["that responds correctly", (stream) => whole(stream, prefixed(0x10, 5), OK), null, 200, '{"text":"","number":5}'],
    ["that sends no grpc-status", (stream) => whole(stream, prefixed(), {}), "protocol", 200, ""],
    [
      "that sends an unknown grpc-status",
      (stream) => whole(stream, prefixed(), { "grpc-status": "99" }),
      null,
      500,
      "",
    ],
    [
      "that sends an empty grpc-status",
      (stream) => whole(stream, prefixed(), { "grpc-status": "" }),
      "protocol",
      200,
      "",
    ],
    ["that sends no message", (stream) => whole(stream, Buffer.alloc(0), OK), "protocol", 200, ""],
    ["that sends a truncated message", (stream) => whole(stream, Buffer.of(0, 0, 0, 0, 9, 1), OK), "protocol", 200, ""],
    ["that sends an undecodable message", (stream) => whole(stream, prefixed(0x0a, 9), OK), "protocol", 200, ""],
    ["that sends an oversized message", (stream) => whole(stream, longOf(1_048_576), OK), "generator", 200, ""],
    ["that is a proxy without a backend", (stream) => whole(stream, Buffer.from("sorry"), {}, 502), null, 503, ""],
  ];
  for (const [name, act, error, status, body] of rows) {
    it(`${name} ends as ${error ?? status}`, async () => {
      const server = createServer();
      server.on("stream", act);
      await using target = await listen(server as never);
      const response = await settled(callTo(target.origin, {}));
      assert.deepEqual([response.error, response.status, String(response.body)], [error, status, body]);
      if (error !== null) assert.match(response.reason(), /^malformed response: |too large/);
      if (status === 503) {
        assert.equal(response.reason(), "UNAVAILABLE: HTTP status 502 instead of a gRPC response");
        assert.equal(String(response.sample()), "sorry");
      }
    });
  }

  it("percent-decodes grpc-message, and accepts a large message that is not decoded", async () => {
    const server = createServer();
    server.on("stream", (stream: ServerHttp2Stream, headers) => {
      if (headers["ill"] === "yes")
        stream.respond({ ":status": 200, "grpc-status": "3", "grpc-message": "caf%C3%A9 100%25" }, { endStream: true });
      else whole(stream, longOf(2_000_000), OK);
    });
    await using target = await listen(server as never);
    assert.equal((await settled(callTo(target.origin, {}, ["ill", "yes"]))).header("grpc-message"), "café 100%");
    const { error, status } = await settled(callTo(target.origin, {}, [], { keepBody: false }));
    assert.deepEqual([error, status], [null, 200]);
  });

  it("is not sent if its variables produce an invalid message", async () => {
    const server = createServer();
    await using target = await listen(server as never);
    const response = await settled(callTo(target.origin, { number: "many" }));
    assert.deepEqual([response.error, target.connections()], ["other", 0]);
    assert.match(response.reason(), /^not sent: invalid gRPC message: test\.Word\.number: (?!.*many)/);
  });
});
