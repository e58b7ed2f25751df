// Tests `loadswarm debug` by comparing what it prints with what real targets received.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createHttpsServer } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, beforeEach, describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { listen } from "../../protocols/http/h1/servers.ts";
import { loadswarm } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";
import { assertLines, debug, folder } from "./debug-support.ts";

describe("debug with HTTP", () => {
  const SECRETS = ["hunter2-pw", "opaque-4f9a8b7c", "cookie-1a2b3c4d", "key-5e6f7a8b"];
  const [password, ticket, cookie, key] = SECRETS;
  let target;
  let received = [];
  before(async () => {
    const server = createServer(async (request, response) => {
      const { method, url, headers } = request;
      const body = await text(request);
      // The output leaves this header out.
      delete headers.connection;
      received.push({ method, url, headers, body });
      if (url === "/login") response.writeHead(303, { location: "/home", "set-cookie": `sid=${cookie}; Path=/` }).end();
      else if (url === "/home")
        response.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync(`{"t":"${ticket}","id":7}`));
      else if (url === "/binary") response.end(Buffer.of(0x89, 0x50, 0x4e, 0x47, 0, 1));
      else if (url === "/long") response.end(`${"a".repeat(5000)}END`);
      else if (url === "/missing") response.writeHead(404).end("\u001b[2Jgone\n✓ forged\r\u202e");
      else response.end(`echo ${url} ${headers.authorization} ${headers.cookie}`);
    });
    target = await listen(server);
  });
  beforeEach(() => (received = []));
  after(() => target[Symbol.asyncDispose]());

  const shop = () => ({
    target: target.origin,
    scenarios: {
      buy: {
        http: { redirects: 3, cookies: true },
        flow: [
          {
            post: "/login",
            json: { password },
            capture: { t: { json: "$.t" }, id: { json: "$.id" } },
            expect: { json: { "$.id": 7 } },
          },
          { think: "1h" },
          {
            get: `/orders/{{ id }}?api_key=${key}`,
            headers: { authorization: "Bearer {{ t }}" },
            expect: { status: 200 },
          },
        ],
      },
      browse: { startTime: "1h", flow: [{ get: "/binary" }] },
    },
  });

  it("sends one iteration of each scenario, and prints every request as the target received it", async () => {
    const { code, out } = await debug(shop(), "--show-secrets");
    assert.deepEqual(
      received.map(({ url }) => url),
      ["/login", "/home", `/orders/7?api_key=${key}`, "/binary"],
    );
    const requests = out.match(/(?:^ {2}>.*\n)+/gm).map((block) =>
      block
        .replace(/^ {2}> ?/gm, "")
        .trim()
        .split("\n\n"),
    );
    assert.deepEqual(
      requests.map(([head, body = ""]) => [head.split("\n").sort(), body]),
      received.map(({ method, url, headers, body }) => [
        [`${method} ${target.origin}${url}`, ...Object.entries(headers).map((field) => field.join(": "))].sort(),
        body,
      ]),
    );
    assertLines(
      out,
      "Scenario buy",
      "< 303 See Other",
      /^time [\d.]+ ms \(blocked [\d.]+, connecting [\d.]+, sending [\d.]+, waiting [\d.]+, receiving [\d.]+\)$/,
      "< 200 OK",
      `< {"t":"${ticket}","id":7}`,
      /^✓ check .*: expected 7, actual 7$/,
      "✓ capture id = 7",
      "[2/3] think 1h (skipped)",
      "Scenario browse",
      /^< 00000000 {2}89 50 4e 47 00 01 +\.PNG\.\.$/,
      "✓ 3 requests passed, 2 checks passed, 2 captures passed",
    );
    assert.equal(code, 0);
  });

  it("masks credentials wherever they appear, but sends them", async () => {
    const { out, err } = await debug(shop(), "--scenario", "buy");
    assert.equal(received.length, 3);
    assert.deepEqual(
      SECRETS.filter((secret) => JSON.stringify(received).includes(secret)),
      SECRETS,
    );
    assert.deepEqual(
      SECRETS.filter((secret) => (out + err).includes(secret)),
      [],
    );
    assertLines(
      out,
      "< set-cookie: sid=***; Path=/",
      "✓ capture t = ***",
      "> authorization: Bearer ***",
      "> cookie: sid=***",
    );
  });

  it("explains each failure, escapes what the target sent, and exits with 99", async () => {
    const flow = [
      { get: "/missing", expect: { status: 200 }, capture: { id: { json: "$.id" } } },
      { get: "/orders/{{ id }}" },
      { get: "/never" },
    ];
    const { code, out } = await debug({ scenarios: { a: { flow } } }, "--target-url", target.origin);
    assertLines(
      out,
      "< \\u001b[2Jgone",
      "< ✓ forged\\u000d\\u202e",
      "✗ unexpected status 404: Not Found",
      /does not know this path/,
      "✗ check status is 200: expected 200, actual 404",
      "✗ capture id: json $.id found nothing",
      /^✗ error capture: /,
      "The iteration ended here, with 1 request left.",
    );
    assert.deepEqual([code, received.length], [99, 1]);
  });

  it("exits with 99 for a check or a capture alone", async () => {
    for (const more of [{ expect: { body: "nothing" } }, { capture: { id: { header: "x-id" } } }]) {
      const plan = { target: "http://shop.test", scenarios: { a: { flow: [{ get: "/", ...more }] } } };
      assert.equal((await debug(plan, "--target", target.origin)).code, 99);
    }
    assert.equal(received.length, 2);
  });

  it("takes a URL, and cuts a long body unless it is asked for all of it", async () => {
    const { code, stdout } = await loadswarm("debug", `${target.origin}/long`, "--verbose");
    assertLines(stdout, `< ${"a".repeat(2000)}`, "< (cut short; --full-bodies shows all 5003 bytes)");
    assertLines((await runCli(["debug", `${target.origin}/long`, "--full-bodies"])).out, `< ${"a".repeat(5000)}END`);
    assert.deepEqual([code, received.length], [0, 2]);
  });

  it("sends nothing to a target that is not allowed, or if an option is wrong", async () => {
    const refused = await debug(shop(), "--allow-target", "shop.test");
    assert.match(refused.err, /load may not be sent to 127\.0\.0\.1\n.*--allow-target shop\.test,127\.0\.0\.1/);
    const misspelt = await debug(shop(), "--scenario", "brows");
    assert.match(misspelt.err, /no scenario brows\n.*--scenario browse/);
    const invalid = await debug(shop(), "--allow-target", target.origin);
    assert.deepEqual([refused.code, misspelt.code, invalid.code, received.length], [104, 104, 104, 0]);
  });

  it("prints the plan's warnings", async () => {
    const { err } = await debug({ target: target.origin, scenarios: { a: { flow: [{ get: "/${USER}" }] } } });
    assert.match(err, /^warning: /);
  });

  it("says why a certificate was rejected, and what to do", async () => {
    await using secure = await listen(createHttpsServer({ key: KEY, cert: CERTIFICATE }), "https");
    const { code, out } = await runCli(["debug", secure.origin, "--verbose"]);
    assertLines(out, "✗ error tls: DEPTH_ZERO_SELF_SIGNED_CERT: self-signed certificate", /NODE_EXTRA_CA_CERTS/);
    assert.equal(code, 99);
  });
});

