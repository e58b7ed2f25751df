// Runs the scenario for the dashboard pictures: four agents push two runs into a real Prometheus while faults are
// injected.

import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, AgentProcesses, untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { Prometheus } from "../../support/prometheus.ts";
import { PreviewTarget } from "./target.ts";

const AGENTS = 4;
const BASE_SECONDS = 75;
const RUN_SECONDS = 180;
/** These are the times of the scenario's events, in seconds from the start of the second run. */
export const CRASH_AT = 55;
const JOIN_AT = 85;
export const DEGRADE_AT = 110;
const RECOVER_AT = 130;
const LEAVE_AT = 150;
/** The scenario waits for two more pushes after the last request. */
const TAIL_SECONDS = 11;

/** Identifies a run and gives its start and end in seconds since the epoch. */
export interface TimedRun {
  readonly run: string;
  readonly startS: number;
  readonly endS: number;
}

export interface PreviewScenario {
  readonly prometheus: Prometheus;
  readonly base: TimedRun;
  readonly run: TimedRun;
  stop(): Promise<void>;
}

export async function runScenario(log: (line: string) => void): Promise<PreviewScenario> {
  const prometheus = await Prometheus.start();
  const target = await PreviewTarget.start();
  const processes = new AgentProcesses();
  const stop = async (): Promise<void> => {
    await processes.end();
    await target.close();
    await prometheus.stop();
  };
  try {
    const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
    const start = (number: number, join: readonly string[]): Promise<AgentProcess> => {
      const place = ["--zone", `zone-${"ab"[number % 2]}`, "--node", `node-${(number % 3) + 1}`];
      return processes.start({ env, name: `agent-${number}`, join, flags: ["--workers", "1", ...place] });
    };
    const first = await start(1, []);
    const others = await Promise.all(Array.from({ length: AGENTS - 1 }, (_, i) => start(i + 2, [first.listen])));
    await untilMembers(first.apiUrl, AGENTS, 20_000);
    log(`${AGENTS} agents push into Prometheus; the base run takes ${BASE_SECONDS} s`);
    const base = await publish(first, target.url, BASE_SECONDS);
    await until(base.endS + TAIL_SECONDS);
    target.searchFactor = 1.6;
    const run = await publish(first, target.url, RUN_SECONDS);
    log(`the second run takes ${RUN_SECONDS} s: an agent crashes, one joins, the target degrades, and one leaves`);
    await until(run.startS + CRASH_AT);
    others[1]!.kill();
    await until(run.startS + JOIN_AT);
    await start(AGENTS + 1, [first.listen]);
    await until(run.startS + DEGRADE_AT);
    target.isDegraded = true;
    await until(run.startS + RECOVER_AT);
    target.isDegraded = false;
    await until(run.startS + LEAVE_AT);
    await others[2]!.leave();
    await until(run.endS + TAIL_SECONDS);
    return { prometheus, base, run, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function publish(agent: AgentProcess, target: string, seconds: number): Promise<TimedRun> {
  const response = await fetch(`${agent.apiUrl}/api/v1/runs`, { method: "POST", body: planOf(target, seconds) });
  if (response.status !== 201) throw new Error(`the plan was refused: ${await response.text()}`);
  const { run, startsAt } = (await response.json()) as { run: string; startsAt: string };
  const startS = Date.parse(startsAt) / 1000;
  return { run, startS, endS: startS + seconds };
}

function planOf(target: string, seconds: number): string {
  const expect = { status: 200 };
  return JSON.stringify({
    name: "shop",
    target,
    scenarios: {
      browse: {
        executor: "ramping-arrival-rate",
        startRate: 10,
        stages: [
          { duration: "20s", target: 60 },
          { duration: `${seconds - 20}s`, target: 60 },
        ],
        flow: [
          { get: "/home", name: "home", expect },
          { get: "/search?q=shoes", name: "search", expect: { ...expect, maxDuration: "500ms" } },
          { get: "/item/7", name: "item", expect },
        ],
      },
      order: {
        executor: "constant-arrival-rate",
        rate: 12,
        duration: `${seconds}s`,
        maxVUs: 32,
        flow: [{ post: "/cart", name: "cart", expect }, { think: "400ms" }, { post: "/order", name: "order", expect }],
      },
    },
    thresholds: { http_req_duration: ["p(95)<200", "p(99)<400"], http_req_failed: ["rate<0.005"] },
  });
}

async function until(second: number): Promise<void> {
  await sleep(Math.max(0, second * 1000 - Date.now()));
}
