// `loadswarm demo` runs three agents, kills one and adds a fourth, while the target counts the requests it receives.

import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_OPTIONS } from "../../../examples/target/options.ts";
import { type RunningTarget, startTarget } from "../../../examples/target/target.ts";
import { call, fetchSummary } from "../../client/client.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import { hasEnded, isFailing } from "../../summary/state.ts";
import type { Invocation } from "../invocation.ts";
import { chartLine, evaluateSpans } from "../local/demo-chart.ts";
import * as demo from "../local/demo-plan.ts";
import { type AgentProcess, AgentProcesses, untilMembers, withoutSettings } from "../local/spawn-agents.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkOutputs, type OutputOptions, writeOutputs } from "../output/outputs.ts";

const POLL_MS = 200;
/** The three agents have this long to find each other. */
const JOIN_TIMEOUT_MS = 20_000;
/** The surviving agents must report a final result this soon after the load ends. It covers the graceful stop. */
const SETTLE_MS = 15_000;

interface TargetStats {
  readonly total_hits: number;
  readonly duplicates: number;
  readonly perSecond: readonly (readonly [number, number])[];
}

export async function command({ values, io }: Invocation<"demo">): Promise<number> {
  const text = checkOutputs(values, inputFiles(values), io);
  const print = (line: string): void => void text.write(`${line}\n`);
  const interrupted = Promise.withResolvers<null>();
  const undo = io.onInterrupt(() => interrupted.resolve(null));
  const agents = new AgentProcesses();
  const target = await startTarget({ ...DEFAULT_OPTIONS, port: 0 });
  try {
    const running = runDemo(target, agents, io, values, print);
    // If the user interrupts the demo, its later errors are irrelevant.
    running.catch(() => undefined);
    return (await Promise.race([running, interrupted.promise])) ?? EXIT.interrupted;
  } finally {
    undo();
    await agents.end();
    await target.close();
  }
}

async function runDemo(
  target: RunningTarget,
  agents: AgentProcesses,
  io: Io,
  outputs: OutputOptions,
  print: (line: string) => void,
): Promise<number> {
  const env = withoutSettings(io.env);
  const start = (number: number, join: readonly string[]): Promise<AgentProcess> =>
    agents.start({ env, name: `agent-${number}`, join, flags: ["--workers", "1", "--log-level", "warn"] });
  print(`target   ${target.url}, counts the requests it receives`);
  const first = await start(1, []);
  const others = await Promise.all(Array.from({ length: demo.AGENTS - 1 }, (_, i) => start(i + 2, [first.listen])));
  const survivor = others[0]!;
  for (const agent of [first, ...others]) print(`${agent.name}  ${agent.apiUrl}`);
  // Show the second agent's console, because the first agent gets killed.
  print(`console  ${survivor.apiUrl}/`);
  await Promise.all([first, ...others].map((agent) => untilMembers(agent.apiUrl, demo.AGENTS, JOIN_TIMEOUT_MS)));
  const { run, startsAt } = await call(first.apiUrl, {
    method: "POST",
    path: "/api/v1/runs",
    headers: { "content-type": "application/json" },
    body: demo.demoPlan(target.url),
    isGathered: true,
  });
  if (typeof run !== "string" || typeof startsAt !== "string") {
    throw new LoadswarmError("INTERNAL", "the agent accepted the plan but returned no start time", "");
  }
  print(`run ${run}: ${demo.RATE_PER_SECOND}/s for ${demo.DURATION_S} s, published to ${first.name}\n`);
  print(demo.ANNOUNCEMENT);
  const hits = await watchTarget(target.url, Date.parse(startsAt), print, [
    { atS: demo.KILL_AT_S, note: `${first.name}, which accepted the plan, killed`, trigger: () => first.kill() },
    { atS: demo.JOIN_AT_S, note: "agent-4 started", trigger: () => start(4, [survivor.listen]) },
  ]);
  const summary = await settled(survivor, run);
  print(`\nsummary from ${survivor.name}:`);
  const written = writeOutputs(summary, outputs, io);
  // Print the demo's checks even if an output file could not be written. That error is thrown afterwards.
  await written.catch(() => undefined);
  const code = evaluate(summary, await statsOf(target.url), hits, print);
  await written;
  return code;
}

interface DemoEvent {
  readonly atS: number;
  readonly note: string;
  trigger(): unknown;
}