describe("debug with other protocols", () => {
  it("shows gRPC messages as JSON, and the status message of an error", async () => {
    const paths = [];
    const server = createHttp2Server().on("stream", (stream, headers) => {
      paths.push(headers[":path"]);
      const head = { ":status": 200, "content-type": "application/grpc" };
      if (paths.length > 1)
        return stream.respond({ ...head, "grpc-status": 5, "grpc-message": "no user 7" }, { endStream: true });
      stream.respond(head, { waitForTrailers: true });
      stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 })).pipe(stream);
    });
    await using target = await listen(server);
    writeFileSync(
      join(folder, "t.proto"),
      'syntax = "proto3"; package t; message M { string text = 1; } service S { rpc Echo (M) returns (M); }',
    );
    const call = { grpc: "t.S/Echo", message: { text: "hi" }, expect: { status: "OK" } };
    const flow = [call, { ...call, name: "again" }];
    const { code, out } = await debug({ target: target.origin, protos: "t.proto", scenarios: { a: { flow } } });
    assertLines(
      out,
      `> gRPC ${target.origin}/t.S/Echo`,
      '> {"text":"hi"}',
      "< OK",
      '< {"text":"hi"}',
      "< NOT_FOUND",
      "< no user 7",
      "✗ unexpected code: NOT_FOUND: no user *",
      /^✗ check .*: expected OK, actual NOT_FOUND$/,
    );
    assert.deepEqual([code, paths], [99, ["/t.S/Echo", "/t.S/Echo"]]);
  });

  it("shows TCP and UDP messages and their replies", async (t) => {
    await using tcp = await listen(
      createTcpServer((socket) => socket.on("data", (data) => socket.write(`got ${data}`))),
      "tcp",
    );
    const udp = createSocket("udp4").bind(0, "127.0.0.1");
    t.after(() => udp.close());
    await once(udp, "listening");
    const datagram = once(udp, "message");
    const to = `udp://127.0.0.1:${udp.address().port}`;
    const flow = [
      { send: "PING\n", expect: { body: "PING" } },
      { send: "a:1|c", to },
    ];
    const { code, out } = await debug({ target: [tcp.origin, to], scenarios: { a: { flow } } });
    assertLines(
      out,
      `> send 5 bytes to ${tcp.origin}`,
      "> PING",
      "< got PING",
      "> a:1|c",
      "sent; the step awaits no reply",
    );
    assert.deepEqual([code, String((await datagram)[0])], [0, "a:1|c"]);
  });
});
