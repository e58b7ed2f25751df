// Puts the same questions to every protocol: is a refusal or a reset a failure, is a request that hangs a timeout, and is
// a stream that is healthy at the end left in peace? A broker's refusals need the real broker, and are tested in
// test/integration/protocols/cases.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createTcpServer } from "node:net";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { WebSocketServer } from "ws";
import { MAX_KEPT_BODIES_BYTES, MAX_KEPT_BODY_BYTES } from "../../node/budget/limits.ts";
import { allocateArena } from "../../node/engine/recording/arena.ts";
import { shapeOf } from "../../node/engine/recording/shape.ts";
import { standaloneContext } from "../../node/engine/threads/standalone-context.ts";
import { runtimeOf } from "../../node/engine/threads/tools.ts";
import { load as loadSource } from "../../node/loader/load.ts";
import { REQUESTS } from "../../node/metrics/series/series.ts";
import { framed, MAX_DECODED_BYTES } from "../../node/protocols/grpc/framing.ts";
import { KeptBody } from "../../node/protocols/http/body.ts";
import { MAX_EVENT_CHARS } from "../../node/protocols/sse/event-parser.ts";
import { monotonicMs } from "../../node/timing/clock.ts";
import { rowsOf } from "../engine/session/support.ts";
import { temporaryFolder } from "../support/cli.ts";
import { delivered, holdClock } from "../support/held-clock.ts";
import { protosFor, TEST_PROTO } from "../support/servers/grpc.ts";
import { until } from "../support/until.ts";
import { guard, inputsOf, parsed, SCENARIO } from "../tools/flow/runtime/support.ts";
import { load } from "../tools/k6/runtime/support.ts";
import { started } from "./support.ts";

/** Starts a target that treats every request in one way. `isReached` is true once it has done so. */
async function targetOf(t, transport, conduct) {
  const target = { isReached: false };
  const handle = (request, response) => {
    target.isReached = true;
    const type = transport === "h2c" ? "application/grpc" : "text/event-stream";
    if (conduct === "refuses") response.writeHead(429).end();
    else if (conduct === "resets") target.sockets.forEach((socket) => socket.destroy());
    else if (conduct === "streams") response.writeHead(200, { "content-type": type }).write(MESSAGES[transport]);
  };
  if (transport === "udp") {
    const socket = createSocket("udp4", () => handle()).bind(0, "127.0.0.1");
    await once(socket, "listening");
    t.after(() => socket.close());
    return Object.assign(target, { port: socket.address().port });
  }
  const server =
    transport === "tcp" || transport === "nats"
      ? createTcpServer((socket) => socket.once("data", () => handle()).write(MESSAGES[transport]))
      : (transport === "h2c" ? createHttp2Server : createServer)(handle);
  if (transport === "ws" && conduct === "streams")
    new WebSocketServer({ server }).on("connection", (socket) => {
      target.isReached = true;
      socket.pause();
    });
  return Object.assign(target, await started(t, server));
}

const MESSAGES = { http: "data: 1\n\n", h2c: Buffer.alloc(5), tcp: "", nats: 'INFO {"version":"2.10.0"}\r\n' };

function runnerOf(whole, files) {
  const memory = allocateArena(shapeOf(whole));
  const resources = { ...inputsOf({ files }), log() {} };
  const context = standaloneContext(whole, { run: "run", guard, memory, resources });
  const runner = runtimeOf(whole).runnersOf(whole, false)(context);
  const start = () => {
    const { promise: ended, resolve } = Promise.withResolvers();
    const iteration = runner.iterationOf(0, 0, 0, resolve);
    iteration.begin(null, monotonicMs());
    return { iteration, ended };
  };
  return { start, rows: (metric) => rowsOf(memory, metric), [Symbol.dispose]: () => context.protocols.close() };
}

const plan =
  (scheme, flow, { http, ...top } = {}) =>
  ({ port }) => {
    const scenarios = { a: { ...SCENARIO, flow, ...(http && { http }) } };
    return runnerOf(parsed({ target: `${scheme}://127.0.0.1:${port}`, scenarios, ...top }));
  };

const artillery =
  (scheme, scenario) =>
  async ({ port }) => {
    const file = join(temporaryFolder(), "test.yml");
    const phases = [{ duration: 1, arrivalCount: 1 }];
    const config = { target: `${scheme}://127.0.0.1:${port}`, phases, timeout: 600 };
    writeFileSync(file, JSON.stringify({ config, scenarios: [scenario] }));
    const { plan: whole, blobs } = await loadSource(file, { command: {} });
    const files = Object.entries(whole.files).map(([name, { sha256 }]) => [name, blobs.get(sha256)]);
    return runnerOf(whole, Object.fromEntries(files));
  };