/** Prints a chart line for each whole second of the run and triggers the events. Resolves to the hits per second. */
async function watchTarget(
  url: string,
  startMs: number,
  print: (line: string) => void,
  events: readonly DemoEvent[],
): Promise<number[]> {
  const first = Math.ceil(startMs / 1000);
  const count = Math.floor(startMs / 1000 + demo.DURATION_S) - first;
  const hits: number[] = [];
  const pending = [...events];
  // Starting an agent takes a moment. The promises are awaited at the end, so that no startup error is lost.
  const triggered: Promise<unknown>[] = [];
  while (hits.length < count) {
    const next = pending[0];
    if (next !== undefined && Date.now() >= (first + next.atS) * 1000) {
      pending.shift();
      const outcome = Promise.resolve(next.trigger());
      outcome.catch(() => undefined);
      triggered.push(outcome);
    }
    const seconds = new Map((await statsOf(url)).perSecond);
    const now = Math.max(...seconds.keys());
    for (let i = hits.length; i < count && first + i < now; i++) {
      hits.push(seconds.get(first + i) ?? 0);
      const note = events.find((event) => event.atS === i)?.note ?? "";
      print(chartLine(i, hits[i]!, demo.RATE_PER_SECOND, note));
    }
    await sleep(POLL_MS);
  }
  await Promise.all(triggered);
  return hits;
}

/** Polls a surviving agent until the run has ended and returns the final summary. */
async function settled(agent: AgentProcess, run: string): Promise<Summary> {
  const sinceMs = performance.now();
  for (;;) {
    const summary = await fetchSummary({ call: (request) => call(agent.apiUrl, request) }, run);
    if (hasEnded(summary)) return summary;
    if (performance.now() - sinceMs > SETTLE_MS) {
      throw new LoadswarmError("INTERNAL", `run ${run} is still ${summary.state} long after its end`, "");
    }
    await sleep(POLL_MS);
  }
}

/** Prints the result of each of the demo's checks and returns the exit code. */
function evaluate(
  summary: Summary,
  stats: TargetStats,
  hits: readonly number[],
  print: (line: string) => void,
): number {
  const problems: string[] = [];
  const busy = { late: summary.iterations.dropped.late ?? 0, maxLate: demo.MAX_LATE };
  const spans = evaluateSpans(hits, demo.RATE_PER_SECOND, demo.demoSpans(hits.length), demo.TOLERANCE, busy);
  for (const { name, rate, held, droppedLate } of spans) {
    const remark =
      droppedLate === 0 ? "" : `; ${droppedLate} iterations were dropped as late because this machine was too busy`;
    print(`  ${held ? "✓" : "✗"} ${name}: ${rate.toFixed(1)}/s of ${demo.RATE_PER_SECOND}/s${remark}`);
    if (!held) problems.push(`the rate did not hold (${name})`);
  }
  const { started } = summary.iterations;
  // The killed agent's last report is up to 1 s old. Requests that it sent after that are counted only by the target.
  const unreported = stats.total_hits - started;
  const bound = Math.ceil((1.1 * demo.RATE_PER_SECOND) / demo.AGENTS);
  const exact = Math.abs(unreported) <= bound;
  print(
    `  ${exact ? "✓" : "✗"} target counted ${stats.total_hits}, summary says ${started}; a crash may hide up to ${bound}`,
  );
  if (!exact) problems.push("the summary does not agree with the target");
  print(`  ${stats.duplicates === 0 ? "✓" : "✗"} ${stats.duplicates} of ${stats.total_hits} iterations arrived twice`);
  if (stats.duplicates > 0) problems.push("some iterations ran twice");
  if (summary.state !== "finished") problems.push(`the run was ${summary.state}`);
  if (problems.length > 0) {
    print(`\ndemo failed: ${problems.join("; ")}`);
    return spans.every((span) => span.held) ? EXIT.internal : EXIT.rateNotMet;
  }
  if (summary.thresholds.some(isFailing)) {
    print("\ndemo failed: a threshold failed");
    return EXIT.thresholdsFailed;
  }
  const { lost, scheduled } = summary.iterations;
  const except = spans.some((span) => span.droppedLate > 0) ? ",\nexcept where this machine was too busy" : "";
  print(`\nThe kill cost ${lost} of ${scheduled} iterations, and the run's verdict is ${verdictOf(summary).word}.`);
  print(`demo passed: the rate held before the kill and after the takeover${except}`);
  return EXIT.pass;
}

async function statsOf(url: string): Promise<TargetStats> {
  return (await call(url, { method: "GET", path: "/stats" })) as unknown as TargetStats;
}
