// Computes what `k6 inspect --execution-requirements` adds: how long a test can take, and the most VUs that it needs.

import { readDuration } from "../../../../plan/syntax/units.ts";
import { goDuration } from "../../plan/options.ts";
import type { Entries } from "./values.ts";

/** These are k6's defaults. */
const GRACE = "30s";
const MAX_DURATION = "10m";

/** A number of VUs that a scenario needs between two points in time. */
interface Reservation {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly vus: number;
}

/** `options.scenarios` must be set. If the script has only `vus` or `duration`, call `derivedOptions` first. */
export function requirementsOf(options: Readonly<Entries>): { totalDuration: string; maxVUs: number } {
  const scenarios = Object.values(options.scenarios as Record<string, Entries>).map((scenario) => {
    const startMs = msOf(scenario.startTime);
    const { endMs, reserved } = reservationsOf(scenario);
    const changes = reserved.flatMap(({ fromMs, untilMs, vus }) => [
      { atMs: startMs + fromMs, vus },
      { atMs: startMs + untilMs, vus: -vus },
    ]);
    return { endMs: startMs + endMs, changes };
  });
  let [vus, maxVUs] = [0, 0];
  for (const change of scenarios.flatMap(({ changes }) => changes).sort((a, b) => a.atMs - b.atMs || a.vus - b.vus))
    maxVUs = Math.max(maxVUs, (vus += change.vus));
  return { totalDuration: goDuration(Math.max(0, ...scenarios.map(({ endMs }) => endMs))), maxVUs };
}

function reservationsOf(scenario: Entries): { endMs: number; reserved: Reservation[] } {
  const { executor, duration, maxDuration = MAX_DURATION, gracefulStop = GRACE } = scenario;
  const stages = ((scenario.stages ?? []) as Entries[]).map(
    (stage) => [msOf(stage.duration), Number(stage.target)] as const,
  );
  const lengthMs = String(executor).endsWith("-iterations")
    ? msOf(maxDuration)
    : stages.reduce((sum, [ms]) => sum + ms, msOf(duration));
  const endMs = lengthMs + (executor === "externally-controlled" ? 0 : msOf(gracefulStop));
  if (executor === "ramping-vus") {
    const rampDownMs = msOf(scenario.gracefulRampDown ?? GRACE);
    const reserved = rampOf(Number(scenario.startVUs ?? 1), stages, rampDownMs, endMs);
    return { endMs: reserved.reduce((latest, { untilMs }) => Math.max(latest, untilMs), 0), reserved };
  }
  const vus = Number(scenario.maxVUs ?? scenario.preAllocatedVUs ?? scenario.vus ?? 1);
  return { endMs, reserved: [{ fromMs: 0, untilMs: endMs, vus }] };
}

/** Returns when `ramping-vus` needs each VU. A stopped VU stays reserved for `rampDownMs`, and may be reused then. */
function rampOf(
  startVus: number,
  stages: readonly (readonly [ms: number, target: number])[],
  rampDownMs: number,
  endMs: number,
): Reservation[] {
  const all: { fromMs: number; untilMs: number; vus: number }[] = [];
  const latest: typeof all = [];
  let [atMs, vus] = [0, 0];
  for (const [ms, target] of [[0, startVus] as const, ...stages]) {
    const steps = Math.abs(target - vus);
    for (let step = 1; step <= steps; step++) {
      const nowMs = atMs + (ms * step) / steps;
      if (target < vus) latest[vus - step]!.untilMs = Math.min(endMs, nowMs + rampDownMs);
      else if ((latest[vus + step - 1]?.untilMs ?? -1) >= nowMs) latest[vus + step - 1]!.untilMs = endMs;
      else all.push((latest[vus + step - 1] = { fromMs: nowMs, untilMs: endMs, vus: 1 }));
    }
    atMs += ms;
    vus = target;
  }
  return all;
}

function msOf(written: unknown): number {
  const read = readDuration(written);
  return read.ok ? read.value : 0;
}
