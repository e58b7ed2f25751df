// Lists how each benchmark is run at its smallest size, and runs it. A run must reach its end and print its figures, whatever
// they are. A benchmark itself fails if its target receives nothing.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { it } from "node:test";
import { ROOT } from "../conventions/repository.ts";

/** This only ends a benchmark that hangs. */
const TIMEOUT_MS = 600_000;

/**
 * Each key is a test file of this folder, so that a job needs only some programs. It maps the arguments of a run to a part of its
 * last figures, in which `#` stands for a number and `…` for any text.
 */
export const SMALL_RUNS = {
  k6: {
    "features --only cookies,ws,grpc-stream": "| Six cookies…| A gRPC stream of 20 messages | # (#–#) |",
    "row flow": "Three steps…loadswarm #…k6 #",
    "site --only site-visit": "| A whole visit…| # (#–#) | # (#–#) | # | # |",
    "scripts --only csv": "Streamed CSV loadswarm # (#–#), k6 # (#–#) ms of CPU time",
    "latency --only plain --tools loadswarm,k6": "plain loadswarm # # # plain k6 # # #",
    "agents --only one": "one: # (#–#) x k6's CPU time",
    "start --only one-vu": "k6 first request #…ratio first request #",
    ws: "plan to k6: # x…# idle WebSocket connections: # MB",
    grpc: "plan to k6: # (#–#) x",
    browser: "a visit costs # (#–#) x k6's CPU time…median ttfb: loadswarm # ms, k6 # ms",
  },
  servers: {
    "peers --only bare --tools loadswarm,wrk": "Bare GET…loadswarm #…wrk #",
    "limit --only plain": "plain: # (#–#) requests per CPU-second, # (#–#) x wrk, #",
    "baseline --only bare": "bare # (#–#) x the baseline's",
    "packages --only plain": "no packages # (#–#) x the last release",
    journeys: "The nested flow keeps # of",
    cookies: "three steps keep # (#–#) of",
    traces: "A traced request costs # x",
    steady: "in the access log #…cost # requests/CPU-s",
    think: "A script: # requests…http_req_receiving # # # #",
    "growth --only vus": "# x per unit of work",
    "memory h1": "h1: #/s of #/s, # MB at the end",
    garbage: "# % of the CPU time",
    following: "over its 10th: #",
    receiver: "the receiver # % of a core…each sender # %",
    "dashboards --only run-overview --histograms native": "run-overview, 15m # CPU-s",
    "brokers --only redis": "redis # messages per CPU-second, bare loop #",
    sql: "bare loop # statements…loadswarm # statements…pgbench # statements",
  },
  swarm: {
    "swarm --per-process 2": "4 agents in 2 processes…nginx # of # requests…verdict",
    "swarm --script --slower 2": "time slowed 2 times…nginx # of # requests…verdict",
  },
  locust: { "features --only fast-http-user": "beside Locust | # (#–#) |" },
  console: { console: "charts: after # ms…an open console: # %" },
  node: {
    mqtt: "# idle MQTT connections: # MB",
    "tokens --tools loadswarm": "loadswarm: median # ms (mock #)",
    gate: "# of # runs with a slower endpoint failed",
    figures: "first request # ms…push of 250 series, RW 2.0 # ms",
    data: "ten times the rows # x…refusal of a file beyond the limit # ms",
    "libraries --only ws-connect": "ws-connect: # µs of CPU each, and # with the library",
  },
  jmeter: { jmeter: "# x JMeter" },
  /** These are the rows that the others leave out. */
  rows: {
    "limit --only tls": "tls: # (#–#) requests per CPU-second",
    "baseline --only flow,script,site-visit": "site-visit # (#–#) x the baseline's",
    start: "url loadswarm first request #",
    growth: "1 and 10 seconds # µs",
    memory: "locust: #/s of #/s",
    dashboards: "classic histograms…protocols, 15m # CPU-s",
    brokers: "redis # messages per CPU-second",
    libraries: "papaparse: # kB each",
    locust: "three agents: a message takes # x",
    "swarm --agents 3 --kill 1 --join 1 --files --seconds 12": "takeover # s…verdict",
  },
  rowsWithK6: {
    "peers --tools loadswarm,k6": "Bare GET…loadswarm #",
    site: "| A whole visit…| # (#–#) |",
    "scripts --only memory,out,bundle": "Large bundle loadswarm #",
    latency: "paused JMeter # # #",
    "agents --only named,distinct,named-fast,typical": "typical: # (#–#) x k6's CPU time",
    features: "| A plan, beside JMeter | # (#–#) |",
  },
};

/** A difference of two short times can be zero, so a ratio may be infinite. */
function patternOf(figures: string): RegExp {
  const parts = { "#": "-?(\\d[\\d,.]*|Infinity|∞)", "…": ".*", " ": "\\s+" };
  return new RegExp(Array.from(figures, (char) => parts[char] ?? RegExp.escape(char)).join(""), "s");
}

export function itRunsEach(runs: Readonly<Record<string, string>>): void {
  for (const [args, figures] of Object.entries(runs))
    it(`${args} runs to its end and prints its figures`, async () => {
      const argv = ["bench/main.ts", ...args.split(" "), "--small"];
      const child = spawn(process.execPath, argv, {
        cwd: ROOT,
        stdio: ["ignore", "pipe", "pipe"],
        timeout: TIMEOUT_MS,
      });
      let output = "";
      const streams = [child.stdout, child.stderr];
      for (const stream of streams) stream.setEncoding("utf8").on("data", (text) => (output += text));
      const closed = once(child, "close");
      const [code] = await once(child, "exit");
      // After a crash, a server that was left behind may hold the pipes open.
      if (code !== 0) setTimeout(() => streams.forEach((stream) => stream.destroy()), 1000);
      await closed;
      assert.equal(code, 0, output);
      assert.match(output, patternOf(figures));
    });
}
