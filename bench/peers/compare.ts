// Runs every load generator once per round, in a different order each round, and records what each one cost.

import { cpus, loadavg, release } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { hasFinished, measure } from "./measure.ts";
import { pacingOf } from "./pacing.ts";
import { cores, pinSelfToTargetCore, type Pin, pinned } from "./pin.ts";
import { type Comparison, perCpuSecond, type Sample } from "./results.ts";
import { Target } from "./target.ts";
import { commandOf, CONNECTIONS, findTool, type Tool, TOOLS, versionOf } from "./tools.ts";
import { DESCRIPTIONS, type Workload, WORKLOADS, type Task } from "./workloads.ts";

export interface Choice {
  readonly workloads: readonly Workload[];
  /** These are the names of the tools to run. */
  readonly tools: readonly string[];
  readonly givenScript: string | undefined;
  readonly rounds: number;
  readonly seconds: number;
}

/** A tool may take this much longer than the requested duration, to start and to exit. */
const GRACE_MS = 30_000;
/** Starting and exiting take about this long per run, which goes into the estimate of the total time. */
const AROUND_SECONDS = 1.7;

/** Every tool has started and compiled its code this long after its command. */
const START_UP_SECONDS = 4;

interface Candidate {
  readonly tool: Tool;
  readonly path: string;
}

export async function compare(choice: Choice, note: (line: string) => void): Promise<Comparison> {
  const wanted = TOOLS.filter(({ name }) => choice.tools.includes(name));
  const candidates = wanted.flatMap((tool) => {
    const path = findTool(tool);
    return path === null ? [] : [{ tool, path }];
  });
  const missing = wanted.filter((tool) => findTool(tool) === null).map(({ name }) => name);
  if (missing.length > 0)
    note(`These tools are not installed and are skipped: ${missing.join(", ")}. bench/peers/install.sh installs them.`);
  const pins = cores();
  pinSelfToTargetCore(pins);
  if (pins.generator === null) note("The target and the generators share their cores, so the figures are unreliable.");
  const target = await Target.start(pins.target);
  const startedAt = new Date().toISOString();
  const loadBefore = loadavg()[0]!;
  const samples: Sample[] = [];
  try {
    const jobs = planned(choice, candidates);
    await warmUp(candidates, choice, target);
    note(
      `${jobs.length} runs of ${choice.seconds} s, about ${Math.ceil((jobs.length * (choice.seconds + AROUND_SECONDS)) / 60)} minutes`,
    );
    for (const [done, { round, workload, candidate }] of jobs.entries()) {
      const seconds = choice.seconds * (candidate.tool.needsNoWarmUp ? 1 : (DESCRIPTIONS[workload].timeFactor ?? 1));
      const sample = await once(
        candidate,
        { round, workload, seconds, givenScript: choice.givenScript },
        target,
        pins.generator,
        note,
      );
      if (sample === null) continue;
      samples.push(sample);
      note(`${done + 1}/${jobs.length} round ${round} ${shown(sample)}`);
    }
  } finally {
    await target.stop();
  }
  return {
    schema: "loadswarm.bench/2",
    startedAt,
    machine: {
      cpu: cpus()[0]!.model.trim(),
      cores: cpus().length,
      kernel: release(),
      node: process.version,
      nginx: Target.version(),
      pinned: pins.generator !== null,
      loadBefore,
    },
    settings: { rounds: choice.rounds, seconds: choice.seconds, connections: CONNECTIONS },
    tools: candidates.map(({ tool, path }) => ({
      name: tool.name,
      version: versionOf(tool, path),
      rate: tool.rate ?? null,
      without: tool.without ?? {},
    })),
    missing,
    samples,
  };
}

/** Runs loadswarm without measuring it, because the first use of a module fills the compile cache. */
async function warmUp(
  candidates: readonly Candidate[],
  { workloads, givenScript }: Choice,
  target: Target,
): Promise<void> {
  const ours = candidates.find(({ tool }) => tool.binary === null);
  if (ours === undefined) return;
  for (const workload of workloads) {
    const task: Task = {
      workload,
      url: target.urls[DESCRIPTIONS[workload].port],
      seconds: 1,
      rate: 100,
      target,
      givenScript,
    };
    await measure(commandOf(ours.tool, ours.path, task), GRACE_MS);
  }
}

