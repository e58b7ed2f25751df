// Draws from a seed a network, a disturbance and a test, and writes the test as a plan, a k6 script or an Artillery file.

import { Random } from "../support/random.ts";

export const PORTS = { plain: 8080, h2c: 8081, tls: 8443, tlsH1: 8444, tcp: 9000 };

/** Seeds take these in turn, so that any twelve in a row have all of them. */
const KINDS = [
  ["k6", "h1"],
  ["plan", "sse"],
  ["artillery", "h1"],
  ["k6", "h2"],
  ["plan", "h1"],
  ["plan", "ws"],
  ["plan", "h2"],
  ["plan", "tcp"],
  ["k6", "h1"],
  ["plan", "grpc"],
  ["plan", "undici"],
  ["plan", "sse-h2"],
];
const [VUS, BURST_VUS, REQUESTS] = [4, 100, 10];

export function isFirstOfVu(name) {
  return Number(name.slice(1)) % REQUESTS === 0;
}

export function caseOf(seed) {
  const random = new Random(seed);
  const [tool, protocol] = KINDS[(seed - 1) % KINDS.length];
  const isTls = protocol !== "tcp" && ((tool === "k6" && protocol === "h2") || random.next() < 0.5);
  const delayMs = random.pick([0, 0, 5, 25]);
  const windowBytes = random.pick([0, 0, 4096]);
  const loss = delayMs > 0 ? random.pick([0, 0, 0.02]) : 0;
  // Large messages would take seconds in a small window.
  const sizes = windowBytes > 0 && delayMs > 0 ? [20, 20, 1200, 8000] : [20, 20, 1200, 8000, 11_000, 40_000, 300_000];
  const isOnePiece = protocol === "ws" || protocol === "grpc";
  const requestOf = (number) => {
    const pieces = isOnePiece ? 1 : random.pick(protocol.startsWith("sse") ? [2, 4, 6] : [1, 1, 2, 4]);
    const sizeBytes = Math.min(random.pick(sizes), pieces > 1 ? 8000 : Infinity);
    const name = `r${number}`;
    const order = [name, random.pick([0, 3, 20, 50]), sizeBytes, pieces, random.pick([3, 15, 40])].join("_");
    // A plan holds its bodies, and is limited to 1 MiB.
    const bodyBytes = Math.min(random.pick([0, 0, ...sizes]), tool === "plan" && number % 20 > 0 ? 18_000 : Infinity);
    return { name, order, bodyBytes, thinkMs: random.integer(1, 40) };
  };
  return {
    tool,
    protocol,
    isTls,
    delayMs,
    loss,
    windowBytes,
    congestion: random.pick(["bbr", "cubic"]),
    computeMs: tool === "plan" ? 0 : random.pick([0, 10, 60]),
    pauseMs: random.pick(tool === "plan" ? [0, 60, 60, 150] : [0, 0, 60]),
    vus: Array.from({ length: VUS }, (_, vu) =>
      Array.from({ length: REQUESTS }, (_, i) => requestOf(vu * REQUESTS + i)),
    ),
  };
}

/** Many VUs connect at once, so each handshake waits for many others, of which none is long enough to be a stall. */
export function burstOf() {
  const network = { delayMs: 25, loss: 0, windowBytes: 0, congestion: "cubic" };
  const vus = Array.from({ length: BURST_VUS }, (_, vu) => {
    const name = `r${vu * REQUESTS}`;
    return [{ name, order: `${name}_20_20_1_3`, bodyBytes: 0, thinkMs: 1 }];
  });
  return { tool: "k6", protocol: "h1", isTls: true, ...network, computeMs: 0, pauseMs: 0, vus };
}

/** Returns the files of the test. The first one is to be run. */
export function filesOf(drawn, host) {
  const { tool, protocol, isTls } = drawn;
  const isH2 = /h2|grpc/.test(protocol);
  const port = isTls ? (isH2 ? PORTS.tls : PORTS.tlsH1) : isH2 ? PORTS.h2c : PORTS.plain;
  const scheme = `${protocol === "ws" ? "ws" : "http"}${isTls ? "s" : ""}`;
  const target = protocol === "tcp" ? `tcp://${host}:${PORTS.tcp}` : `${scheme}://${host}:${port}`;
  return { plan: planOf, k6: scriptOf, artillery: artilleryOf }[tool](drawn, target);
}

