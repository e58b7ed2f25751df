// Tests WebSocket steps by what a server of the `ws` library received.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RequestError } from "../../../node/metrics/errors/outcome.ts";
import { REQUESTS } from "../../../node/metrics/series/series.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { runCli } from "../../cli/fake-io.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { startWebSocketServer } from "../../support/servers/websocket.ts";
import { SCENARIO } from "../../tools/flow/runtime/support.ts";
import { startProxy } from "../support.ts";
import { runFlow } from "./support.ts";

describe("WebSocket steps", { concurrency: true }, () => {
  it("send text, JSON, bytes and generated payloads on one connection, and count what the server counts", async () => {
    using server = await startWebSocketServer();
    const ws = "/echo";
    const { failures, checks, total } = await runFlow(server.url, [
      { ws },
      { ws, send: 'grüß "{{ vu }}"', capture: { text: { from: "body" } } },
      { ws, json: { said: "{{ text }}" }, expect: { json: { "$.said": 'grüß "0"' } } },
      { ws, send: { hex: "00ff" }, expect: { bodySize: 2 } },
      { ws, size: 70_000, expect: { bodySize: 70_000 } },
      { ws, close: 4001 },
    ]);
    assert.deepEqual([failures, checks], [[], [true, true, true]]);
    const [text, json, bytes, generated] = server.messages();
    assert.deepEqual([text, JSON.parse(json), bytes], ['grüß "0"', { said: 'grüß "0"' }, Buffer.of(0, 255)]);
    assert.equal(generated.length, 70_000);
    assert.deepEqual(await server.closeCodes(), [4001]);
    assert.deepEqual(
      ["ws_sessions", "ws_msgs_sent", "ws_msgs_received"].map((name) => total(name)),
      [1, 4, 4],
    );
    const { bytesRead, bytesWritten } = server.sessions[0].stream;
    assert.deepEqual([total(REQUESTS, "bytesSent"), total(REQUESTS, "bytesReceived")], [bytesRead, bytesWritten]);
  });

  it("wait for a matching message, also one that arrived earlier, and answer pings", async () => {
    using server = await startWebSocketServer();
    const ws = "/greet";
    const replies = ["ping", { id: 1, v: "a" }, "noise", { id: 0, v: "b" }, "tick", "tock", "tick", "last"];
    const { failures, checks } = await runFlow(server.url, [
      { ws, expect: { body: "hello" } },
      { ws, json: replies, wait: { json: { "$.id": "{{ vu }}" } }, capture: { v: { json: "$.v" } } },
      { think: "30ms" },
      { ws, wait: { body: "tick", count: 2 } },
      { ws, expect: { body: "last" } },
      { ws, json: ["{{ v }}", "unread"], wait: true },
      { think: "30ms" },
      { ws, json: ["reply", "bye", 1000], expect: { body: "reply" } },
      { think: "30ms" },
      { ws, expect: { body: "bye" }, close: true },
    ]);
    assert.deepEqual([failures, checks], [[], [true, true, true, true]]);
    assert.deepEqual(
      [server.messages()[1], server.sessions.length, server.sessions[0].pongs],
      ['["b","unread"]', 1, 1],
    );
  });

  it("keep a connection for the iteration or for the VU", async () => {
    using server = await startWebSocketServer();
    const flow = [
      { ws: "/each", send: "a", wait: true },
      { ws: "/each", connection: "second", send: "b", wait: true },
      { ws: "/kept", keep: "vu", send: "c", wait: true },
      { ws: "/early", send: "d", wait: true },
    ];
    const { rows } = await runFlow(server.url, flow, { iterations: 2, scenario: { vuSetup: [{ ws: "/early" }] } });
    const seen = server.sessions.map(({ messages }) => messages.join(""));
    assert.deepEqual(seen, ["dd", "a", "b", "cc", "a", "b"]);
    assert.deepEqual(await server.closeCodes(), Array(6).fill(1000));
    assert.equal(rows("ws_session_duration").length, 4);
  });

  it("send headers, cookies and subprotocols to an HTTP target, and compress if asked", async () => {
    using server = await startWebSocketServer();
    const flow = [
      { get: "/" },
      {
        ws: "/cookie",
        query: { q: "a b" },
        subprotocols: ["v1", "v2"],
        compression: true,
        send: "x".repeat(5000),
        expect: { status: 101, headers: { "sec-websocket-protocol": "v2" }, bodySize: 5000 },
      },
      { ws: `${server.url}/second` },
    ];
    const options = { scenario: { http: { cookies: true } }, top: { defaults: { headers: { "x-app": "shop" } } } };
    const { failures, checks } = await runFlow(server.url.replace("ws", "http"), flow, options);
    assert.deepEqual([failures, checks], [[], [true, true, true]]);
    const [first, second] = server.sessions;
    assert.deepEqual(
      [first.url, first.headers["x-app"], first.headers.cookie],
      ["/cookie?q=a%20b", "shop", "user=ada"],
    );
    assert.equal(second.headers.cookie, "user=ada; seat=7");
    assert.ok(first.messages[0].length === 5000 && first.stream.bytesRead < 1000);
  });

  it("reconnect with the handshake of the step that opened the connection, or with their own", async () => {
    using server = await startWebSocketServer();
    const flow = [
      { ws: "/", headers: { "x-user": "ada" }, send: "a", close: true },
      { ws: "/", send: "a", close: true },
      { ws: "/", headers: { "x-user": "eve" } },
    ];
    await runFlow(server.url, flow, { top: { defaults: { headers: { "x-app": "shop" } } } });
    assert.deepEqual(
      server.sessions.map(({ headers }) => headers["x-user"]),
      ["ada", "ada", "eve"],
    );
  });

  it("use the run's tls, hosts and proxy", async (t) => {
    using secure = await startWebSocketServer({ tls: { key: KEY, cert: CERTIFICATE } });
    using plain = await startWebSocketServer();
    const proxy = await startProxy(t);
    const flow = [{ ws: "/", send: "hi", expect: { body: "hi" } }];
    const top = { tls: { ca: CERTIFICATE }, hosts: { "localhost:443": `127.0.0.1:${secure.port}` } };
    assert.deepEqual((await runFlow("wss://localhost", flow, { top })).checks, [true]);
    assert.equal(secure.sessions[0].headers.host, "localhost");
    assert.match((await runFlow(secure.url, flow)).failures[0], /^1 tls: DEPTH_ZERO_SELF_SIGNED_CERT/);
    for (const { url } of [secure, plain])
      assert.deepEqual((await runFlow(url, flow, { top: { tls: top.tls, proxy: proxy.url } })).checks, [true]);
    assert.equal(proxy.seen.length, 2);
  });

  it("send nothing to an address that the guard refuses, or outside the plan's targets", async () => {
    using server = await startWebSocketServer();
    using other = await startWebSocketServer();
    const guard = { refusalOfHost: () => new RequestError("blocked", "not allowed") };
    await runFlow(server.url, [{ ws: "/", send: "hi" }], { guard });
    const { failures } = await runFlow(server.url, [{ set: { url: other.url } }, { ws: "{{ url }}/", send: "hi" }]);
    assert.deepEqual(failures, [`1 blocked: not sent: ${other.url} is not a target of the plan`]);
    assert.deepEqual([server.handshakes, other.handshakes], [[], []]);
  });

  it("report a refused login with its status and body, and back off", async () => {
    using server = await startWebSocketServer();
    const step = (password) => ({ ws: "/login", keep: "vu", auth: { basic: { username: "u", password } }, send: "hi" });
    const scenario = {
      executor: "constant-arrival-rate",
      rate: "1/s",
      duration: "1s",
      vus: undefined,
      iterations: undefined,
    };
    const { failures, rows } = await runFlow(server.url, [step("wrong")], { iterations: 20, scenario });
    const tried = server.handshakes.length;
    assert.ok(tried >= 2 && tried < 10, `${tried} handshakes`);
    assert.deepEqual(
      failures,
      [
        `${tried} status: Unauthorized`,
        `${20 - tried} refused: the WebSocket handshake was answered with 401 Unauthorized`,
      ].sort(),
    );
    assert.equal(rows("failures").find(({ kind }) => kind === "status").sample, "no way");
    assert.deepEqual((await runFlow(server.url, [step("right")])).failures, []);
  });

  for (const [flow, expected] of [
    [
      [{ ws: "/hang", timeout: "200ms" }],
      /^1 timeout: timed out (waiting for the response to the WebSocket|connecting)/,
    ],
    [[{ ws: "/silent" }, { ws: "/silent", send: "hi", wait: true, timeout: "100ms" }], /waiting for a message$/],
    [[{ ws: "/greet" }, { ws: "/greet", wait: { body: "bye" }, timeout: "300ms" }], /although others arrived$/],
    [[{ ws: "/page" }], /^1 protocol: the WebSocket handshake was answered with 200 OK$/],
    [
      [{ ws: "/script", json: [4003], wait: true }],
      /^1 reset: the server closed the WebSocket with code 4003: as asked/,
    ],
    [[{ ws: "/script", json: ["drop"], wait: true }], /^1 reset: connection closed without a close frame$/],
    [[{ ws: "/", close: true }], /^1 other: not sent: the WebSocket connection is not open$/],
    [
      [
        {
          parallel: [
            { ws: "/", send: "a" },
            { ws: "/", send: "b" },
          ],
        },
      ],
      /a parallel step is using/,
    ],
  ]) {
    it(`fail with their reason: ${JSON.stringify(flow)}`, async () => {
      using server = await startWebSocketServer();
      const { failures } = await runFlow(server.url, flow);
      assert.equal(failures.length, 1, failures.join());
      assert.match(failures[0], expected);
    });
  }

  it("count errors while a killed server is away, and reconnect when it is back", async (t) => {
    const first = await startWebSocketServer();
    let second;
    t.after(() => second?.kill());
    let steps = 0;
    const observer = {
      onRequest() {},
      onResponse() {
        if (++steps === 3) first.kill();
        if (steps === 6) void startWebSocketServer({ port: first.port }).then((server) => (second = server));
      },
    };
    const flow = [{ ws: "/", keep: "vu", send: "{{ iterationInTest }}", wait: true }];
    const { failures } = await runFlow(first.url, flow, { iterations: 10, observer });
    assert.deepEqual([first.messages().join(""), second.messages().join("")], ["012", "6789"]);
    assert.match(failures[0], /^1 reset: /);
    assert.deepEqual(failures.slice(1), ["2 refused: ECONNREFUSED: connection refused"]);
  });

  it("are made from a URL on the command line, with a payload of exactly the size asked for", async () => {
    using server = await startWebSocketServer();
    const flags = ["--payload-size", "300", "--ack", "reply", "--username", "u", "--password", "right"];
    const { code, out, err } = await runCli([
      "debug",
      `${server.url}/login/{{ vu }}?id={{ vu }}`,
      "--verbose",
      ...flags,
    ]);
    assert.equal(code, 0, out + err);
    assert.deepEqual([server.handshakes, server.messages().map(({ length }) => length)], [["/login/0?id=0"], [300]]);
    assert.match(out, /< 101 Switching Protocols/);
  });

  for (const [step, message, more] of [
    [{ ws: "/", send: "a", json: 1 }, /at most one of send, json, size/],
    [{ ws: "/", close: 1006 }, /must be true or a close code/],
    [{ ws: "/", wait: false, expect: { body: "a" } }, /must wait for one/],
    [{ ws: "/", wait: { body: "{{ nothing }}" } }, /nothing/],
    [{ ws: "/", headers: { "Sec-WebSocket-Key": "a" } }, /set by the generator/],
    [{ ws: "ws://127.0.0.1:2/" }, /must be on a target of the plan \(ws:\/\/127.0.0.1:1\)/],
    [{ ws: "/" }, /needs a target that begins with ws:/, { target: "tcp://127.0.0.1:1" }],
    [{ ws: "/" }, /only if the plan has a step with the key sse/, { thresholds: { sse_events: ["count>0"] } }],
  ]) {
    it(`are refused: ${JSON.stringify(step)}`, () => {
      const document = { name: "x", target: "ws://127.0.0.1:1", scenarios: { a: { ...SCENARIO, flow: [step] } } };
      assert.match(JSON.stringify(parsePlan(JSON.stringify({ ...document, ...more })).faults), message);
    });
  }
});
