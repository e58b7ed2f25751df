// Runs a plan of 20 requests in three scenarios on real agents, and returns the series that they have pushed.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, AgentProcesses, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import type { HistogramMode } from "../../node/outputs/remote-write/series-table.ts";
import { Prometheus } from "../../test/support/prometheus.ts";
import type { Result } from "../../test/support/query-api.ts";
import { sized } from "../options.ts";

export interface Sample extends Readonly<Record<HistogramMode, readonly Result[]>> {
  /** One agent of a large swarm pushes these for all. */
  readonly merged: readonly Result[];
}

const STEPS = { browse: 7, search: 7, order: 6 };
/** Each request of an agent gets 400 responses. Its histogram has more gaps than in a long run, and costs more to add up. */
export const SAMPLE_SECONDS = sized(10, 3);
const RATE_PER_AGENT = 40;
const FOR_ALL = /^loadswarm_(report_|threshold_|swarm_request|merged_)/;

function planOf(target: string, rate: number): string {
  const scenarios = Object.entries(STEPS).map(([name, length]) => {
    const flow = Array.from({ length }, (_, i) => ({ get: `/${i}`, name: `${name} ${i}`, expect: { status: 200 } }));
    return [name, { executor: "constant-arrival-rate", rate, duration: `${SAMPLE_SECONDS}s`, flow }];
  });
  const thresholds = { http_req_duration: ["p(95)<500"], http_req_failed: ["rate<0.05"] };
  return JSON.stringify({ name: "shop", target, scenarios: Object.fromEntries(scenarios), thresholds });
}

/** Response times are spread from 5 to 300 ms, and a quarter of the steps fail now and then. */
function createTarget() {
  let count = 0;
  return createServer(({ url }, response) => {
    const fraction = (count++ * 0.618_033_988_75) % 1;
    const status = /^\/[16]$/.test(url!) && Math.random() < 0.05 ? 503 : 200;
    setTimeout(() => response.writeHead(status).end("ok"), 5 * 60 ** fraction);
  });
}

export async function sampleAgents(): Promise<Sample> {
  const prometheus = await Prometheus.start();
  const processes = new AgentProcesses();
  let requests = 0;
  const target = createTarget().on("request", () => requests++);
  try {
    await once(target.listen(0, "127.0.0.1"), "listening");
    const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
    const start = (name: string, join: string[], ...more: string[]) =>
      processes.start({ env, name, join, flags: ["--workers", "2", "--remote-write-interval", "1s", ...more] });
    const native = await start("native", []);
    await start("classic", [native.listen], "--remote-write-histograms", "classic");
    // In lean detail, even a lone agent pushes the merged series of a large swarm.
    const lean = await start("lean", [], "--metrics-detail", "lean");
    await untilMembers(native.apiUrl, 2, 30_000);
    const publish = async ({ apiUrl }: AgentProcess, rate: number): Promise<number> => {
      const body = planOf(`http://127.0.0.1:${(target.address() as AddressInfo).port}`, rate);
      const response = await fetch(`${apiUrl}/api/v1/runs`, { method: "POST", body });
      if (response.status !== 201) throw new Error(`the plan was refused: ${await response.text()}`);
      return Date.parse(((await response.json()) as { startsAt: string }).startsAt);
    };
    await publish(lean, RATE_PER_AGENT / 4);
    const endMs = (await publish(native, 2 * RATE_PER_AGENT)) + 1000 * SAMPLE_SECONDS;
    await sleep(endMs + 1000 - Date.now());
    if (requests === 0) throw new Error("the agents sent no request");
    const seriesOf = async (instance: string, isForAll: boolean) => {
      // The series are read just before the end of the run, while its gauges still exist.
      const all = await prometheus.query(`{instance="${instance}"}`, endMs / 1000 - 0.5);
      return all.filter(({ metric }) => FOR_ALL.test(metric["__name__"]!) === isForAll);
    };
    return {
      native: await seriesOf("native", false),
      classic: await seriesOf("classic", false),
      merged: await seriesOf("lean", true),
    };
  } finally {
    await processes.killAll();
    target.close().closeAllConnections();
    await prometheus.stop();
  }
}