/** Rotates the order of the tools in each round, so that no tool always runs first. */
function planned({ workloads, rounds }: Choice, candidates: readonly Candidate[]) {
  return Array.from({ length: rounds }, (_, i) => i + 1).flatMap((round) =>
    WORKLOADS.filter((workload) => workloads.includes(workload)).flatMap((workload) => {
      const all = candidates.filter(({ tool }) => tool.workloads.includes(workload));
      return all.map((_, i) => ({ round, workload, candidate: all[(i + round - 1) % all.length]! }));
    }),
  );
}

async function once(
  { tool, path }: Candidate,
  {
    round,
    workload,
    seconds,
    givenScript,
  }: Pick<Task, "workload" | "seconds" | "givenScript"> & { readonly round: number },
  target: Target,
  pin: Pin,
  note: (line: string) => void,
): Promise<Sample | null> {
  const url = target.urls[DESCRIPTIONS[workload].port];
  const task: Task = { workload, url, seconds, rate: tool.rate ?? 0, target, givenScript };
  const command = commandOf(tool, path, task);
  target.takeLog();
  const before = await target.counted();
  const from = performance.now();
  let steady = Promise.resolve<number | null>(null);
  const onStart = (cpuSeconds: () => number): void => void (steady = afterStartUp(cpuSeconds, target, seconds));
  const cost = await measure({ ...command, argv: pinned(pin, command.argv) }, seconds * 1000 + GRACE_MS, { onStart });
  const wallSeconds = (performance.now() - from) / 1000;
  const steadyPerCpuSecond = await steady;
  const requests = (await target.counted()) - before - 1;
  const times = target.takeLog();
  if (!hasFinished(cost) || requests < seconds || Number.isNaN(cost.userSeconds)) {
    note(
      `${tool.name}, ${workload}: discarded (exit code ${cost.exitCode}, ${requests} requests): ${lastOf(cost.output, 3)}`,
    );
    return null;
  }
  const { userSeconds, systemSeconds, peakMB, exitCode } = cost;
  const pacing = workload === "open" && task.rate > 0 ? pacingOf(times, task.rate) : null;
  return {
    round,
    workload,
    tool: tool.name,
    requests,
    seconds,
    wallSeconds,
    userSeconds,
    systemSeconds,
    peakMB,
    exitCode,
    steadyPerCpuSecond,
    pacing,
  };
}

/** Returns the requests per CPU-second from the end of start-up until just before the fastest tool ends. */
async function afterStartUp(cpuSeconds: () => number, target: Target, seconds: number): Promise<number | null> {
  if (seconds < START_UP_SECONDS + 2) return null;
  const readAfter = async (waitSeconds: number) => {
    await sleep(waitSeconds * 1000);
    return { requests: await target.counted(), cpuSeconds: cpuSeconds() };
  };
  const first = await readAfter(START_UP_SECONDS);
  const last = await readAfter(seconds - START_UP_SECONDS - 0.25);
  return (last.requests - first.requests) / (last.cpuSeconds - first.cpuSeconds);
}

function lastOf(output: string, lines: number): string {
  return output.trim().split("\n").slice(-lines).join(" | ");
}

function shown(sample: Sample): string {
  const { workload, tool, requests, userSeconds, systemSeconds, wallSeconds, peakMB } = sample;
  const cost = `${Math.round(perCpuSecond(sample)).toLocaleString("en-US").padStart(8)} requests/CPU-s`;
  const cpu = `${(userSeconds + systemSeconds).toFixed(2)} CPU-s of ${wallSeconds.toFixed(1)} s`;
  return `${workload.padEnd(11)} ${tool.padEnd(10)} ${cost}  ${requests} in ${cpu}, ${peakMB.toFixed(0)} MB`;
}
