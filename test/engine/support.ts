// Helpers for load tests: a target that records its requests, and builders for plans and engines.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type EngineOptions, LoadEngine } from "../../node/engine/engine.ts";
import { Gate } from "../../node/engine/session/gate.ts";
import type { SpawnWorker } from "../../node/engine/threads/spawn.ts";
import type { Snapshot } from "../../node/metrics/results.ts";
import { requestsOf } from "../../node/plan/requests.ts";
import type { Assignment, Segment } from "../../node/plan/schedule/schedule.ts";
import { CIRCLE, type Stripe } from "../../node/plan/schedule/stripe.ts";
import type { Executor, RequestStep, Plan, Scenario, Step } from "../../node/plan/types.ts";
import { monotonicMs } from "../../node/timing/clock.ts";
import "../../node/tools/table.ts";
import { type Positional, toPositional } from "../support/positional.ts";
import { until } from "../support/until.ts";

export const ALL: Stripe = { low: 0, width: CIRCLE };

/** All test engines use this clock base. Their swarm time equals local time unless a test sets an offset. */
export const CLOCK_BASE_MS = 1_700_000_000_000;
export const swarmNow = () => monotonicMs() + CLOCK_BASE_MS;

/** Returns a gate that is open unless `isOpen` says otherwise. `wakes` counts the turns that the gate has scheduled. */
export function gateOf(isOpen: () => boolean = () => true): Gate & { wakes: number } {
  const gate = Object.assign(new Gate(isOpen, () => gate.wakes++), { wakes: 0 });
  return gate;
}

export interface Target extends AsyncDisposable {
  readonly url: string;
  /** The URLs that the target has received, in order. */
  readonly seen: string[];
}

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

/** Starts a target on a free port of 127.0.0.1. By default it responds with `ok`. */
export async function startTarget(handler: Handler = (_, response) => response.end("ok")): Promise<Target> {
  const seen: string[] = [];
  const server: Server = createServer((request, response) => {
    seen.push(request.url!);
    handler(request, response);
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    seen,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((closed) => server.close(closed));
    },
  };
}

export function step(url: string, more: Partial<RequestStep> = {}): RequestStep {
  return {
    kind: "request",
    protocol: "http",
    name: url,
    method: "GET",
    url,
    headers: {},
    body: null,
    timeoutMs: 5_000,
    checks: [],
    captures: [],
    ...more,
  };
}

export function scenario(executor: Executor, flow: readonly Step[], more: Partial<Scenario> = {}): Scenario {
  return { name: "test", executor, startTimeMs: 0, gracefulStopMs: 3_000, flow, ...more };
}

/** Returns an executor that ramps from `from` to `to` arrivals per second, or a constant one if the two are equal. */
export function rate(from: number, to: number, durationMs: number, maxVUs: number | null = null): Executor {
  const curve = { startPerSecond: from, stages: [{ durationMs, targetPerSecond: to }] };
  return { kind: from === to ? "constant-arrival-rate" : "ramping-arrival-rate", curve, maxVUs };
}

export function planOf(target: string, ...scenarios: Scenario[]): Plan {
  return {
    kind: "flow",
    name: "test",
    targets: [target],
    start: { minAgents: 1, delayMs: 0 },
    onMinority: "stop",
    scenarios,
    data: {},
    thresholds: [],
  };
}

/** Returns an assignment that starts in `inMs`. It covers the whole swarm's load unless `more` sets segments. */
export function assignmentOf(plan: Plan, inMs: number, more: Partial<Assignment> = {}): Assignment {
  const startAtMs = swarmNow() + inMs;
  const segments: readonly Segment[] = [{ fromMs: startAtMs, stripe: ALL }];
  return { run: "run-1", plan, startAtMs, endAtMs: startAtMs + 3_600_000, segments, ...more };
}

/** A load engine under test. Its lease is unlimited unless the test sets another. */
export interface Harness extends AsyncDisposable {
  readonly engine: LoadEngine;
  readonly snapshots: Snapshot[];
  readonly engineErrors: Error[];
  /** Resolves to the final report of the first run that ends. */
  readonly done: Promise<Snapshot>;
  /** Resolves when the threads have loaded the code for the plan, or else for HTTP, so that no run waits for that. */
  startThreads(plan?: Plan): Promise<void>;
}

const HTTP_PLAN = planOf("http://127.0.0.1:1", scenario(rate(1, 1, 1_000), [step("/")]));

export function startEngine(more: Partial<EngineOptions> = {}, spawn?: SpawnWorker): Harness {
  const snapshots: Snapshot[] = [];
  const engineErrors: Error[] = [];
  const { promise, resolve } = Promise.withResolvers<Snapshot>();
  const engine = new LoadEngine(
    {
      member: "agent-1",
      workers: 1,
      clockBaseMs: CLOCK_BASE_MS,
      guard: { loopbackOnly: true },
      onSnapshot(snapshot) {
        snapshots.push(snapshot);
        if (snapshot.done) resolve(snapshot);
      },
      onError: (error) => engineErrors.push(error),
      ...more,
    },
    spawn,
  );
  engine.setLease(Number.POSITIVE_INFINITY);
  return {
    engine,
    snapshots,
    engineErrors,
    done: promise,
    async startThreads(plan = HTTP_PLAN) {
      await engine.prepare();
      await engine.preloadFlows(plan);
    },
    [Symbol.asyncDispose]: () => engine.close(),
  };
}

/** Adds the counts of each step and check in the order of the plan, which are easier to assert than series. */
export function withSteps(plan: Plan, report: Snapshot): Snapshot & { byStep: Positional } {
  return { ...report, byStep: toPositional(requestsOf(plan), report.totals.series ?? []) };
}

/** Runs a plan to its end on a new engine, starting `inMs` from now. */
export async function run(
  plan: Plan,
  more: Partial<EngineOptions> = {},
  inMs = 300,
): Promise<Harness & { last: ReturnType<typeof withSteps> }> {
  const harness = startEngine(more);
  await harness.startThreads(plan);
  harness.engine.assign(assignmentOf(plan, inMs));
  const last = withSteps(plan, await harness.done);
  await harness.engine.close();
  return { ...harness, last };
}

/** Runs a plan on a new engine, and stops it when the condition holds, however long the machine takes to get there. */
export async function runUntil(what: string, condition: () => unknown, plan: Plan, more: Partial<EngineOptions> = {}) {
  await using harness = startEngine(more);
  await harness.startThreads(plan);
  const assignment = assignmentOf(plan, 0);
  harness.engine.assign(assignment);
  await until(what, condition);
  harness.engine.assign({ ...assignment, endAtMs: swarmNow() });
  return { ...harness, last: withSteps(plan, await harness.done) };
}

/** A duration that no test waits for. */
export const ENDLESS_MS = 3_600_000;

/** Returns an executor whose load does not depend on the clock. */
export function iterations(vus: number, count: number): Executor {
  return { kind: "shared-iterations", vus, iterations: count, maxDurationMs: ENDLESS_MS };
}
