// Tests `k6/net/grpc` against the official gRPC server for Python. k6 logs the same values.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { REQUESTS } from "../../../../node/metrics/series/series.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { temporaryFolder } from "../../../support/cli.ts";
import { skip, startGrpc, TEST_PROTO } from "../../../support/servers/grpc.ts";
import { load } from "./support.ts";

describe("k6/net/grpc", { skip, concurrency: true }, () => {
  let server;
  before(async () => (server = await startGrpc({ reflection: "v1alpha" })));
  after(() => server[Symbol.dispose]());

  const loadWith = (body, settings, init = `client.load([${JSON.stringify(dirname(TEST_PROTO))}], "test.proto");`) =>
    load(
      `import grpc from "k6/net/grpc"; const client = new grpc.Client(); ${init}
      const connect = (params) => client.connect("${server.address}", { plaintext: true, ...params });
      const log = (value) => console.log(JSON.stringify(value));
      const attempt = (act) => { try { act(); } catch (error) { log(error.message); } };
      export default async function () { ${body} }`,
      settings,
    );
  async function logsOf(...args) {
    using script = await loadWith(...args);
    await script.iterate();
    return script.logs.map((line) => JSON.parse(line));
  }

  it("returns responses with their metadata and errors, and tags each call", async () => {
    using script = await loadWith(`connect();
      const { message, headers, trailers, status, error } = client.invoke("test.Test/Echo", { text: "hi" }, { metadata: { tenant: "me" } });
      log([message, headers.seen, trailers, status === grpc.StatusOK, error]);
      const failed = await client.asyncInvoke("/test.Test/Echo", {}, { metadata: { authorization: "wrong" }, tags: { name: "login" } });
      log([failed.status === grpc.StatusUnauthenticated, failed.error]);
      const { extra, word } = client.invoke("test.Test/Mirror", { extra: { "@type": "x/test.Detail", why: "so" } }).message;
      log([extra, word, client.healthCheck().status === grpc.HealthCheckServing]);
      log(client.invoke("test.Test/Echo", {}, { metadata: { sleep: "5" }, timeout: "100ms", tags: { name: "slow" } }).status);`);
    await script.iterate();
    assert.deepEqual(
      script.logs.map((line) => JSON.parse(line)),
      [
        [{ text: "hi", number: 0 }, ["me"], { after: ["it"] }, true, null],
        [true, { code: 16, message: "wrong token", details: [] }],
        [{ "@type": "x/test.Detail", why: "so", weight: 0 }, null, true],
        4,
      ],
    );
    const calls = script.rows(REQUESTS).filter(({ count }) => count > 0);
    assert.deepEqual(calls.map((row) => [row.name, row.service, row.method, row.grpc_status].join(" ")).sort(), [
      "/grpc.health.v1.Health/Check grpc.health.v1.Health Check 0",
      "/test.Test/Echo test.Test Echo 0",
      "/test.Test/Mirror test.Test Mirror 0",
      "login test.Test Echo 16",
      "slow test.Test Echo 4",
    ]);
  });

  it("sends a well-known type as a whole request, and decodes details of the script's own types", async (t) => {
    const folder = temporaryFolder();
    t.after(() => rmSync(folder, { recursive: true }));
    const types = {
      StringValue: "a",
      BoolValue: false,
      Int64Value: "7",
      Duration: "2s",
      FieldMask: "a,bC",
      ListValue: [1],
      Value: 1.5,
    };
    const sent = Object.entries({ ...types, Timestamp: "2020-01-02T03:04:05Z" });
    const imports = ["wrappers", "duration", "field_mask", "struct", "timestamp"].map(
      (name) => `import "google/protobuf/${name}.proto";`,
    );
    // The server's Echo returns any bytes, so each client may take it for another type.
    for (const [type] of sent)
      writeFileSync(
        join(folder, `${type}.proto`),
        `syntax = "proto3"; package test; ${imports.join(" ")}
        message Own { string why = 1; } service Test { rpc Echo(google.protobuf.${type}) returns (google.protobuf.${type}); }`,
      );
    const init = `const clients = ${JSON.stringify(sent)}.map(([type, value]) => {
      const one = new grpc.Client(); one.load([${JSON.stringify(folder)}], type + ".proto"); return [one, value]; });`;
    const status = "\x1a\x12\n\nx/test.Own\x12\x04\n\x02so";
    const logs = await logsOf(
      `for (const [one, value] of clients) {
        one.connect("${server.address}", { plaintext: true });
        log(one.invoke("test.Test/Echo", value).message);
      }
      const metadata = { code: "3", "details-bin": new Uint8Array([${[...Buffer.from(status)]}]) };
      log(clients[0][0].invoke("test.Test/Echo", "", { metadata }).error.details);`,
      undefined,
      init,
    );
    assert.deepEqual(logs, [...sent.map(([, value]) => value), [{ "@type": "x/test.Own", why: "so" }]]);
  });

  it("throws for a mistake of the script", async () => {
    const logs = await logsOf(`attempt(() => client.invoke("test.Test/Echo", {}));
      attempt(() => connect({ plaintext: false, timeout: "5s" }));
      attempt(() => connect({ plainText: true }));
      connect();
      attempt(() => client.invoke("test.Test/Nope", {}));
      attempt(() => client.invoke("test.Test/Echo", { nope: 1 }));
      attempt(() => client.load([], "a.proto"));`);
    const expected = [
      /call connect first/,
      /^connecting to/,
      /"plainText"/,
      /not found/,
      /unknown field/,
      /init context/,
    ];
    expected.forEach((pattern, i) => assert.match(logs[i], pattern));
    await assert.rejects(loadWith("", {}, 'client.load(["x"], "none.proto");'), /none\.proto was not found in x/);
  });

  it("takes its types from a protoset or from reflection", async () => {
    const call = 'log(client.invoke("test.Test/Mirror", { by_id: { 7: { text: "a" } } }).message.byId);';
    const expected = [{ 7: { text: "a", number: 0 } }];
    assert.deepEqual(await logsOf(`connect({ reflect: true }); ${call}`, {}, ""), expected);
    assert.deepEqual(await logsOf(`connect(); ${call}`, {}, `client.loadProtoset("${server.protoset}");`), expected);
  });

  it("connects with a client certificate and an authority", async () => {
    using secure = await startGrpc({ tls: { key: KEY, cert: CERTIFICATE } });
    const tls = JSON.stringify({ cacerts: [CERTIFICATE], cert: CERTIFICATE, key: KEY });
    const logs = await logsOf(`for (const authority of ["localhost", "other.test"]) attempt(() => {
      client.connect("${secure.address}", { tls: ${tls}, authority });
      log(client.invoke("test.Test/Echo", {}).status); });`);
    assert.match(logs.join(), /^0,connecting to/);
  });

  it("streams in each direction, with listeners that block", async () => {
    const logs = await logsOf(`connect();
      const run = (method, act, metadata) => new Promise((resolve) => {
        const [stream, events] = [new grpc.Stream(client, "test.Test/" + method, { metadata }), []];
        stream.on("data", ({ text, number }) => { sleep(0.01); events.push(text + number); });
        stream.on("error", ({ code }) => events.push(code));
        stream.on("end", () => resolve(log(events)));
        act(stream);
      });
      const twice = (stream) => { stream.write({ text: "a" }); sleep(0.05); stream.write({ text: "b" }); stream.end(); };
      await run("Count", (stream) => stream.write({ number: 3 }));
      await run("Join", twice);
      await run("Chat", twice);
      await run("Chat", () => {}, { code: "7" });
      await run("Chat", () => client.close());`);
    assert.deepEqual(logs, [["0", "1", "2"], ["ab2"], ["a0", "b0"], [7], [2]]);
  });

  it("writes nothing to an open stream while the lease has lapsed", async () => {
    let isOpen = true;
    const gate = { isOpen: () => isOpen, wait() {}, leave() {} };
    const body = `connect();
      const stream = new grpc.Stream(client, "test.Test/Join", { metadata: { tenant: "lease" } });
      stream.write({});
      console.log("open");
      sleep(0.1);
      stream.write({});
      stream.end();`;
    using script = await loadWith(body, { gate });
    const { log } = script.resources;
    script.resources.log = (line) => {
      log(line);
      isOpen = false;
    };
    const ended = script.iterate();
    while ((await server.counts())["lease received"] !== 1) await sleep(20);
    await sleep(400);
    assert.equal((await server.counts())["lease received"], 1);
    isOpen = true;
    await ended;
    assert.equal((await server.counts())["lease received"], 2);
  });

  it("does not connect to a host that the allow-list refuses", async () => {
    const body = `client.connect("${server.address}", { plaintext: true }); log("connected");`;
    using script = await loadWith(body, { policy: { allow: ["127.0.0.2"] } });
    await script.iterate();
    assert.match(script.logs.join(), /^The script sends to 127\.0\.0\.1/);
  });
});
