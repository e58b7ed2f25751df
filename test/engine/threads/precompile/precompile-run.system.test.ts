// Tests the precompilation of a run in a fake worker, which consists of a map of runs and a loop.

import assert from "node:assert/strict";
import { channel } from "node:diagnostics_channel";
import { once } from "node:events";
import type { Socket } from "node:net";
import { it } from "node:test";
import { allocateArena } from "../../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../../node/engine/recording/shape.ts";
import { NODE_LOOP } from "../../../../node/engine/threads/event-loop.ts";
import type { StartMessage } from "../../../../node/engine/threads/messages.ts";
import { PASSES, PRECOMPILE_LEAD_MS, SETTLE_MS } from "../../../../node/engine/threads/precompile/precompile-plan.ts";
import { PRECOMPILE_RUN, PrecompileRun } from "../../../../node/engine/threads/precompile/precompile-run.ts";
import { RunLoad } from "../../../../node/engine/threads/run.ts";
import { loadRunners } from "../../../../node/engine/threads/tools.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import type { Plan } from "../../../../node/plan/types.ts";
import { Protocols } from "../../../../node/protocols/protocols.ts";
import { SharedClock } from "../../../../node/timing/clock.ts";
import { holdClock } from "../../../support/held-clock.ts";
import { ALL, assignmentOf, CLOCK_BASE_MS, planOf, rate, run, scenario, startTarget, step } from "../../support.ts";

const runners = await loadRunners(false);

const TARGET = "http://127.0.0.1:1";
const FAST = planOf(TARGET, scenario(rate(10_000, 10_000, 60_000), [step("/{{ iterationInTest }}")]));
const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Returns a fake worker that gives turns only to precompilation passes, so that all traffic comes from the precompilation. Each turn
 * advances the `held` clock, which keeps a stall of the machine from using up the time for the precompilation.
 */
function worker(held?: ReturnType<typeof holdClock>) {
  const clock = new SharedClock(CLOCK_BASE_MS);
  clock.setLease(Number.POSITIVE_INFINITY);
  const passes: RunLoad[] = [];
  const ended = Promise.withResolvers<void>();
  class Runs extends Map<string, RunLoad> {
    override set(key: string, load: RunLoad): this {
      if (key === PRECOMPILE_RUN) passes.push(load);
      return super.set(key, load);
    }

    override delete(key: string): boolean {
      if (key === PRECOMPILE_RUN && passes.length === PASSES) ended.resolve();
      return super.delete(key);
    }
  }
  const runs = new Runs();
  const loop = (): void => {
    held?.advance(1);
    precompiler.checkDeadline(clock.nowMs());
    const pass = runs.get(PRECOMPILE_RUN);
    if (pass === undefined) return;
    pass.turn(clock.nowMs(), clock.lease());
    if (pass.isFinished(clock.nowMs())) precompiler.endPass();
    else setTimeout(loop, 1);
  };
  const precompiler = new PrecompileRun({ runners, clock, runs, wake: () => void setImmediate(loop) });
  const protocols = new Protocols(new TargetGuard({ loopbackOnly: true }));
  // A real worker has loaded the driver before it receives a run.
  protocols.driverOf("http");
  /** Adds a run that starts `inMs` from now, as a real worker does when it receives a start message. */
  const addRun = (plan: Plan, inMs: number, id = "run-1"): StartMessage => {
    const { startAtMs, endAtMs, segments } = assignmentOf(plan, inMs);
    const shape = shapeOf(plan);
    const fromMs = plan.scenarios.map(() => startAtMs);
    const common = {
      run: id,
      plan,
      startAtMs,
      endAtMs,
      segments,
      assigned: [ALL],
      fromMs,
      thread: 0,
      ranges: [],
      ignoresLease: false,
    };
    const start: StartMessage = { kind: "start", ...common, shape, memory: allocateArena(shape) };
    runs.set(
      id,
      new RunLoad(start, {
        protocols,
        worker: { inFlight: 0, starts: 0 },
        clock,
        loop: NODE_LOOP,
        wake: () => {},
        runners,
      }),
    );
    precompiler.prepare(start);
    return start;
  };
  return { clock, runs, passes, precompiler, addRun, ended: ended.promise };
}

/** Records every client and server socket that this process opens from now on. */
function sockets() {
  const clients: Socket[] = [];
  const servers: Socket[] = [];
  /** `ports` holds the ports that clients connected to, and `accepting` the ports on which servers accepted. */
  const ports: number[] = [];
  const accepting = new Set<number>();
  const onClient = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    clients.push(socket);
    socket.once("connect", () => ports.push(socket.remotePort!));
  };
  const onServer = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    servers.push(socket);
    accepting.add(socket.localPort!);
  };
  channel("net.client.socket").subscribe(onClient);
  channel("net.server.socket").subscribe(onServer);
  const stop = (): void => {
    channel("net.client.socket").unsubscribe(onClient);
    channel("net.server.socket").unsubscribe(onServer);
  };
  return { clients, servers, ports, accepting, stop };
}

