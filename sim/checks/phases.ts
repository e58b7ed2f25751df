// Checks setup, teardown and readiness by what the agents' shells did and what the target received.

import { MAX_REFUSALS } from "../../node/metrics/results.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import type { Target } from "../agent/target.ts";
import { dataOf, PHASE_COUNTER, type PhaseShell } from "../scenarios/phase-shell.ts";
import type { Guarantee } from "../scenarios/scenario.ts";
import type { World } from "../world/world.ts";
import type { Meter } from "./rate-meter.ts";
import type { SummaryReply } from "./summary-queries.ts";

type Expected = Extract<Guarantee, { name: "phases" }>;

interface Seen {
  readonly world: World;
  readonly meter: Meter;
  readonly target: Target | null;
  readonly replies: readonly SummaryReply[];
  readonly runs: readonly string[];
}

/** A statement that should be true, and what to report if it is not. */
type Claim = readonly [holds: boolean, otherwise: string];

/** Returns a description of everything that went wrong. */
export function phaseViolations(expected: Expected, shell: PhaseShell, seen: Seen): string[] {
  const claims = [...ofOrder(expected, shell, seen), ...ofResults(expected, shell, seen)];
  return [...new Set(claims.filter(([holds]) => !holds).map(([, otherwise]) => otherwise))];
}

function ofOrder(expected: Expected, shell: PhaseShell, { meter, target }: Seen): Claim[] {
  const { setup = [], teardown = [] } = Object.groupBy(shell.attempts, ({ phase }) => phase);
  const passed = shell.phases.setupFails ? [] : setup.filter(({ endedMs }) => endedMs !== null);
  const used = passed.find((attempt) => shell.assignedData.has(dataOf(attempt)));
  const assigned = [...shell.assigned.values()];
  const lastHitMs = (target?.timesMs ?? []).reduce((last, atMs) => Math.max(last, atMs - EPOCH_MS), 0);
  const lastLoadMs = Math.max(lastHitMs, ...meter.lastOfferedMs().map(([, atMs]) => atMs));
  return [
    [setup.length === expected.setups, `setup began ${setup.length} times`],
    [teardown.length === expected.teardowns, `teardown began ${teardown.length} times`],
    [shell.attempts.every(({ agent }) => shell.ready.has(agent)), "an agent that was not ready ran a phase"],
    [assigned.every(({ wasReady }) => wasReady), "an agent got load before it was ready"],
    [assigned.every(({ atMs }) => atMs >= (used?.endedMs ?? Infinity)), "an agent got load before a setup had passed"],
    [shell.assignedData.size === Math.min(1, passed.length), `the load had ${shell.assignedData.size} setup results`],
    [teardown.every(({ beganMs }) => beganMs >= lastLoadMs), "load was sent after the teardown had begun"],
    [teardown.every(({ setupData }) => shell.assignedData.has(setupData!)), "the teardown had another setup result"],
  ];
}

function ofResults(expected: Expected, shell: PhaseShell, { world, replies, runs }: Seen): Claim[] {
  const ended = shell.attempts.filter(({ endedMs }) => endedMs !== null);
  const refusing = [...shell.refusing].filter(({ isRunning }) => isRunning).map(({ id }) => id);
  const teardown = ended.find(({ phase }) => phase === "teardown");
  const summaries = replies.flatMap(({ summary }): Claim[] => {
    const counter = summary?.metrics[PHASE_COUNTER];
    const count = counter?.type === "counter" ? counter.count : 0;
    const named = (summary?.unready ?? []).map(({ agent }) => agent);
    return [
      [summary?.state === expected.ends, `a summary has the state ${summary?.state}`],
      [count === ended.length, `a summary counts ${count} of ${ended.length} phases`],
      [summary?.teardown?.outcome === (teardown && "passed"), `the teardown is shown as ${summary?.teardown?.outcome}`],
      [named.length === MAX_REFUSALS || refusing.every((id) => named.includes(id)), "an agent's refusal is not shown"],
    ];
  });
  const hasLine = (id: string): boolean =>
    world
      .agent(id)
      .logs(runs[0] ?? "")
      .filter(({ text }) => text === "teardown").length === 1;
  return [
    ...summaries,
    [teardown === undefined || world.living().every(hasLine), "an agent lacks the teardown's line"],
  ];
}
