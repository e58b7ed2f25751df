// Measures a plan's unary gRPC calls per CPU-second beside real k6. The tools take turns against one server, and each figure
// covers the whole command.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installedCommand } from "../installed.ts";
import { count, readOptions } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { median, withRange } from "../peers/results.ts";
import { k6Path } from "../peers/tools.ts";
import { PROTO, startGrpcServer, TEXT } from "./grpc-server.ts";

const LOADSWARM = [...installedCommand(), "run", "--workers", "1"];
const K6 = [k6Path(), "run", "--quiet", "--no-usage-report", "--address", "127.0.0.1:0"];
const TIMEOUT_MS = 180_000;
const VUS = 50;
const GOAL_TIMES_K6 = 4;

/** Each VU has one connection. Every call has a message of its own, and its status and a field are checked. */
function filesFor(address: string, seconds: number): Record<string, string> {
  const load = { executor: "constant-vus", vus: VUS, duration: `${seconds}s`, gracefulStop: "1s" };
  const thresholds = { checks: ["rate==1"] };
  const call = {
    grpc: "bench.Notes/Get",
    message: { text: TEXT, number: "{{ iterationInTest }}" },
    expect: { status: "OK", json: { "$.number": 7 } },
  };
  const scenarios = { load: { ...load, flow: [call] } };
  return {
    "bench.proto": PROTO,
    "plan.json": JSON.stringify({
      name: "grpc",
      target: `http://${address}`,
      protos: "bench.proto",
      scenarios,
      thresholds,
    }),
    "script.js": `import grpc from "k6/net/grpc";
      import { check } from "k6";
      export const options = ${JSON.stringify({ scenarios: { load }, thresholds })};
      const client = new grpc.Client();
      client.load([], "bench.proto");
      export default function () {
        if (__ITER === 0) client.connect("${address}", { plaintext: true });
        const response = client.invoke("bench.Notes/Get", { text: "${TEXT}", number: __ITER * ${VUS} + __VU });
        check(response, { ok: (r) => r.status === grpc.StatusOK, number: (r) => r.message.number === 7 });
      }`,
  };
}

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { rounds, seconds } = readOptions(args, { rounds: count(3), seconds: count(20) });
  const pins = cores();
  pinSelfToTargetCore(pins);
  using server = await startGrpcServer();
  const { counts } = server;
  const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-grpc-"));
  const files = filesFor(server.address, seconds);
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const tools = [
    { name: "plan", argv: [...LOADSWARM, "plan.json"], figures: [] as number[] },
    { name: "k6", argv: [...K6, "script.js"], figures: [] as number[] },
  ] as const;
  try {
    for (let round = 0; round < rounds; round++) {
      for (const { name, argv, figures } of round % 2 === 0 ? tools : tools.toReversed()) {
        counts.calls = 0;
        const cost = await measure({ argv: pinned(pins.generator, argv), cwd }, TIMEOUT_MS);
        // The server counts the calls, so a run that lost some of its VU time still gives a figure.
        if (!hasFinished(cost) || counts.calls === 0)
          throw new Error(`${name} exited with ${cost.exitCode} after ${counts.calls} calls: ${cost.output}`);
        figures.push(counts.calls / (cost.userSeconds + cost.systemSeconds));
      }
    }
  } finally {
    rmSync(cwd, { recursive: true });
  }
  const each = tools.map(({ name, figures }) => `${name} ${Math.round(median(figures)).toLocaleString("en-US")}`);
  console.log(`Unary gRPC calls per CPU-second: ${each.join(", ")}`);
  const [plan, k6] = tools;
  const ratios = plan.figures.map((figure, round) => figure / k6.figures[round]!);
  const isMet = median(ratios) >= GOAL_TIMES_K6;
  console.log(`  plan to k6: ${withRange(ratios, 2)} x, goal ${GOAL_TIMES_K6} x${isMet ? "" : " MISSED"}`);
  return isMet;
}
