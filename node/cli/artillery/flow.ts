// An Artillery flow as that of a plan, which has no loops.

import { LIMITS } from "../../plan/defaults.ts";
import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { requestOf, type UserDefaults } from "./request.ts";
import { inRound } from "./templates.ts";
import { durationOf, numberOf, type Values } from "./values.ts";

export interface ConvertedFlow {
  readonly steps: readonly Values[];
  /** How often a user goes through all of it. */
  readonly times: number;
}

interface Round {
  readonly count: number;
  readonly element: unknown;
}

export function flowOf(flow: unknown, defaults: UserDefaults, notes: Notes): ConvertedFlow {
  const steps: readonly unknown[] = Array.isArray(flow) ? flow : [];
  const [only, ...others] = steps.filter((step) => !(isMap(step) && "log" in step));
  const isLoop = isMap(only) && Array.isArray(only["loop"]) && only["over"] === undefined && others.length === 0;
  const times = isLoop ? (numberOf(only["count"]) ?? 1) : 1;
  if (!isLoop || times <= 1) return { steps: stepsOf(steps, defaults, notes), times: 1 };
  notes.add(
    `each user did this ${times} times in a row; in the plan ${times} times as many do it once each, from the beginning on`,
  );
  return { steps: stepsOf(only["loop"] as unknown[], defaults, notes.below(steps.indexOf(only)).below("loop")), times };
}

function stepsOf(steps: readonly unknown[], defaults: UserDefaults, notes: Notes): Values[] {
  return steps.flatMap((step, i): Values[] => {
    const at = notes.below(i);
    if (!isMap(step)) return refused("is no step", at);
    const request = requestOf(step, defaults, at);
    if (request !== null) return [request];
    if ("log" in step) return [];
    if ("think" in step) return pauseOf(step, at);
    if (Array.isArray(step["loop"])) return loopOf(step, defaults, at);
    if (Array.isArray(step["parallel"])) {
      at.add("its requests are made one after the other");
      return stepsOf(step["parallel"], defaults, at.below("parallel"));
    }
    const what = Object.entries(step).map(([key, value]) => (typeof value === "string" ? `${key} ${value}` : key));
    return refused(`${what.join(", ")} has no counterpart and is left out`, at);
  });
}

function refused(message: string, notes: Notes): [] {
  notes.add(message);
  return [];
}

/** `jitter`: so much more or less, in the same unit or as a part. */
function pauseOf({ think, jitter }: Values, notes: Notes): Values[] {
  const pause = durationOf(think);
  if (pause === null) return refused("pauses for no time that a plan knows, and is left out", notes);
  const part = /^([\d.]+)%$/.exec(String(jitter));
  const apart = part === null ? (durationOf(jitter)?.seconds ?? 0) : (pause.seconds * Number(part[1])) / 100;
  if (apart === 0) return [{ think: pause.text }];
  const inMs = (seconds: number): string => `${Math.round(Math.max(0, seconds) * 1000)}ms`;
  return [{ think: { min: inMs(pause.seconds - apart), max: inMs(pause.seconds + apart) } }];
}

/** Written out, as many rounds as a flow has room for. */
function loopOf(step: Values, defaults: UserDefaults, notes: Notes): Values[] {
  const body = step["loop"] as readonly unknown[];
  const rounds = roundsOf(step);
  if (rounds === null) notes.add("nobody knows how often this is gone through; the plan has it once");
  const found: Values[] = [];
  let written = 0;
  for (const { count, element } of rounds ?? [{ count: 1, element: "" }]) {
    const round = stepsOf(
      body.map((each) => inRound(each, count, element)),
      defaults,
      notes.below("loop"),
    );
    if (written > 0 && found.length + round.length > LIMITS.steps - body.length) break;
    found.push(...round);
    written++;
  }
  if (rounds !== null && written < rounds.length)
    notes.add(`a flow has room for ${written} of the ${rounds.length} rounds: raise the rate by what is missing`);
  return found;
}

/** Null if a function or a variable says how many. `"3-5"` begins to count at 3. */
function roundsOf({ count, over }: Values): Round[] | null {
  if (Array.isArray(over)) return over.map((element, i) => ({ count: i + 1, element }));
  const range = /^(\d+)-(\d+)$/.exec(String(count));
  const [first, last] = range === null ? [1, numberOf(count)] : [Number(range[1]), Number(range[2])];
  if (over !== undefined || last === null || last < first) return null;
  return Array.from({ length: Math.min(last - first + 1, 10_000) }, (_, i) => ({
    count: first + i,
    element: first + i,
  }));
}
