// Describes the load of a scenario in words, for `validate` and the summary, and by an id, for baselines.

import { hash } from "node:crypto";
import { isForever } from "../syntax/forever.ts";
import { formatDuration } from "../syntax/units.ts";
import type { Executor, Scenario } from "../types.ts";
import { curveOf } from "./curve.ts";
import { executorDurationMs } from "./duration.ts";
import { hasFixedIterations, iterationsDue } from "./iteration-shares.ts";

export function iterationsOf(executor: Executor): number | null {
  if ("curve" in executor) return isForever(executorDurationMs(executor)) ? null : curveOf(executor).total;
  return hasFixedIterations(executor) ? iterationsDue(executor) : null;
}

export function loadText({ executor, startTimeMs, after }: Scenario): string {
  if (after === undefined)
    return loadOf(executor) + (startTimeMs === 0 ? "" : `, starting at ${formatDuration(startTimeMs)}`);
  const delay = after.delayMs === 0 ? "" : `${formatDuration(after.delayMs)} `;
  return `${loadOf(executor)}, starting ${delay}after ${after.names.join(" and ")}`;
}

/** Stored summaries are compared by this id, so the same load must keep it in every release. */
export function loadIdOf({ executor, startTimeMs, after }: Scenario): string {
  const start = after === undefined ? [startTimeMs] : [...after.names, after.delayMs];
  return hash("sha256", [executor.kind, ...start, ...numbersOf(executor)].join()).slice(0, 16);
}

function numbersOf(executor: Executor): number[] {
  if ("curve" in executor) {
    const { startPerSecond, stages } = executor.curve;
    return [startPerSecond, ...stages.flatMap(({ durationMs, targetPerSecond }) => [durationMs, targetPerSecond])];
  }
  if ("stages" in executor)
    return [executor.startVUs, ...executor.stages.flatMap((one) => [one.durationMs, one.target])];
  return [executor.vus, "iterations" in executor ? executor.iterations : executor.durationMs];
}

export const iterationsText = (count: number): string => (count === 1 ? "1 iteration" : `${count} iterations`);
const usersText = (count: number): string => (count === 1 ? "1 virtual user" : `${count} virtual users`);

function loadOf(executor: Executor): string {
  const lasts = formatDuration(executorDurationMs(executor));
  const time = isForever(executorDurationMs(executor)) ? "until stopped" : `for ${lasts}`;
  const limit = isForever(executorDurationMs(executor)) ? "" : `, at most ${lasts}`;
  switch (executor.kind) {
    case "constant-arrival-rate":
    case "ramping-arrival-rate": {
      const { startPerSecond, stages } = executor.curve;
      const all = [startPerSecond, ...stages.map((stage) => stage.targetPerSecond)];
      const rates = all
        .filter((rate, i) => rate !== all[i - 1])
        .map((rate) => (rate < 0.1 ? Number(rate.toPrecision(2)) : Math.round(rate * 100) / 100))
        .join(" -> ");
      const iterations = iterationsOf(executor);
      return `${rates}/s ${time}${iterations === null ? "" : `, ${iterationsText(iterations)}`}`;
    }
    case "constant-vus":
      return `${usersText(executor.vus)} ${time}`;
    case "ramping-vus": {
      // Show only the peak for Locust's stepped ramps, because a load shape may have thousands of stages.
      const ramps = executor.stages.filter(({ steps }) => steps !== undefined).map(({ target }) => target);
      if (ramps.length > 0) return `${ramps.length > 1 ? "up to " : ""}${usersText(Math.max(...ramps))} ${time}`;
      if (executor.startVUs === 0 && executor.stages.length === 1 && executor.stages[0]!.target === 0)
        return `no planned virtual users ${time}`;
      const users = [executor.startVUs, ...executor.stages.map((stage) => stage.target)].join(" -> ");
      return `${users} virtual users ${time}`;
    }
    case "shared-iterations":
      return `${iterationsText(executor.iterations)} shared by ${usersText(executor.vus)}${limit}`;
    case "per-vu-iterations":
      return `${iterationsText(executor.iterations)} by ${executor.vus === 1 ? "" : "each of "}${usersText(executor.vus)}${limit}`;
  }
}
