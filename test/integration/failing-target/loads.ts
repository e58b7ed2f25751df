// Writes the tests of the table: for each tool a load that fills an agent whose target fails, and a small healthy one.

import { readFileSync } from "node:fs";

/** A cell stops its load once the agents are at a limit, so only a cell that fails takes this long. */
export const MAX_LOAD_SECONDS = 90;
export const HEALTHY_REQUESTS = 12;
const RATE = 1200;
const PROTO = { "test.proto": readFileSync(new URL("../../support/protos/test.proto", import.meta.url), "utf8") };
const ARRIVALS = { executor: "constant-arrival-rate", duration: `${MAX_LOAD_SECONDS}s` };

const originOf = (protocol, port) => `${protocol === "WebSocket" ? "wss" : "https"}://127.0.0.1:${port}`;

function plan(protocol, port, filler) {
  const text = `{{ vu }}${filler}`;
  const step = {
    gRPC: { grpc: "test.Test/Count", message: { text }, expect: { json: { "$[0].text": "never" } } },
    WebSocket: { ws: "/", send: text, wait: { body: "never" } },
  }[protocol] ?? { post: "/", body: text, expect: { body: "never" } };
  const http = protocol === "HTTP/2" ? { version: 2 } : undefined;
  const scenarios = { s: { ...ARRIVALS, rate: `${RATE}/s`, http, flow: [{ ...step, timeout: "60s" }] } };
  const protos = protocol === "gRPC" ? "test.proto" : undefined;
  const top = { name: "failing", target: originOf(protocol, port), tls: { insecure: true }, protos };
  return { "plan.yaml": JSON.stringify({ ...top, scenarios }), ...PROTO };
}

/** A script speaks HTTP/2 if the target offers it. */
function script(protocol, port, filler) {
  const url = originOf(protocol, port);
  const [init, iteration] = {
    gRPC: [
      'import { Client, Stream } from "k6/net/grpc"; const client = new Client(); client.load([], "test.proto");',
      `client.connect("127.0.0.1:${port}");
      const stream = new Stream(client, "test.Test/Count");
      stream.on("data", () => sleep(1));
      stream.write({ text });`,
    ],
    WebSocket: [
      'import ws from "k6/ws";',
      `ws.connect("${url}/", (socket) => {
        socket.on("open", () => socket.send(text));
        socket.on("message", () => sleep(1));
      });`,
    ],
  }[protocol] ?? ['import http from "k6/http";', `http.post("${url}/", text);`];
  const scenarios = { s: { ...ARRIVALS, rate: RATE, preAllocatedVUs: 300, maxVUs: 24_000 } };
  const source = `import { sleep } from "k6";
    ${init}
    export const options = ${JSON.stringify({ scenarios, insecureSkipTLSVerify: true })};
    export default function () {
      const text = __VU + "x".repeat(${filler.length});
      ${iteration}
    }`;
  return { "script.js": source, ...PROTO };
}

/** The processor makes the file run as a script. Without one it may become a plan, which has rows of its own. */
function artillery(protocol, port, filler) {
  const tls = { rejectUnauthorized: false };
  const phases = [{ duration: MAX_LOAD_SECONDS, arrivalRate: RATE }];
  const config = { target: originOf(protocol, port), phases, timeout: 60, tls, ws: tls, processor: "./fill.js" };
  const post = { url: "/", body: "{{ text }}", http2: protocol === "HTTP/2", capture: { json: "$.id", as: "id" } };
  const scenario =
    protocol === "WebSocket"
      ? { engine: "ws", flow: [{ function: "fill" }, { send: "{{ text }}" }, { think: 60 }] }
      : { flow: [{ function: "fill" }, { post }] };
  return {
    "artillery.yml": JSON.stringify({ config, scenarios: [scenario] }),
    "fill.js": `exports.fill = async ({ vars }) => { vars.text = Math.random() + "x".repeat(${filler.length}); };`,
  };
}

const FIXED = { executor: "per-vu-iterations", vus: HEALTHY_REQUESTS, iterations: 1 };

const healthyPlan = (target) => ({
  "plan.yaml": JSON.stringify({ name: "healthy", target, scenarios: { s: { ...FIXED, flow: [{ get: "/" }] } } }),
});

/** Artillery has no fixed iterations, so this script also stands in for its files, which use the same kind of process. */
const healthyScript = (url) => ({
  "script.js": `import http from "k6/http";
    export const options = ${JSON.stringify({ scenarios: { s: FIXED } })};
    export default function () { http.get("${url}/"); }`,
});

const PROTOCOLS = ["HTTP/1.1", "HTTP/2", "WebSocket"];

/** `failing` and `healthy` return files by name, of which the first is the test. */
export const TOOLS = {
  plan: { protocols: [...PROTOCOLS, "gRPC"], failing: plan, healthy: healthyPlan },
  k6: { protocols: [...PROTOCOLS, "gRPC"], failing: script, healthy: healthyScript },
  Artillery: { protocols: PROTOCOLS, failing: artillery, healthy: healthyScript },
};
