// Measures what the agents of a swarm cost over a period, as the mean of one agent.

import { setTimeout as sleep } from "node:timers/promises";
import type { AgentProcess } from "../../test/chaos/agent-process.ts";
import type { Fleet } from "./fleet.ts";
import { memoryOf, type Usage, usageOf } from "./usage.ts";

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/**
 * Describes the next `forMs`. The first process is also given by itself, because it serves the commands. Frames are
 * counted in the last process, which is left out of the mean, because serving /metrics costs CPU time.
 */
export async function measureCost({ processes, perProcess }: Fleet, forMs: number): Promise<string> {
  const [measured, scraped] = [processes.slice(0, -1), processes.at(-1)!];
  const framesBefore = await framesOf(scraped);
  const [fromMs, before] = [performance.now(), measured.map(({ pid }) => usageOf(pid))];
  await sleep(forMs);
  const [seconds, after] = [(performance.now() - fromMs) / 1000, measured.map(({ pid }) => usageOf(pid))];
  const frames = await framesOf(scraped);
  const rates = (of: keyof Usage): number[] =>
    after.map((usage, i) => (usage[of] - before[i]![of]) / seconds / perProcess);
  const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;
  const [cpu, main, helpers] = [mean(rates("cpuSeconds")), mean(rates("mainSeconds")), mean(rates("helperSeconds"))];
  const framesPerSecond = (of: keyof Frames): number =>
    (1000 * (frames[of] - framesBefore[of])) / (frames.atMs - framesBefore.atMs);
  const memory = measured.map(({ pid }) => memoryOf(pid));
  return [
    `${percent(cpu)} of a core (main thread ${percent(main)}, V8's helpers ${percent(helpers)}), in the first process ${percent(rates("cpuSeconds")[0]!)}`,
    `${mean(rates("wakeUps")).toFixed(0)} wake-ups/s, ${(mean(rates("sentBytes")) / 1000).toFixed(1)} kB/s sent by the host`,
    `one agent sent ${framesPerSecond("count").toFixed(1)} frames/s with ${(framesPerSecond("bytes") / 1000).toFixed(1)} kB/s`,
    `${mean(memory.map(({ residentMB }) => residentMB / perProcess)).toFixed(0)} MB resident, ${mean(memory.map(({ ownMB }) => ownMB / perProcess)).toFixed(0)} MB of them not shared`,
  ].join("\n");
}

interface Frames {
  readonly atMs: number;
  readonly count: number;
  readonly bytes: number;
}

/** Returns the frames that an agent has sent so far. The counts are NaN if it does not respond in time. */
async function framesOf(agent: AgentProcess): Promise<Frames> {
  const text = await agent.text("GET", "/metrics").catch(() => "");
  const sent = (name: string): number =>
    Number(new RegExp(`^loadswarm_${name}_total\\{(?=.*"frames")(?=.*"out").*\\} (\\S+)`, "m").exec(text)?.[1]);
  return { atMs: performance.now(), count: sent("gossip_messages"), bytes: sent("gossip_bytes") };
}
