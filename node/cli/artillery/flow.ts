// Converts an Artillery flow to a plan's flow. Plans have no loops, so loops are unrolled.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { requestOf, type UserDefaults } from "./request.ts";
import { inRound } from "./templates.ts";
import { durationOf, numberOf, type Values } from "./values.ts";

export interface ConvertedFlow {
  readonly steps: readonly Values[];
  /** An Artillery user repeats the whole flow this many times. */
  readonly times: number;
}

/** One scenario's steps are converted with these settings. */
export interface FlowSettings {
  readonly defaults: UserDefaults;
  /** A loop is unrolled into at most this many steps, but its first round is always kept. */
  readonly maxLoopSteps: number;
}

interface Round {
  readonly count: number;
  readonly element: unknown;
}

export function flowOf(flow: unknown, settings: FlowSettings, notes: Notes): ConvertedFlow {
  const steps: readonly unknown[] = Array.isArray(flow) ? flow : [];
  const [only, ...others] = steps.filter((step) => !(isMap(step) && "log" in step));
  const isLoop = isMap(only) && Array.isArray(only["loop"]) && only["over"] === undefined && others.length === 0;
  const times = isLoop ? (numberOf(only["count"]) ?? 1) : 1;
  if (!isLoop || times <= 1) return { steps: stepsOf(steps, settings, notes), times: 1 };
  notes.add(
    `each user repeated this flow ${times} times; the plan instead starts ${times} times as many iterations, from the start of the run`,
  );
  return { steps: stepsOf(only["loop"] as unknown[], settings, notes.below(steps.indexOf(only)).below("loop")), times };
}

function stepsOf(steps: readonly unknown[], settings: FlowSettings, notes: Notes): Values[] {
  return steps.flatMap((step, i): Values[] => {
    const at = notes.below(i);
    if (!isMap(step)) return omitted("is not a step and was omitted", at);
    const request = requestOf(step, settings.defaults, at);
    if (request !== null) return [request];
    if ("log" in step) return [];
    if ("think" in step) return pauseOf(step, at);
    if (Array.isArray(step["loop"])) return loopOf(step, settings, at);
    if (Array.isArray(step["parallel"])) {
      at.add("parallel requests are sent one after another");
      return stepsOf(step["parallel"], settings, at.below("parallel"));
    }
    const what = Object.entries(step).map(([key, value]) => (typeof value === "string" ? `${key} ${value}` : key));
    return omitted(`${what.join(", ")} has no equivalent and was omitted`, at);
  });
}

function omitted(message: string, notes: Notes): [] {
  notes.add(message);
  return [];
}

/** Converts a `think` step. Its `jitter` varies the pause in both directions and is a duration or a percentage. */
function pauseOf({ think, jitter }: Values, notes: Notes): Values[] {
  const pause = durationOf(think);
  if (pause === null) return omitted("has a think time that is not a fixed duration and was omitted", notes);
  const part = /^([\d.]+)%$/.exec(String(jitter));
  const jitterSeconds = part === null ? (durationOf(jitter)?.seconds ?? 0) : (pause.seconds * Number(part[1])) / 100;
  if (jitterSeconds === 0) return [{ think: pause.text }];
  const inMs = (seconds: number): string => `${Math.round(Math.max(0, seconds) * 1000)}ms`;
  return [{ think: { min: inMs(pause.seconds - jitterSeconds), max: inMs(pause.seconds + jitterSeconds) } }];
}

/** Unrolls a loop, as far as the plan has room. */
function loopOf(step: Values, settings: FlowSettings, notes: Notes): Values[] {
  const body = step["loop"] as readonly unknown[];
  const rounds = roundsOf(step);
  if (rounds === null) notes.add("the loop count is not a constant, so the plan runs the loop once");
  const found: Values[] = [];
  let written = 0;
  while (written < (rounds?.length ?? 1)) {
    const { count, element } = rounds?.at(written) ?? { count: 1, element: "" };
    const round = stepsOf(
      body.map((each) => inRound(each, count, element)),
      settings,
      notes.below("loop"),
    );
    if (written > 0 && found.length + round.length > settings.maxLoopSteps) break;
    found.push(...round);
    // A counted loop whose steps are all omitted must not be repeated millions of times.
    written = round.length === 0 && step["over"] === undefined ? (rounds?.length ?? 1) : written + 1;
  }
  if (rounds !== null && written < rounds.length)
    notes.add(
      `only ${written} of the ${rounds.length} loop rounds fit into the plan; raise the rate to make up for the rest`,
    );
  return found;
}

/** Returns the rounds of a loop, or null if a function or variable decides their number. `"3-5"` counts from 3. */
function roundsOf({ count, over }: Values): { readonly length: number; at(index: number): Round | undefined } | null {
  if (Array.isArray(over)) return over.map((element, i) => ({ count: i + 1, element }));
  const range = /^(\d+)-(\d+)$/.exec(String(count));
  const [first, last] = range === null ? [1, numberOf(count)] : [Number(range[1]), Number(range[2])];
  if (over !== undefined || last === null || last < first) return null;
  return { length: last - first + 1, at: (i) => ({ count: first + i, element: first + i }) };
}
