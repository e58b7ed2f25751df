// Compiles a script and runs its iterations in this thread, without an engine or a sandbox.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { allocateArena } from "../../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../../node/engine/recording/shape.ts";
import { standaloneContext } from "../../../../node/engine/threads/standalone-context.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { k6 } from "../../../../node/tools/k6/row.ts";
import { inspectScript } from "../../../../node/tools/k6/runtime/inspect.ts";
import { ScriptRunner } from "../../../../node/tools/k6/runtime/runner.ts";
import { rowsOf, seriesOf } from "../../../engine/session/support.ts";
// This keeps the compiled scripts out of the developer's cache.
import "../../../support/cli.ts";

function shared(bytes: Uint8Array) {
  const memory = new SharedArrayBuffer(bytes.length);
  new Uint8Array(memory).set(bytes);
  return memory;
}

/** `selectors` are the tags of the plan's thresholds. The context has one scenario, `main`, which calls `default`. */
export async function loadFile(file: string, settings = {}) {
  const { env = {}, secrets = {}, selectors = [], policy = { loopbackOnly: true }, gate, planned = {} } = settings;
  const { bundle } = settings.compiled ?? (await compileScript(file));
  const files = { bundle: shared(Buffer.from(JSON.stringify(bundle))) };
  const { options, metrics } = await inspectScript(bundle, env, (path) => {
    const bytes = readFileSync(resolve(dirname(file), path));
    files[path] = shared(bytes);
    return bytes;
  });
  const executor = { kind: "per-vu-iterations", vus: 10_000, iterations: 1, maxDurationMs: 1000 };
  const plan = {
    kind: "k6",
    ...k6.traits,
    targets: [],
    scenarios: [{ name: "main", exec: "default", flow: [], executor, startTimeMs: 0, gracefulStopMs: 0 }],
    thresholds: selectors.map((tags) => ({ tags })),
    script: { bundle: "bundle", env, options, metrics },
    ...planned,
  };
  const [logs, aborts] = [[], []];
  const resources = {
    files,
    secrets,
    setupData: null,
    log: ({ text }) => logs.push(text),
    abort: (why) => aborts.push(why),
  };
  const memory = allocateArena(shapeOf(plan));
  const standalone = standaloneContext(plan, { run: "run", guard: new TargetGuard(policy), memory, resources });
  const context = { ...standalone, gate: gate ?? standalone.gate };
  settings.beforeRun?.();
  const runner = new ScriptRunner(plan, context);
  const rounds = new Map();
  /** Starts an iteration, and returns it with a promise of its end. */
  const start = (vu = 0) => {
    const { promise: ended, resolve: onEnd } = Promise.withResolvers();
    const round = rounds.get(vu) ?? 0;
    rounds.set(vu, round + 1);
    const k = vu + executor.vus * round;
    const iteration = runner.iterationOf(k, vu, k, onEnd);
    iteration.begin(null, monotonicMs());
    return { iteration, ended };
  };
  return {
    plan,
    context,
    resources,
    runner,
    logs,
    aborts,
    start,
    iterate: (vu = 0) => start(vu).ended,
    rows: (metric) => rowsOf(memory, metric),
    series: () => seriesOf(memory),
    ledger() {
      const [{ started, completed, interrupted, scheduled }] = context.arena.totals().scenarios;
      return { started, completed, interrupted, dropped: scheduled - started };
    },
    [Symbol.dispose]: () => context.protocols.close(),
  };
}

/** Adds imports of the common modules to the first line of `source`, so that its line numbers stay as they are. */
export async function load(source: string, settings = {}) {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-script-"));
  const imports =
    'import http from "k6/http"; import exec from "k6/execution"; import { check, group, sleep } from "k6"; ' +
    'import { Counter, Trend } from "k6/metrics";';
  try {
    writeFileSync(join(folder, "main.js"), imports + source);
    return await loadFile(join(folder, "main.js"), settings);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
