// gRPC calls against the server of those who made gRPC, and against servers that do not answer as they should.

import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import { after, before, describe, it } from "node:test";
import type { Exchange, PreparedRequest } from "../../../../node/load/base/driver.ts";
import { GRPC_CODES, numberOfCode } from "../../../../node/plan/schema/grpc-codes.ts";
import { Protos } from "../../../../node/plan/schema/protos.ts";
import { valid } from "../../../../node/plan/syntax/read-result.ts";
import { descriptorIn } from "../../../support/protos.ts";
import { clientOf, listen, requestTo } from "../http/h1/servers.ts";

/** Debian's, whichever Python comes first in the PATH. */
const PYTHON = "/usr/bin/python3";
const isMissing = spawnSync(PYTHON, ["-c", "import grpc"]).status !== 0;
const skip =
  isMissing && process.env["CI"] === undefined
    ? "gRPC for Python is not installed (apt-get install python3-grpcio)"
    : false;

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
    http: { version: 2 },
    ...more,
  });
}

async function settled(request: PreparedRequest): Promise<Exchange> {
  using client = clientOf();
  return await client.settle(request);
}

describe("a call to gRPC's own server", { skip }, () => {
  let server: ChildProcess;
  let origin = "";
  before(async () => {
    server = spawn(PYTHON, ["test/support/grpc-server.py"], { stdio: ["pipe", "pipe", "inherit"] });
    const [line] = await once(server.stdout!, "data");
    origin = `http://127.0.0.1:${Number(String(line))}`;
  });
  after(() => void server.kill());

  it("comes back as JSON, with metadata from before and after it", async () => {
    const answer = await settled(callTo(origin, { text: "ä".repeat(40_000), number: "7" }, ["tenant", "me"]));
    assert.deepEqual([answer.error, answer.status, answer.header("grpc-status")], [null, 200, "0"]);
    assert.deepEqual(JSON.parse(String(answer.body)), { text: "ä".repeat(40_000), number: 7 });
    assert.deepEqual([answer.header("seen"), answer.header("after"), answer.header("none")], ["me", "it", null]);
    assert.equal(answer.header("deadline"), "True", "it was told how long we wait");
  });

  it("ends with the code's status", async () => {
    for (const [code, status] of GRPC_CODES.slice(1)) {
      const number = numberOfCode(code);
      const answer = await settled(callTo(origin, {}, ["code", String(number)]));
      assert.deepEqual(
        [code, answer.error, answer.status, answer.header("grpc-status")],
        [code, null, status, String(number)],
      );
    }
  });

  it("to a method that it does not have is UNIMPLEMENTED", async () => {
    assert.equal((await settled(callTo(origin, {}, [], { path: "/test.Test/Nothing" }))).status, 501);
  });
});

describe("a call to a server", () => {
  const prefixed = (...octets: number[]) => Buffer.of(0, 0, 0, 0, octets.length, ...octets);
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
    ["that answers", (stream) => whole(stream, prefixed(0x10, 5), OK), null, 200, '{"text":"","number":5}'],
    ["that says no code", (stream) => whole(stream, prefixed(), {}), "protocol", 200, ""],
    ["that knows more codes than we", (stream) => whole(stream, prefixed(), { "grpc-status": "99" }), null, 500, ""],
    ["that says an empty one", (stream) => whole(stream, prefixed(), { "grpc-status": "" }), "protocol", 200, ""],
    ["that sends no message", (stream) => whole(stream, Buffer.alloc(0), OK), "protocol", 200, ""],
    ["that sends half a message", (stream) => whole(stream, Buffer.of(0, 0, 0, 0, 9, 1), OK), "protocol", 200, ""],
    ["that sends another message", (stream) => whole(stream, prefixed(0x0a, 9), OK), "protocol", 200, ""],
    ["that sends a long one", (stream) => whole(stream, longOf(1_048_576), OK), "too_large", 200, ""],
    ["that is a proxy without one behind it", (stream) => whole(stream, Buffer.from("sorry"), {}, 502), null, 502, ""],
  ];
  for (const [name, act, error, status, body] of rows) {
    it(`${name} ends as ${error ?? status}`, async () => {
      const server = createServer();
      server.on("stream", act);
      await using target = await listen(server as never);
      const answer = await settled(callTo(target.origin, {}));
      assert.deepEqual([answer.error, answer.status, String(answer.body)], [error, status, body]);
    });
  }

  it("has its reason as it was meant, and long answers where nobody looks at them", async () => {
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

  it("is not made if its variables make no message of it", async () => {
    const server = createServer();
    await using target = await listen(server as never);
    const answer = await settled(callTo(target.origin, { number: "many" }));
    assert.deepEqual([answer.error, target.connections()], ["other", 0]);
  });
});