const script =
  (body, settings) =>
  ({ port }) =>
    load(
      `import sse from "k6/x/sse"; import ws from "k6/ws"; import grpc from "k6/net/grpc";
      const at = "127.0.0.1:${port}", client = new grpc.Client();
      client.load([${JSON.stringify(dirname(TEST_PROTO))}], "test.proto");
      const connected = () => (client.connect(at, { plaintext: true }), client);
      export default function () { ${body} }`,
      settings,
    );

const protos = protosFor("Echo", "Count");
const CALL = { refuses: "status", resets: "reset", hangs: "timeout" };
const STREAM = { refuses: "status", resets: "reset", hangs: "timeout", streams: "succeeded" };
const MESSAGE = { resets: "reset", hangs: "timeout" };
const TABLE = [
  ["HTTP/1.1 in a plan", "http", plan("http", [{ get: "/" }]), { ...CALL, streams: "timeout" }],
  ["HTTP/2 in a plan", "h2c", plan("http", [{ get: "/" }], { http: { version: 2 } }), { ...CALL, streams: "timeout" }],
  ["a gRPC call in a plan", "h2c", plan("http", [{ grpc: "test.Test/Echo" }], { protos }), CALL],
  ["a gRPC stream in a plan", "h2c", plan("http", [{ grpc: "test.Test/Count" }], { protos }), STREAM],
  ["events in a plan", "http", plan("http", [{ sse: "/" }]), STREAM],
  ["a WebSocket in a plan", "ws", plan("ws", [{ ws: "/" }]), { ...CALL, streams: "succeeded" }],
  ["a WebSocket that awaits a reply", "ws", plan("ws", [{ ws: "/", send: "x", wait: true }]), { streams: "timeout" }],
  ["a WebSocket that only listens", "ws", plan("ws", [{ ws: "/", wait: true }]), { streams: "unanswered" }],
  ["a subscription in a plan", "tcp", plan("mqtt", [{ subscribe: "a" }]), { hangs: "timeout" }],
  ["TCP in a plan", "tcp", plan("tcp", [{ send: "x\n", expect: { body: "y" } }]), MESSAGE],
  ["UDP in a plan", "udp", plan("udp", [{ send: "x", expect: { body: "y" } }]), { hangs: "timeout" }],
  ["Redis in a plan", "tcp", plan("redis", [{ redis: "PING" }]), MESSAGE],
  ["NATS in a plan", "nats", plan("nats", [{ publish: "a" }]), MESSAGE],
  ["MQTT in a plan", "tcp", plan("mqtt", [{ publish: "a" }]), MESSAGE],
  ["AMQP in a plan", "tcp", plan("amqp", [{ publish: "a" }]), MESSAGE],
  ["Kafka in a plan", "tcp", plan("kafka", [{ publish: "a" }]), MESSAGE],
  // An error also ends Artillery's user, which is listed as a failure of its own.
  [
    "HTTP in an Artillery file",
    "http",
    artillery("http", { flow: [{ get: { url: "/" } }] }),
    { ...CALL, resets: "iteration_failed,reset", streams: "timeout" },
  ],
  [
    "a WebSocket in an Artillery file",
    "ws",
    artillery("ws", { engine: "ws", flow: [{ send: "x" }] }),
    { refuses: "iteration_failed,status", resets: "iteration_failed,reset", hangs: "timeout" },
  ],
  ["HTTP in a script", "http", script("http.get(`http://${at}`)"), { ...CALL, streams: "timeout" }],
  ["a gRPC call in a script", "h2c", script('connected().invoke("test.Test/Echo", {})'), CALL],
  ["a gRPC stream in a script", "h2c", script('new grpc.Stream(connected(), "test.Test/Count").write({})'), STREAM],
  [
    "a gRPC upload that has more to send",
    "h2c",
    script('new grpc.Stream(connected(), "test.Test/Join").write({})'),
    { hangs: "unanswered" },
  ],
  ["a gRPC connect in a script", "tcp", script("connected()"), { hangs: "timeout" }],
  ["events in a script", "http", script("sse.open(`http://${at}`, () => {})"), STREAM],
  ["a WebSocket in a script", "ws", script("ws.connect(`ws://${at}`, () => {})"), { ...CALL, streams: "" }],
];

