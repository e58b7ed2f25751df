// Runs a trial on a simulated swarm, and compares what the target received with the model of one k6.
//
// A swarm may send 1 % more than that k6, plus one iteration for each VU and one for each that is interrupted. Unless
// an agent crashes, it must send 95 % of k6's load, rounded down, less what was due during pauses. With VUs to spare
// and one pause of up to 0.7 s, it must send all of it.

import { MAX_MOVE_MS } from "../../node/budget/limits.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import type { Executor, Plan } from "../../node/plan/types.ts";
import { Random } from "../base/random.ts";
import { vuFindings } from "../checks/vus.ts";
import { constantRate } from "../world/plan.ts";
import { EPOCH_MS, World } from "../world/world.ts";
import { type DurationOf, type RateStep, scheduleOf, startedInLoops, startsOfSchedule } from "./k6.ts";
import { dueIn, lateFaults } from "./lateness.ts";
import type { Event, Trial } from "./trial.ts";

const MAX_FRACTION = 1.01;
const MIN_FRACTION = 0.95;
const GRACEFUL_STOP_MS = 30_000;
const SETTLE_MS = 4000;

/**
 * The model's timers are exact, and real ones are not. If an iteration ends within this time of an arrival, that arrival
 * may or may not get its VU, in k6 too. So the bounds come from the model with iterations that much shorter and longer.
 */
const TIMER_MS = 3;

export interface Comparison {
  readonly sent: number;
  readonly model: number;
  /** How long after the planned end the last iteration started. */
  readonly overrunMs: number;
  /** The most iterations that started within any one second. */
  readonly worstSecond: number;
  readonly summary: Summary;
  readonly faults: readonly string[];
}

export function compare(trial: Trial): Comparison {
  const { kind, vus, events } = trial;
  const durationMs = 1000 * trial.seconds;
  const { world, startMs, steps, summary } = run(trial);
  const { timesMs, duplicates } = world.target;
  const sent = timesMs.length;
  const schedule = scheduleOf(steps, durationMs);
  const [most, model, fewest] = [-TIMER_MS, 0, TIMER_MS].map((errorMs) => modelOf(trial, schedule, errorMs)) as [
    number,
    number,
    number,
  ];
  const overrunMs = Math.round(Math.max(...timesMs) - startMs - durationMs);
  const pauses = events.filter((event) => event.kind === "pause");
  // One k6 is never paused, so the load of a pause may be missing. VUs without a schedule lose it in any case.
  const missed = kind === "constant-vus" && pauses.length > 0 ? Infinity : dueIn(schedule, pauses);
  const hasCrash = events.some((event) => event.kind === "crash");
  const { scheduled, started, completed, dropped, lost } = summary.iterations;
  const accounted = Object.values(dropped).reduce((a, b) => a + b, started + lost);
  const checks: [isRight: boolean, fault: string][] = [
    // An iteration that is interrupted frees its VU earlier than in the model.
    [
      sent <= MAX_FRACTION * most + vus + started - completed + waitingAtRecovery(trial, schedule),
      `too many: ${sent} were sent, and the model sends ${model}`,
    ],
    [
      hasCrash || sent >= Math.floor(MIN_FRACTION * fewest) - missed - lost,
      `too few: ${sent} were sent, and the model sends ${model}`,
    ],
    [duplicates + vuFindings(world.target, vus, 0, 0).twice === 0, "twice: an iteration or a VU ran twice"],
    [hasCrash ? started <= sent : started === sent, `ledger: ${started} started, but ${sent} were sent`],
    [
      kind === "constant-vus" || (scheduled === schedule.length && accounted === scheduled),
      `ledger: ${accounted} of ${schedule.length} are accounted for`,
    ],
  ];
  const hits = timesMs.map((atMs, i) => ({ k: world.target.numbers[i]!, atMs: atMs - startMs }));
  const faults = [
    ...checks.filter(([isRight]) => !isRight).map(([, fault]) => fault),
    ...lateFaults(trial, { schedule, hits, summary }),
  ];
  return { sent, model, overrunMs, worstSecond: world.target.worstSecond(), summary, faults };
}

/**
 * Returns how many arrivals may still wait when a target comes back, which one k6 would have dropped. They wait if VUs have
 * just moved to another agent, or if a pause has kept the generator from seeing that the target hung.
 */
function waitingAtRecovery({ events }: Trial, schedule: readonly number[]): number {
  const hang = events.find((event) => event.kind === "hang");
  if (hang === undefined) return 0;
  const backMs = hang.atMs + hang.forMs;
  const isCause = (event: Event): boolean => {
    const forMs = event.kind === "pause" ? event.forMs + MAX_MOVE_MS : SETTLE_MS;
    return ["pause", "join", "leave"].includes(event.kind) && event.atMs < backMs && backMs < event.atMs + forMs;
  };
  return events.some(isCause) ? dueIn(schedule, [{ ...hang, atMs: backMs - MAX_MOVE_MS, forMs: MAX_MOVE_MS }]) : 0;
}

