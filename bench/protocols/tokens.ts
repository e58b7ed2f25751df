// Compares the reported time to the first token with a mock's own, while the mock holds 1,000 streams of 20 tokens a
// second. The generator has one core and the mock another. AIPerf is measured too if `aiperf` is on the PATH.

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import type { Summary, Trend } from "../../node/core/summary-type.ts";
import { installedCommand } from "../installed.ts";
import { count, readOptions, someOf } from "../options.ts";
import { measure, readIf } from "../peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";

const TOKENS = 100;
const GAP_MS = 50;
const GOAL_MS = { median: 2, p99: 10 };
const TIMEOUT_MS = 300_000;

interface Tool {
  argvOf(url: string, rate: number, seconds: number, cwd: string): string[];
  readonly resultFile: string;
  read(text: string): { median: number; p99: number; warns: boolean };
}

const TOOLS: Readonly<Record<string, Tool>> = {
  loadswarm: {
    argvOf(target, rate, seconds, cwd) {
      const flow = [{ sse: "/v1/chat/completions", json: { stream: true } }];
      const chat = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, flow };
      writeFileSync(join(cwd, "plan.json"), JSON.stringify({ name: "tokens", target, scenarios: { chat } }));
      return [...installedCommand(), "run", "--workers", "1", "--json", "summary.json", "plan.json"];
    },
    resultFile: "summary.json",
    read(text) {
      const summary = JSON.parse(text) as Summary;
      const trend = summary.metrics["llm_time_to_first_token"] as Trend;
      return { median: trend.med, p99: trend["p(99)"], warns: summary.generator.readDelay !== undefined };
    },
  },
  aiperf: {
    argvOf: (url, rate, seconds) =>
      [
        `aiperf profile -m m --tokenizer openai-community/gpt2 --url ${url} --endpoint-type chat --streaming --isl 5`,
        `--request-rate ${rate} --arrival-pattern constant --request-count ${rate * seconds} --use-server-token-count`,
        "--no-gpu-telemetry --no-server-metrics --workers-max 1 --record-processors 1 --ui-type none --artifact-dir out",
      ].flatMap((part) => part.split(" ")),
    resultFile: "out/profile_export_aiperf.json",
    read(text) {
      const { p50, p99 } = (JSON.parse(text) as { time_to_first_token: { p50: number; p99: number } })
        .time_to_first_token;
      return { median: p50, p99, warns: false };
    },
  },
};

const eventOf = (fields: object): string =>
  `data: ${JSON.stringify({ object: "chat.completion.chunk", ...fields })}\n\n`;
const ROLE = eventOf({ choices: [{ index: 0, delta: { role: "assistant" } }] });
const TOKEN = eventOf({ choices: [{ index: 0, delta: { content: " word" } }] });
const USAGE = eventOf({ choices: [], usage: { prompt_tokens: 5, completion_tokens: TOKENS } });
/** The mock writes tokens straight to the socket, because Node's own framing would take most of its core. */
const TOKEN_CHUNK = Buffer.from(`${TOKEN.length.toString(16)}\r\n${TOKEN}\r\n`);

async function startMock() {
  const seen = { firstTokensMs: [] as number[], open: 0, mostOpen: 0 };
  const server = createServer({ keepAliveTimeout: TIMEOUT_MS }, (request, response) => {
    if (request.resume().method !== "POST") return void response.writeHead(404).end();
    const startMs = performance.now();
    seen.mostOpen = Math.max(seen.mostOpen, ++seen.open);
    response.writeHead(200, { "content-type": "text/event-stream" }).write(ROLE);
    let tokens = 0;
    const timer = setInterval(() => {
      if (++tokens === 1) seen.firstTokensMs.push(performance.now() - startMs);
      request.socket.write(TOKEN_CHUNK);
      if (tokens < TOKENS) return;
      clearInterval(timer);
      seen.open--;
      response.end(`${USAGE}data: [DONE]\n\n`);
    }, GAP_MS);
  });
  await once(server.listen({ host: "127.0.0.1", port: 0, backlog: 4096 }), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, seen, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** Returns true if loadswarm is within the goal, or has warned that it is not. */
export async function run(args: string[]): Promise<boolean> {
  const { streams, seconds, tools } = readOptions(args, {
    streams: count(1000, 20),
    seconds: count(15, 2),
    tools: someOf(Object.keys(TOOLS)),
  });
  const rate = Math.ceil((1000 * streams) / (TOKENS * GAP_MS));
  const pins = cores();
  pinSelfToTargetCore(pins);
  let isMet = !tools.includes("loadswarm");
  for (const name of tools) {
    const tool = TOOLS[name]!;
    using mock = await startMock();
    const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-tokens-"));
    const argv = pinned(pins.generator, tool.argvOf(mock.url, rate, seconds, cwd));
    const cost = await measure({ argv, cwd }, TIMEOUT_MS);
    const text = readIf(join(cwd, tool.resultFile));
    rmSync(cwd, { recursive: true });
    if (text === "" || mock.seen.mostOpen === 0) {
      const message = `${name}: no result, exit code ${cost.exitCode}: ${cost.output}`;
      if (name === "loadswarm") throw new Error(message);
      console.log(message);
      continue;
    }
    const { median, p99, warns } = tool.read(text);
    const sorted = mock.seen.firstTokensMs.toSorted((a, b) => a - b);
    const trueMs = (q: number): number => sorted[Math.floor(q * sorted.length)]!;
    const isExact = Math.abs(median - trueMs(0.5)) <= GOAL_MS.median && Math.abs(p99 - trueMs(0.99)) <= GOAL_MS.p99;
    if (name === "loadswarm") isMet = isExact || warns;
    console.log(
      `${name}: median ${median.toFixed(1)} ms (mock ${trueMs(0.5).toFixed(1)}), ` +
        `p(99) ${p99.toFixed(1)} ms (mock ${trueMs(0.99).toFixed(1)}), ${isExact ? "within" : "outside"} the goal` +
        `${warns ? ", with a warning" : ""}; ${sorted.length} streams, ${mock.seen.mostOpen} at once, ` +
        `load average ${loadavg()[0]!.toFixed(1)}`,
    );
  }
  return isMet;
}
