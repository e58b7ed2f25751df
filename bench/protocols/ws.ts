// Measures a plan's WebSocket echoes per CPU-second beside real k6 and a bare loop over the `ws` library, and the memory of idle
// connections. The tools take turns against one server, and each figure covers the whole command.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installedCommand } from "../installed.ts";
import { count, readOptions, sized, someOf } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { median } from "../peers/results.ts";
import { k6Path } from "../peers/tools.ts";
import { type EchoServer, startEchoServer } from "./ws-server.ts";

const require = createRequire(import.meta.url);
const LOADSWARM = [...installedCommand(), "run", "--workers", "1"];
const K6 = [k6Path(), "run", "--quiet", "--no-usage-report"];
const TIMEOUT_MS = 180_000;
const CONNECTIONS = sized(50, 2);
const MESSAGE = "m".repeat(100);
const IDLE_CONNECTIONS = sized(10_000, 10);
const GOALS = { timesK6: 4, shareOfBareLoop: 0.7, idleMB: 250 };

interface Bench extends Pick<EchoServer, "url" | "counts"> {
  /** Runs a command with a file of this name and text as its last argument. */
  run(argv: readonly string[], name: string, text: string): Promise<{ cpuSeconds: number; residentMB: number }>;
}

/** Returns true if every goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { only, rounds, seconds } = readOptions(args, {
    only: someOf(["echo", "memory"]),
    rounds: count(3),
    seconds: count(15, 2),
  });
  const pins = cores();
  pinSelfToTargetCore(pins);
  using server = await startEchoServer();
  const { url, counts } = server;
  const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-ws-"));
  const bench: Bench = {
    url,
    counts,
    async run(argv, name, source) {
      writeFileSync(join(cwd, name), source);
      counts.messages = counts.mostOpen = 0;
      let residentMB = 0;
      const onMemory = (nowMB: number): void => void (residentMB = Math.max(residentMB, nowMB));
      const cost = await measure({ argv: pinned(pins.generator, [...argv, name]), cwd }, TIMEOUT_MS, { onMemory });
      if (!hasFinished(cost) || counts.mostOpen === 0)
        throw new Error(`${name} exited with ${cost.exitCode} after ${counts.mostOpen} connections: ${cost.output}`);
      return { cpuSeconds: cost.userSeconds + cost.systemSeconds, residentMB };
    },
  };
  try {
    const isFast = !only.includes("echo") || (await compareEchoes(bench, rounds, seconds));
    return (!only.includes("memory") || (await measureIdle(bench))) && isFast;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/** Each tool keeps one message in flight on each connection, and measures every round trip. */
function echoTools(url: string, seconds: number): Record<string, Parameters<Bench["run"]>> {
  const load = { executor: "constant-vus", vus: CONNECTIONS, duration: `${seconds}s`, gracefulStop: "1s" };
  const flow = [{ ws: "/", keep: "vu", send: MESSAGE, wait: true }];
  const script = `import ws from "k6/ws";
    import { Trend } from "k6/metrics";
    export const options = ${JSON.stringify({ scenarios: { load } })};
    const roundTrip = new Trend("round_trip", true);
    export default function () {
      ws.connect("${url}", (socket) => {
        let sentMs;
        const send = () => { sentMs = Date.now(); socket.send("${MESSAGE}"); };
        socket.on("open", send);
        socket.on("message", () => { roundTrip.add(Date.now() - sentMs); send(); });
        socket.setTimeout(() => socket.close(), ${seconds * 1000});
      });
    }`;
  const bareLoop = `const WebSocket = require(${JSON.stringify(require.resolve("ws"))});
    for (let i = 0; i < ${CONNECTIONS}; i++) {
      const socket = new WebSocket("${url}", { perMessageDeflate: false });
      const send = () => socket.send("${MESSAGE}");
      socket.on("open", send).on("message", send);
    }
    setTimeout(() => process.exit(), ${seconds * 1000});`;
  return {
    plan: [
      LOADSWARM,
      "plan.json",
      JSON.stringify({ name: "echo", target: url, scenarios: { load: { ...load, flow } } }),
    ],
    k6: [K6, "k6.js", script],
    "bare loop": [[process.execPath], "bare.cjs", bareLoop],
  };
}

async function compareEchoes(bench: Bench, rounds: number, seconds: number): Promise<boolean> {
  const tools = Object.entries(echoTools(bench.url, seconds));
  const figures = new Map(tools.map(([name]) => [name, [] as number[]]));
  for (let round = 0; round < rounds; round++) {
    for (const [name, command] of round % 2 === 0 ? tools : tools.toReversed()) {
      const { cpuSeconds } = await bench.run(...command);
      if (bench.counts.messages === 0) throw new Error(`${name} sent no message.`);
      figures.get(name)!.push(bench.counts.messages / cpuSeconds);
    }
  }
  const each = [...figures].map(([name, all]) => `${name} ${Math.round(median(all)).toLocaleString("en-US")}`);
  console.log(`WebSocket echoes per CPU-second: ${each.join(", ")}`);
  const compare = (ours: string, other: string, goal: number): boolean => {
    const ratios = figures.get(ours)!.map((figure, round) => figure / figures.get(other)![round]!);
    const isMet = median(ratios) >= goal;
    const verdict = `, goal ${goal} x${isMet ? "" : " MISSED"}`;
    const all = ratios.map((ratio) => ratio.toFixed(2)).join(" ");
    console.log(`  ${ours} to ${other}: ${median(ratios).toFixed(2)} x (${all})${verdict}`);
    return isMet;
  };
  const results = [compare("plan", "k6", GOALS.timesK6), compare("plan", "bare loop", GOALS.shareOfBareLoop)];
  return results.every(Boolean);
}

async function measureIdle(bench: Bench): Promise<boolean> {
  const stages = sized(["10s", "10s"], ["1s", "1s"]).map((duration) => ({ duration, target: IDLE_CONNECTIONS }));
  const idle = { executor: "ramping-vus", stages, gracefulStop: "0s", flow: [{ ws: "/" }, { think: "1m" }] };
  const plan = JSON.stringify({ name: "idle", target: bench.url, scenarios: { idle } });
  const { residentMB } = await bench.run(LOADSWARM, "idle.json", plan);
  const { mostOpen } = bench.counts;
  const isMet = mostOpen >= IDLE_CONNECTIONS && residentMB <= GOALS.idleMB;
  const verdict = `goal at most ${GOALS.idleMB} MB for ${IDLE_CONNECTIONS}${isMet ? "" : " MISSED"}`;
  console.log(`${mostOpen} idle WebSocket connections: ${Math.round(residentMB)} MB at the peak, ${verdict}`);
  return isMet;
}