/** Returns the kinds of the listed failures, or else how the requests were counted. */
function verdictOf({ rows }) {
  const kinds = rows("failures").map(({ kind }) => kind);
  const counts = rows(REQUESTS).flatMap(({ count, unanswered }) => [
    ...Array(count).fill("succeeded"),
    ...Array(unanswered).fill("unanswered"),
  ]);
  return (kinds.length > 0 ? kinds : counts).join();
}

for (const [name, transport, testOf, verdicts] of TABLE) {
  describe(name, () => {
    for (const [conduct, verdict] of Object.entries(verdicts)) {
      it(`counts as "${verdict}" if the target ${conduct}`, async (t) => {
        const target = await targetOf(t, transport, conduct);
        using test = await testOf(target);
        const { iteration, ended } = test.start();
        if (conduct === "hangs" || conduct === "streams") {
          await until("the request has arrived", () => target.isReached);
          await delivered();
          using clock = holdClock();
          clock.advance(20_000);
          iteration.interrupt();
        }
        await ended;
        assert.equal(verdictOf(test), verdict, JSON.stringify(test.rows("failures")));
        if (transport === "ws" && conduct === "hangs") assert.ok(test.rows("ws_connecting")[0].sketch.sum >= 20_000);
      });
    }
  });
}

const WRITERS = [
  ["ws", "ws.connect(`ws://${at}`, (socket) => socket.setInterval(() => socket.send(text), 1))"],
  [
    "h2c",
    `const stream = new grpc.Stream(connected(), "test.Test/Chat"), timer = setInterval(() => stream.write({ text }), 1);
    stream.on("end", () => clearInterval(timer));`,
  ],
];
for (const [transport, body] of WRITERS) {
  it(`a script's stream (${transport}) fails if the target stops reading`, async (t) => {
    using test = await script(`const text = "x".repeat(2 ** 20); ${body}`)(await targetOf(t, transport, "streams"));
    using clock = holdClock();
    const passing = setInterval(() => clock.advance(2000), 1);
    await test.iterate().finally(() => clearInterval(passing));
    assert.match(test.rows("failures")[0].reason, /left more than 16 MiB of messages unread/);
  });
}

for (const [name, transport, testOf] of TABLE.filter(([name]) => /^(?:HTTP|a gRPC call) in a script/.test(name))) {
  it(`${name} is no failed request if the thread has no memory left for its body`, async (t) => {
    const others = Array.from({ length: MAX_KEPT_BODIES_BYTES / MAX_KEPT_BODY_BYTES }, () => new KeptBody());
    const longest = Buffer.alloc(MAX_KEPT_BODY_BYTES);
    for (const other of others) other.append(longest, 0, longest.length);
    t.after(() => others.forEach((other) => other.release()));
    using test = await testOf(await targetOf(t, transport, "streams"));
    await test.start().ended;
    const [{ count, unanswered }] = test.rows(REQUESTS);
    assert.deepEqual([verdictOf(test), count, unanswered], ["generator", 0, 1]);
  });
}

const longMessage = (response) => {
  response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
  response.end(framed(Buffer.alloc(MAX_DECODED_BYTES)));
};
const checked = (method) =>
  plan("http", [{ grpc: `test.Test/${method}`, expect: { json: { $: { exists: true } } } }], { protos });
const TOO_LARGE = [
  [
    "a body",
    createServer,
    (response) => response.writeHead(200, { "content-length": MAX_KEPT_BODY_BYTES + 1 }).write("x"),
    script("http.get(`http://${at}`)"),
  ],
  ["a gRPC response", createHttp2Server, longMessage, checked("Echo")],
  ["a message of a gRPC stream", createHttp2Server, longMessage, checked("Count")],
  [
    "an event",
    createServer,
    (response) =>
      response
        .writeHead(200, { "content-type": "text/event-stream" })
        .write(`data: ${"x".repeat(MAX_EVENT_CHARS + 1)}`),
    plan("http", [{ sse: "/" }]),
  ],
];
for (const [name, serverOf, respond, testOf] of TOO_LARGE) {
  it(`${name} that is too large to keep is no failed request`, async (t) => {
    const server = serverOf((_, response) => respond(response));
    using test = await testOf(await started(t, server));
    await test.start().ended;
    const [{ count, unanswered }] = test.rows(REQUESTS);
    assert.deepEqual([verdictOf(test), count, unanswered], ["generator", 0, 1]);
  });
}
