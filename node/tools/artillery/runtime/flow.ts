// Compiles the steps that both of Artillery's engines have: loop, parallel, think, log and function.

import { setImmediate as nextTurn } from "node:timers/promises";
import { durationMsOf } from "../plan/names.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";
import { fill, memberOf } from "./templates.ts";
import type { Scope } from "./test.ts";
import { Failure, type Task, type User } from "./user.ts";

/** A loop yields to the event loop after this many passes, or steps that never wait would block the thread. */
const ROUNDS_PER_TURN = 100;
const DEFAULT_PARALLEL = 100;

/** Compiles a step that belongs to one engine, such as an HTTP request or a WebSocket message. */
export type Engine = (step: Loose) => Task;

export function sequenceOf(steps: unknown, scope: Scope, engine: Engine): Task {
  const tasks = tasksOf(steps, scope, engine);
  return async (user) => {
    for (let i = 0; i < tasks.length && !user.isOver; i++) await tasks[i]!(user);
  };
}

function tasksOf(steps: unknown, scope: Scope, engine: Engine): Task[] {
  return listOf<Loose>(steps)
    .flat(Number.POSITIVE_INFINITY)
    .map((step: Loose): Task => {
      if ("loop" in step) return loopOf(step, scope, sequenceOf(step["loop"], scope, engine));
      if ("parallel" in step) return parallelOf(tasksOf(step["parallel"], scope, engine), step["limit"]);
      if ("think" in step) return thinkOf(step, scope);
      if ("log" in step) return (user) => log(fill(step["log"], user.context), user);
      if ("function" in step) return functionOf(step["function"], scope);
      return engine(step);
    });
}

/** As under Artillery, a function that the processor lacks counts as an error, and the user goes on. */
function functionOf(name: string, scope: Scope): Task {
  return (user) => {
    if (exists(name, scope)) return user.call(name, [user.context, scope.metrics.emitter]);
    scope.metrics.count(`errors.Undefined function "${name}"`);
    return undefined;
  };
}

function exists(name: string, { test }: Scope): boolean {
  return typeof test.processor.exports[name] === "function";
}

function log(value: unknown, { scope }: User): undefined {
  scope.resources.log({ level: "info", text: typeof value === "object" ? JSON.stringify(value) : String(value) });
}

/** Compiles a loop. If the processor exports the `whileTrue` function, the loop runs until that returns false. */
function loopOf({ count, over, whileTrue: named, loopValue, loopElement }: Loose, scope: Scope, round: Task): Task {
  const [counter, element] = [loopValue || "$loopCount", loopElement || "$loopElement"];
  return async (user) => {
    const { context } = user;
    const whileTrue = named && exists(named, scope) ? named : null;
    const [from, to] = boundsOf(fill(count || -1, context));
    const list: unknown = typeof over === "string" ? memberOf(context.vars, over) : over;
    const elements = Array.isArray(list) ? list : null;
    context.vars[element] = elements === null ? from : elements[from];
    context.vars[counter] = from;
    if (typeof over === "string" && elements === null) return;
    const end = whileTrue || (elements === null && to === -1) ? Number.POSITIVE_INFINITY : null;
    for (let i = from; i < (end ?? elements?.length ?? to);) {
      await round(user);
      if (++i % ROUNDS_PER_TURN === 0) await nextTurn();
      if (user.isOver) return;
      context.vars[counter]++;
      if (elements !== null) context.vars[element] = elements[i];
      if (whileTrue && !(await user.call(whileTrue, [context], { givesValue: true, isUnguarded: true }))) return;
    }
  };
}

/** Parses a loop's `count`. A range such as `3-7` is not a random count: the loop counts from 3 to 6. */
function boundsOf(count: unknown): [from: number, to: number] {
  const [, from, to] = /^(\d+)-(\d+)$/.exec(String(count)) ?? [];
  return from === undefined ? [0, Number(count) || 0] : [Number(from), Number(to)];
}

function parallelOf(tasks: readonly Task[], limit: unknown): Task {
  return (user) => {
    const queue = tasks.values();
    const work = async (): Promise<void> => {
      for (const task of queue) await task(user);
    };
    return Promise.all(Array.from({ length: Math.min(tasks.length, Number(limit) || DEFAULT_PARALLEL) }, work));
  };
}

function thinkOf({ think, jitter }: Loose, { config, skipsThinking }: Scope): Task {
  const spread = String(jitter || (config["http"]?.defaults?.think ?? config["defaults"]?.think)?.jitter || 0);
  const amount = Number.parseInt(spread, 10) || 0;
  return (user) => {
    const written: unknown = fill(think, user.context);
    const meanMs = durationMsOf(written);
    if (meanMs === null) throw new Failure("think", `Invalid think time: ${String(written)}`);
    const spreadMs = spread.includes("%") ? (meanMs * amount) / 100 : amount;
    const durationMs = Math.max(0, meanMs + (2 * Math.random() - 1) * spreadMs);
    user.session.think(durationMs);
    return user.pause(skipsThinking ? 0 : durationMs);
  };
}