it(
  "a precompilation connects only to its own process and closes all of its connections",
  { timeout: 20_000 },
  async () => {
    const opened = sockets();
    using held = holdClock();
    const { runs, passes, addRun, ended } = worker(held);
    addRun(FAST, PRECOMPILE_LEAD_MS);
    await ended;
    assert.equal(passes.length, PASSES);
    assert.deepEqual([...runs.keys()], ["run-1"]);
    opened.stop();
    assert.ok(opened.ports.length > 0);
    // Every connection went to a port on which this process accepted it, not to the run's target.
    assert.ok(opened.ports.every((port) => opened.accepting.has(port)));
    // The test times out if any socket stays open.
    const open = [...opened.clients, ...opened.servers].filter((socket) => !socket.closed);
    await Promise.all(open.map((socket) => once(socket, "close")));
  },
);

it("a precompilation ends immediately when another run is due to start", async () => {
  using held = holdClock();
  const { clock, runs, passes, precompiler, addRun } = worker(held);
  addRun(FAST, PRECOMPILE_LEAD_MS);
  while (passes.length === 0) await later(1);
  assert.ok(runs.has(PRECOMPILE_RUN));
  addRun(FAST, 0, "run-2");
  precompiler.checkDeadline(clock.nowMs());
  assert.ok(!runs.has(PRECOMPILE_RUN));
  // The second pass does not start either.
  await later(50);
  assert.equal(passes.length, 1);
});

it("a precompilation ends when the pause before the run begins, even if its pass has not finished", async () => {
  using held = holdClock();
  const { runs, passes, precompiler, addRun } = worker(held);
  const { startAtMs } = addRun(FAST, PRECOMPILE_LEAD_MS);
  while (passes.length === 0) await later(1);
  precompiler.checkDeadline(startAtMs - SETTLE_MS - 0.001);
  assert.ok(runs.has(PRECOMPILE_RUN));
  precompiler.checkDeadline(startAtMs - SETTLE_MS);
  assert.ok(!runs.has(PRECOMPILE_RUN));
});

/** Each row holds the reason why no precompilation runs, and a function that sets up that situation. */
const ROWS: readonly (readonly [
  string,
  (addRun: ReturnType<typeof worker>["addRun"], runs: Map<string, RunLoad>) => void,
])[] = [
  ["another run is running", (addRun) => void [addRun(FAST, -1000, "run-0"), addRun(FAST, PRECOMPILE_LEAD_MS)]],
  ["the run has already started", (addRun) => void addRun(FAST, -1000)],
  ["the run starts too soon", (addRun) => void addRun(FAST, SETTLE_MS)],
  [
    "the run has a low rate",
    (addRun) => void addRun(planOf(TARGET, scenario(rate(10, 10, 60_000), [step("/")])), PRECOMPILE_LEAD_MS),
  ],
  [
    "the run was stopped in the meantime",
    (addRun, runs) => void [addRun(FAST, PRECOMPILE_LEAD_MS), runs.delete("run-1")],
  ],
];

for (const [why, arrange] of ROWS) {
  it(`no precompilation runs if ${why}`, async () => {
    const { passes, runs, addRun } = worker();
    arrange(addRun, runs);
    await later(50);
    assert.equal(passes.length, 0);
  });
}

it("the wait for a run that starts in a month is split so that the timer does not overflow", (t) => {
  const timers = t.mock.method(globalThis, "setTimeout");
  worker().addRun(FAST, 30 * 86_400_000);
  const calls = timers.mock.calls.map(({ arguments: [, delayMs], result }) => ({ delayMs, timer: result }));
  for (const { timer } of calls) clearTimeout(timer);
  assert.equal(calls.length, 1);
  assert.ok(calls[0]!.delayMs! < 2 ** 31);
});

it("precompilation requests are neither counted in the report nor sent to the target", async () => {
  await using target = await startTarget();
  const flow = [step("/{{ iterationInTest }}")];
  const { last } = await run(planOf(target.url, scenario(rate(2_000, 2_000, 400), flow)), {}, PRECOMPILE_LEAD_MS + 100);
  const [{ scheduled, started, completed } = assert.fail()] = last.totals.scenarios;
  assert.equal(scheduled, 800);
  assert.equal(started, target.seen.length);
  assert.equal(completed, started);
  assert.equal(new Set(target.seen).size, target.seen.length);
  assert.equal(last.byStep.steps[0]!.requests, started);
});