/** A threshold makes the summary give the metric for a single request. */
function thresholdsOf({ vus, protocol }) {
  const ofEvents = protocol.startsWith("sse") ? ["sse_time_to_first_event", "sse_time_between_events"] : [];
  const names = vus
    .flat()
    .flatMap(({ name }) => ["http_req_waiting", ...ofEvents].map((metric) => `${metric}{name:${name}}`));
  return Object.fromEntries(names.map((name) => [name, ["max>=0"]]));
}

function stepOf(protocol, { name, order, bodyBytes }) {
  const body = "x".repeat(bodyBytes);
  if (protocol === "ws") return { name, ws: "/", send: `${order} ${body}`, wait: { body: "<<" } };
  if (protocol === "tcp") return { name, send: `${order} ${body}\n`, expect: { body: "<<" } };
  if (protocol === "grpc") return { name, grpc: "t.S/M", metadata: { "x-order": order }, message: { text: body } };
  if (protocol.startsWith("sse")) return { name, sse: `/${order}` };
  return bodyBytes === 0 ? { name, get: `/${order}` } : { name, post: `/${order}`, body };
}

function planOf(drawn, target) {
  const { protocol, vus } = drawn;
  const h2 = { version: 2, streams: 4 };
  const http = { h2, grpc: h2, "sse-h2": h2, undici: { client: "undici" }, h1: { version: 1.1 } }[protocol];
  const scenarioOf = (requests) => {
    const first = protocol === "ws" ? [{ name: `before ${requests[0].name}`, ws: "/" }] : [];
    const steps = requests.flatMap((request) => [stepOf(protocol, request), { think: `${request.thinkMs}ms` }]);
    return { executor: "per-vu-iterations", vus: 1, iterations: 1, http, flow: [...first, ...steps] };
  };
  const plan = {
    name: "timing",
    target,
    ...(protocol === "grpc" && { protos: "t.proto" }),
    scenarios: Object.fromEntries(vus.map((requests, vu) => [`vu${vu}`, scenarioOf(requests)])),
    thresholds: thresholdsOf(drawn),
  };
  const proto = 'syntax = "proto3"; package t; message E { string text = 1; } service S { rpc M(E) returns (E); }';
  return { "plan.json": JSON.stringify(plan), "t.proto": proto };
}

function scriptOf(drawn, target) {
  const options = {
    scenarios: { s: { executor: "per-vu-iterations", vus: drawn.vus.length } },
    thresholds: thresholdsOf(drawn),
  };
  const script = `import http from "k6/http"; import { sleep } from "k6"; import { Trend } from "k6/metrics";
    export const options = ${JSON.stringify(options)};
    const seen = Object.fromEntries(["duration", "waiting", "receiving"].map((time) => [time, new Trend("seen_" + time)]));
    export default function () {
      for (const { name, order, bodyBytes, thinkMs } of ${JSON.stringify(drawn.vus)}[__VU - 1]) {
        const [method, body] = bodyBytes === 0 ? ["GET", null] : ["POST", "x".repeat(bodyBytes)];
        const { timings } = http.request(method, "${target}/" + order, body, { tags: { name } });
        for (const time in seen) seen[time].add(timings[time], { name });
        for (const end = Date.now() + ${drawn.computeMs}; Date.now() < end; );
        sleep(thinkMs / 1000);
      }
    }`;
  return { "script.js": script };
}

function artilleryOf({ vus, computeMs }, target) {
  const processor = `const vus = ${JSON.stringify(vus)};
    exports.choose = (context, _, done) => { context.vars.requests = vus.pop(); done(); };
    exports.before = (request, context, _, done) => {
      const { order, bodyBytes } = context.vars.requests[0];
      Object.assign(request, { url: "${target}/" + order, body: "x".repeat(bodyBytes + 1) });
      done();
    };
    exports.after = (_, { timings: { phases } }, context, events, done) => {
      const { name, thinkMs } = context.vars.requests.shift();
      for (const phase in phases) events.emit("histogram", name + "_" + phase, phases[phase]);
      for (const end = Date.now() + ${computeMs}; Date.now() < end; );
      setTimeout(done, thinkMs);
    };`;
  const loop = [{ post: { url: "/", beforeRequest: "before", afterResponse: "after" } }];
  const file = {
    config: { target, processor: "./hooks.js", timeout: 60, phases: [{ duration: 1, arrivalCount: VUS }] },
    scenarios: [{ flow: [{ function: "choose" }, { loop, count: REQUESTS }] }],
  };
  return { "test.json": JSON.stringify(file), "hooks.js": processor };
}
