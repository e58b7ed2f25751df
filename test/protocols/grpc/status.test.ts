// Runs gRPC plans against servers that respond without a gRPC status, and checks the code that each call ends with.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { constants, createServer } from "node:http2";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";
import { freePort } from "../../support/free-port.ts";

/** The metadata `do` tells the server how to end the call. */
const CASES = [
  ["status 302", "UNKNOWN"],
  ["status 204", "UNKNOWN"],
  ["status 200", "UNKNOWN"],
  ["status 400", "INTERNAL"],
  ["status 401", "UNAUTHENTICATED"],
  ["status 403", "PERMISSION_DENIED"],
  ["status 404", "UNIMPLEMENTED"],
  ["status 429", "UNAVAILABLE"],
  ["status 503", "UNAVAILABLE"],
  ["status 504", "UNAVAILABLE"],
  ["coded 503", "RESOURCE_EXHAUSTED"],
  [`reset ${constants.NGHTTP2_CANCEL}`, "CANCELLED"],
  [`reset ${constants.NGHTTP2_ENHANCE_YOUR_CALM}`, "RESOURCE_EXHAUSTED"],
  [`reset ${constants.NGHTTP2_INTERNAL_ERROR}`, "INTERNAL"],
  ["hang", "DEADLINE_EXCEEDED"],
] as const;

describe("a gRPC call that gets no status from the service", () => {
  const received: string[] = [];
  const server = createServer().on("stream", (stream, headers) => {
    const [action, number] = String(headers["do"]).split(" ");
    received.push(String(headers["do"]));
    stream.on("error", () => {});
    if (action === "status") stream.respond({ ":status": Number(number) }, { endStream: true });
    if (action === "coded") stream.respond({ ":status": Number(number), "grpc-status": "8" }, { endStream: true });
    // Closing a stream that is still writable would end it normally before the reset.
    if (action === "reset") stream.resume().once("end", () => stream.close(Number(number)));
  });
  let summary;

  before(async () => {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const [folder, dead] = [temporaryFolder(), `http://127.0.0.1:${await freePort()}`];
    const call = (name, action, more = {}) => ({
      grpc: "t.S/M",
      name,
      metadata: { do: action },
      timeout: action === "hang" ? "500ms" : "20s",
      ...more,
    });
    const flow = [
      ...CASES.flatMap(([action, code]) => [
        call(`${action} unexpected`, action),
        call(`${action} expected`, action, { expect: { status: code } }),
      ]),
      call("refused expected", "", { grpc: `${dead}/t.S/M`, expect: { status: "UNAVAILABLE" } }),
      call("wrong code", "status 503", { expect: { status: ["OK", "DEADLINE_EXCEEDED"] } }),
    ];
    const plan = {
      name: "codes",
      target: [`http://127.0.0.1:${server.address().port}`, dead],
      protos: "t.proto",
      scenarios: { once: { executor: "shared-iterations", vus: 1, iterations: 1, flow } },
    };
    writeFileSync(
      join(folder, "t.proto"),
      'syntax = "proto3"; package t; message E {} service S { rpc M(E) returns (E); }',
    );
    writeFileSync(join(folder, "plan.json"), JSON.stringify(plan));
    const { stdout, stderr } = await loadswarm("run", join(folder, "plan.json"), "--workers", "1", "--json", "-");
    assert.match(stdout, /^\{/, stderr);
    summary = JSON.parse(stdout);
  });
  after(() => server.close());

  for (const [action, code] of CASES) {
    it(`after "${action}" fails, unless the step expects ${code}`, () => {
      assert.ok(received.filter((each) => each === action).length >= 2, "the server received both calls");
      assert.equal(summary.steps[`${action} unexpected`].failed, 1);
      assert.equal(summary.steps[`${action} expected`].failed, 0);
    });
  }

  it("is UNAVAILABLE if the connection is refused", () => assert.equal(summary.steps["refused expected"].failed, 0));

  it("fails if the step expects other codes", () => assert.equal(summary.steps["wrong code"].failed, 1));

  it("passes the status check of an expected code, and keeps the error kind of an unexpected one", () => {
    const checks = Object.values(summary.checks);
    assert.equal(checks.filter(({ passes }) => passes === 1).length, CASES.length + 1);
    assert.equal(summary.errors.find(({ kind }) => kind === "timeout").count, 1);
  });
});