function modelOf(trial: Trial, schedule: readonly number[], errorMs: number): number {
  const { kind, seconds, vus } = trial;
  const durationOf = durationsOf(trial);
  if (kind === "constant-vus") return startedInLoops(1000 * seconds, vus, durationOf);
  const starts = startsOfSchedule(schedule, vus, (k, atMs) => durationOf(k, atMs) + errorMs, kind === "connections");
  return starts.filter(Boolean).length;
}

function durationsOf({ seed, iterationMs, jitter, events }: Trial): DurationOf {
  const slow = events.find((event) => event.kind === "slow");
  const hang = events.find((event) => event.kind === "hang");
  return (k, atMs) => {
    const hungMs = hang !== undefined && atMs >= hang.atMs ? Math.max(0, hang.atMs + hang.forMs - atMs) : 0;
    const factor = slow !== undefined && atMs >= slow.atMs ? slow.factor : 1;
    return (
      hungMs + factor * iterationMs * new Random(Math.imul(k + 1, 0x9e3779b1) ^ seed).between(1 - jitter, 1 + jitter)
    );
  };
}

function planOf({ kind, rate, seconds, vus, preAllocatedVUs, lateLimitMs }: Trial): Plan {
  const plan = constantRate("trial", rate, seconds, GRACEFUL_STOP_MS);
  const scenario = plan.scenarios[0]!;
  const limits = {
    maxVUs: vus,
    ...(lateLimitMs !== undefined && { lateLimitMs }),
    ...(kind === "script" && { preAllocatedVUs }),
    ...(kind === "connections" && { connections: vus }),
  };
  const executor: Executor =
    kind === "constant-vus" ? { kind, vus, durationMs: 1000 * seconds } : { ...scenario.executor, ...limits };
  return { ...plan, scenarios: [{ ...scenario, executor }] };
}

function run(trial: Trial): { world: World; startMs: number; steps: RateStep[]; summary: Summary } {
  const { seed, threads, rate, events } = trial;
  const durationOf = durationsOf(trial);
  let [id, startMs, started] = ["", Number.NaN, 0];
  const world = new World(seed, {
    threading: { threads, iterationMs: (atMs) => durationOf(started++, atMs - startMs) },
    phaseEffect: (_, effect) => {
      if (effect.kind === "assign") ({ run: id, startAtMs: startMs } = effect.assignment);
    },
  });
  // The agents are in one data centre.
  world.network.change({ baseMs: 0.25, tailMs: 0.25 });
  for (let i = 0; i < trial.agents; i++) world.join();
  world.runFor(SETTLE_MS);
  world.publish(world.living()[0]!, planOf(trial));
  // The run is assigned by then, and has not started.
  world.runFor(1000);
  const random = new Random(seed);
  for (const event of events) world.at(startMs - EPOCH_MS + event.atMs, () => apply(event, world, id, threads, random));
  const lastMs = Math.max(1000 * trial.seconds, ...events.map((one) => one.atMs + ("forMs" in one ? one.forMs : 0)));
  world.runFor(startMs + lastMs + SETTLE_MS - world.nowMs);
  for (let s = 0; s < GRACEFUL_STOP_MS / 1000 && world.running().some(({ engine }) => engine.hasRuns); s++)
    world.runFor(1000);
  const asked = world.living()[0]!;
  const reply = world.summary(asked, id);
  if (reply.kind !== "summary") throw new Error(`the reply was "${reply.kind}" instead of a summary`);
  const factors = [{ fromMs: 0, factor: 1 }, ...(world.agent(asked).runs.get(id)!.control.scaling?.factors ?? [])];
  const steps = factors.map(({ fromMs, factor }) => ({ atMs: fromMs, perSecond: factor * rate }));
  return { world, startMs, steps, summary: reply.summary };
}

function apply(event: Event, world: World, runId: string, threads: number, random: Random): void {
  const agent = random.pick(world.living());
  if (event.kind === "join") world.join();
  else if (event.kind === "leave" || event.kind === "crash") world[event.kind](agent);
  else if (event.kind === "scale") world.scale(agent, runId, event.factor, () => {});
  else if (event.kind !== "pause") return;
  else if (event.of === "thread") world.pauseThread(agent, Math.floor(random.between(0, threads)), event.forMs);
  else for (const each of event.of === "agent" ? [agent] : world.living()) world.pause(each, event.forMs);
}
