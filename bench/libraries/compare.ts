// Implements `npm run bench -- libraries`, which compares loadswarm with a copy of itself in which a library replaces
// code of ours. Each runs a workload at a small and at a full size, and the difference leaves out the start-up.

import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WebSocketServer } from "ws";
import { table } from "../data.ts";
import { ROOT } from "../installed.ts";
import { count, readOptions, sized, someOf } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { median } from "../peers/results.ts";

/** Maps each file of ours to the file in this folder that replaces it. */
const STAND_INS = {
  "node/protocols/ws/connection.ts": "websocket.ts",
  "node/protocols/ws/handshake.ts": "websocket.ts",
  "node/protocols/http/cookies.ts": "cookies.ts",
  "node/loader/files/csv.ts": "csv.ts",
};
const TIMEOUT_MS = 180_000;
const VUS = 50;
const ECHO = { ws: "/", send: "m".repeat(100), wait: true };
const VISIT = [{ get: "/login" }, { get: "/private" }, { get: "/private" }];
const COOKIES = ["session=0123456789abcdef; Path=/; HttpOnly; SameSite=Lax", "csrf=0123456789; Path=/; Max-Age=3600"];

type Cost = Record<"µs of CPU" | "kB", number>;

interface Workload {
  readonly library: string;
  /** This is the number of iterations, VUs or rows. */
  readonly size: number;
  /** The default is the CPU time alone. */
  readonly figures?: readonly (keyof Cost)[];
  /** Returns the plan's keys, and how many messages or requests with cookies the target must receive. */
  plan(size: number, folder: string): [keys: object, received: number];
}

function repeated(flow: object[], each = 1): Workload["plan"] {
  const load = { executor: "per-vu-iterations", vus: VUS, flow };
  return (size) => [{ scenarios: { load: { ...load, iterations: size / VUS } } }, size * each];
}

/** The VUs start over five seconds, run the flow once, and then wait. */
function idle(flow: object[], each = 1): Workload["plan"] {
  const load = { executor: "ramping-vus", gracefulStop: "0s", flow: [...flow, { think: "1m" }] };
  const stagesOf = (target: number): object[] => ["5s", "5s"].map((duration) => ({ duration, target }));
  return (size) => [{ scenarios: { load: { ...load, stages: stagesOf(size) } } }, size * each];
}

const rows: Workload["plan"] = (size, folder) => {
  const { data, step } = table(folder, "csv", size);
  return [{ data, scenarios: { load: { executor: "per-vu-iterations", vus: 1, iterations: 1, flow: [step] } } }, 0];
};

const WORKLOADS: Readonly<Record<string, Workload>> = {
  "ws-echo": { library: "ws", size: 200_000, plan: repeated([{ ...ECHO, keep: "vu" }]) },
  "ws-connect": { library: "ws", size: 10_000, plan: repeated([ECHO]) },
  "ws-idle": { library: "ws", size: 10_000, figures: ["kB"], plan: idle([ECHO]) },
  "ws-deflate": { library: "ws", size: 20_000, plan: repeated([{ ...ECHO, keep: "vu", compression: true }]) },
  "ws-deflate-idle": { library: "ws", size: 1_000, figures: ["kB"], plan: idle([{ ...ECHO, compression: true }]) },
  cookies: { library: "tough-cookie", size: 20_000, plan: repeated(VISIT, 2) },
  "cookies-idle": { library: "tough-cookie", size: 10_000, figures: ["kB"], plan: idle(VISIT, 2) },
  "csv-parse": { library: "csv-parse", size: 1_000_000, figures: ["µs of CPU", "kB"], plan: rows },
  papaparse: { library: "papaparse", size: 1_000_000, figures: ["µs of CPU", "kB"], plan: rows },
};

export async function run(args: string[]): Promise<void> {
  const { only, rounds } = readOptions(args, { only: someOf(Object.keys(WORKLOADS)), rounds: count(3) });
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  const target = await startTarget();
  const costOf = async (root: string, { library, plan }: Workload, size: number): Promise<Cost> => {
    const [keys, expected] = plan(size, folder);
    const document = { name: "libraries", target: target.url, ...keys };
    writeFileSync(join(folder, "plan.json"), JSON.stringify(document));
    const argv = [process.execPath, join(root, "node/main.ts"), "run", "plan.json", "--workers", "1"];
    const env = { LIBRARY: library, NODE_COMPILE_CACHE: join(folder, "cache") };
    target.received = 0;
    const cost = await measure({ argv, env, cwd: folder }, TIMEOUT_MS);
    if (!hasFinished(cost) || target.received !== expected)
      throw new Error(`the target received ${target.received} of ${expected}: ${cost.output}`);
    return { "µs of CPU": (cost.userSeconds + cost.systemSeconds) * 1e6, kB: cost.peakMB * 1024 };
  };
  try {
    const roots = [ROOT, copyWithLibraries(join(folder, "copy"))];
    for (const name of only) {
      const workload = WORKLOADS[name]!;
      const size = sized(workload.size, 2 * VUS);
      const costs: Cost[][] = [[], []];
      // The first start fills the compile cache.
      for (const root of roots) await costOf(root, workload, VUS);
      for (let round = 0; round < rounds; round++) {
        for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) {
          const base = await costOf(roots[i]!, workload, VUS);
          const full = await costOf(roots[i]!, workload, size);
          const each = (figure: keyof Cost): number => (full[figure] - base[figure]) / (size - VUS);
          costs[i]!.push({ "µs of CPU": each("µs of CPU"), kB: each("kB") });
        }
      }
      for (const figure of workload.figures ?? ["µs of CPU"]) {
        const [ours, theirs] = costs.map((all) => all.map((cost) => cost[figure])) as [number[], number[]];
        const ratios = theirs.map((cost, round) => cost / ours[round]!);
        const both = `${median(ours).toFixed(2)} ${figure} each, and ${median(theirs).toFixed(2)} with the library`;
        console.log(`${name}: ${both}, ${median(ratios).toFixed(2)} x (${ratios.map((x) => x.toFixed(2)).join(" ")})`);
      }
    }
  } finally {
    target.close();
    rmSync(folder, { recursive: true });
  }
}

function copyWithLibraries(copy: string): string {
  for (const each of ["node", "proto", "bench/libraries", "package.json"])
    cpSync(join(ROOT, each), join(copy, each), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  for (const [file, standIn] of Object.entries(STAND_INS)) {
    // Removing the file first fails if it has moved, which would otherwise compare our code with itself.
    rmSync(join(copy, file));
    writeFileSync(join(copy, file), `export * from ${JSON.stringify(join(copy, "bench/libraries", standIn))};`);
  }
  return copy;
}

async function startTarget(): Promise<{ url: string; received: number; close(): void }> {
  const server = createServer(({ url, headers }, response) => {
    if (url === "/login") response.setHeader("set-cookie", COOKIES);
    else if (headers.cookie !== undefined) target.received++;
    response.end("ok");
  });
  new WebSocketServer({ server, perMessageDeflate: { threshold: 0 } }).on("connection", (socket) => {
    socket.on("error", () => {});
    socket.on("message", (data, binary) => {
      target.received++;
      socket.send(data, { binary });
    });
  });
  await once(server.listen({ host: "127.0.0.1", port: 0, backlog: 10_000 }), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const target = { url, received: 0, close: () => void server.close() };
  return target;
}
