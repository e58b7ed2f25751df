// Runs a drawn run in the simulator. The core, the executors, the sessions and the recording are the product's own, and
// only the driver stands in for the network and the target.

import "../../node/tools/table.ts";
import { NO_EVALUATION } from "../../node/engine/session/evaluation.ts";
import { StepFailures } from "../../node/engine/session/failures.ts";
import { reservedTags } from "../../node/engine/session/keys.ts";
import { Operation } from "../../node/engine/session/operation.ts";
import { Session } from "../../node/engine/session/session.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { withOutcome } from "../../node/summary/judging/judge.ts";
import { monotonicMs } from "../../node/timing/clock.ts";
import { Random } from "../../sim/base/random.ts";
import { querySummaries } from "../../sim/checks/summary-queries.ts";
import { World } from "../../sim/world/world.ts";
import { answerOf, flowOf, isActive, scenariosOf, SECONDS } from "./draw.ts";
import { partsOf, PROTOCOLS, publish, threadTime } from "./stage.ts";

const ORIGIN = "http://127.0.0.1:1";
const EVALUATION = { ...NO_EVALUATION, isExpected: ({ status }) => status < 400 };

/**
 * Returns the summaries of all agents that are left. It sets `name` on each cause that hits an agent. If the run has a
 * `log`, the target adds each request to it. `scenarios`, `origins` and `waitMs` replace the drawn load, the server of
 * each scenario and the target's times.
 */
export function simulate(run, seconds = SECONDS) {
  const random = new Random(run.seed);
  const answer = (path, nowS, scenario, agent) => ({
    ...answerOf(run, path, nowS, random, scenario),
    ...(run.waitMs && { waitMs: run.waitMs({ path, nowS, scenario, agent }) }),
  });
  const stage = { run, random, startMs: Infinity, answer };
  const threading = { threads: 1 + (run.seed % 2), iterationMs: [], runnerOf: (...args) => runnerOf(stage, ...args) };
  const world = new World(run.seed, { threading });
  using _ = threadTime(stage);
  const { ids, published } = publish(stage, world, planOf(run));
  if (run.isLong) world.at(stage.startMs + 1000 * seconds, () => world.stop(ids.at(-1), published.spec.id));
  world.runFor(stage.startMs + 1000 * (seconds + 22) - world.elapsedMs);
  return querySummaries(world, world.running(), published.spec.id).map(({ summary }) => withOutcome(summary));
}

function planOf(run) {
  const scenarios = Object.entries(run.scenarios ?? scenariosOf(run)).map(([name, load]) => [
    name,
    { ...load, flow: flowOf(run, name).paths.map((path) => ({ get: (run.origins?.[name] ?? "") + path })) },
  ]);
  const thresholds = run.thresholds ?? {
    http_req_failed: ["rate<0.02"],
    ...(run.healthy === "nothing" && { http_req_duration: ["p(95)<300"] }),
  };
  const parsed = parsePlan(
    JSON.stringify({
      name: "p",
      target: [ORIGIN, ...Object.values(run.origins ?? {})],
      scenarios: Object.fromEntries(scenarios),
      thresholds,
    }),
  );
  if (parsed.plan === undefined) throw new Error(JSON.stringify(parsed));
  return parsed.plan;
}

function runnerOf(stage, thread, ofThread, agent) {
  const { run, random } = stage;
  const context = { ...ofThread, protocols: PROTOCOLS };
  const scenario = context.timing.plan().scenarios[context.scenario].name;
  const { paths, thinkMs } = flowOf(run, scenario);
  const { enter, entered, later, driver } = partsOf(stage, thread, agent);
  const operations = paths.map((name) => {
    const failures = new StepFailures(context.arena.series, scenario, name, EVALUATION);
    const base = { name, protocol: "http", driver, evaluation: EVALUATION, context, failures };
    return new Operation(base, reservedTags({ method: "GET", name, protocol: "http", scenario }));
  });
  // An agent that is short of CPU needs about three times as long for its iterations as it has.
  const shortage = run.causes.find(({ what, agent: i }) => what === "short of CPU" && i % run.agents === agent);
  const cpuMs = (3000 * run.agents * (1 + (run.seed % 2))) / run.size;
  const iterationOf = (_k, vu, _row, onEnd) => {
    const session = new Session(context, vu);
    let [step, isOver] = [0, false];
    const end = (how) => {
      if (isOver) return;
      isOver = true;
      enter();
      session[how](monotonicMs());
      onEnd(iteration, monotonicMs());
    };
    const next = () => {
      if (step === paths.length) return later(() => end("complete"), random.between(...thinkMs));
      const origin = run.origins?.[scenario] ?? ORIGIN;
      const request = { method: "GET", origin, path: paths[step], headers: [], body: null, scenario };
      session.send(operations[step++], request, { onDone: next }, monotonicMs());
    };
    const begin = (intendedMs, startMs) => {
      enter();
      session.begin(intendedMs, startMs);
      next();
      if (shortage && isActive(shortage, (thread.nowMs - stage.startMs) / 1000)) thread.compute(Math.min(700, cpuMs));
    };
    const iteration = { vu, isRefused: false, bagIndex: -1, onEnded: null, begin, interrupt: () => end("interrupt") };
    return iteration;
  };
  // Requests that have waited for the lease are sent from the thread's own turn.
  context.gate.release = entered(context.gate.release.bind(context.gate));
  return { iterationOf, release() {} };
}
