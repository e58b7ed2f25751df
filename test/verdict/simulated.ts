// Runs a drawn plan in the simulator. The core, the steps with their checks, the queries' schedule and the verdict are the
// product's own. The network, the target, its store and the steps of the setup are not.

import "../../node/tools/table.ts";
import { Querier } from "../../node/agent/observe/querier.ts";
import { endAtMs } from "../../node/core/runs/run-record.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { exitCode, withOutcome } from "../../node/summary/judging/judge.ts";
import { RENDERERS } from "../../node/summary/rendering/renderers.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { runtime } from "../../node/tools/flow/runtime/runtime.ts";
import { Random } from "../../sim/base/random.ts";
import { querySummaries } from "../../sim/checks/summary-queries.ts";
import { EPOCH_MS, World } from "../../sim/world/world.ts";
import { partsOf, PROTOCOLS, publish, threadTime } from "../timeline/stage.ts";
import { consoleOf } from "./judge.ts";
import { KEY, QUERY, QUERY_LIMIT, readingOf, Target } from "./target.ts";
import { planOf } from "./tools.ts";

const [SECONDS, RATE, VUS, WARM_UP_S, PAUSE_S] = [10, 16, 4, 1, 2];
/** This is longer than the graceful stop, and the wait for lost agents and for the store. */
const MAX_END_S = 150;

/** Returns the planned and the served visits, and the outputs of an agent that is left. */
export async function simulate(run) {
  const random = new Random(run.seed);
  const name = run.harm?.name;
  // Half of the harms are there from the start.
  const fromS = run.harm?.where === "target" && random.next() < 0.5 ? 0 : random.between(2, 5);
  const target = new Target(run);
  const answer = (path, nowS) => {
    target.isHarming = nowS >= fromS;
    target.isCold = run.odd.includes("warm-up") && nowS < WARM_UP_S / 2;
    const given = target.answer(path, 1000 * nowS);
    const waitMs = target.isHarming && name === "slow against maxVUs" ? 3000 : random.between(60, 100);
    return { ...given, waitMs: given === null ? Infinity : waitMs, bodyMs: 0 };
  };
  const stage = { run: { ...run, causes: causesOf(name, fromS, random) }, startMs: Infinity, answer };
  const plan = parsedPlanOf(run);
  const world = new World(run.seed, {
    threading: { threads: 1 + (run.seed % 2), iterationMs: [], runnerOf: (...args) => runnerOf(stage, plan, ...args) },
    phaseEffect: phasesOf(() => world),
  });
  using _ = threadTime(stage);
  const { ids, published } = publish(stage, world, plan);
  const { id } = published.spec;
  if (run.odd.includes("pause")) {
    world.at(stage.startMs + 4000, () => world.scale(ids.at(-1), id, 0, () => {}));
    world.at(stage.startMs + 4000 + 1000 * PAUSE_S, () => world.scale(ids.at(-1), id, 1, () => {}));
  }
  const startAtMs = EPOCH_MS + stage.startMs;
  const times = { fromMs: startAtMs + 1000 * fromS, peakMs: startAtMs + 1000 * (SECONDS - 0.5) };
  const read = (query, atMs) => readingOf(run, query, atMs, times) ?? "gives no series";
  if (run.hasQuery) for (const agent of ids) void observe(world, agent, { id, plan, startAtMs }, read);

  let summary;
  for (let untilS = SECONDS + 3; !summary?.outcome && untilS < SECONDS + MAX_END_S; untilS += 10) {
    while (world.elapsedMs < stage.startMs + 1000 * untilS) {
      world.runFor(250);
      // This lets the observer's promises settle.
      if (run.hasQuery) await new Promise((resolve) => process.nextTick(resolve));
    }
    summary = withOutcome(querySummaries(world, [world.find(ids.at(-1))], id)[0].summary);
  }
  const outputs = { text: summaryText(summary), json: JSON.stringify(summary), exitCode: exitCode(summary) };
  for (const format of ["junit", "markdown", "html"]) outputs[format] = await RENDERERS[format](summary, false);
  // The length of a pause is known only to half a second, so the visits that have begun count if they are more.
  const planned = run.odd.includes("pause")
    ? Math.max(RATE * (SECONDS - PAUSE_S - 0.5), target.countOf("/items"))
    : RATE * SECONDS;
  return { visits: { planned, served: target.served }, outputs: { ...outputs, ...consoleOf(summary) } };
}

function causesOf(name, atS, random) {
  if (name === "refused") return [{ what: "dies", atS, forS: Infinity }];
  const isOfAgent = ["killed", "paused", "cut off"].includes(name);
  return isOfAgent ? [{ what: name, agent: 0, atS, forS: random.between(2, 11) }] : [];
}

function parsedPlanOf(run) {
  const load = run.isOpen
    ? { executor: "constant-arrival-rate", rate: RATE, duration: `${SECONDS}s`, maxVUs: 2 * RATE }
    : { executor: "shared-iterations", vus: VUS, iterations: RATE * SECONDS, maxDuration: "60s" };
  const key = run.harm?.name === "wrong key" ? "wrong" : KEY;
  const written = {
    ...planOf(run, { target: "http://127.0.0.1:1", load: { ...load, gracefulStop: "5s" }, key }),
    ...(run.odd.includes("warm-up") && { warmUp: `${WARM_UP_S}s` }),
    ...(run.hasQuery && {
      observe: { prometheus: "http://127.0.0.1:2", queries: { cpu: QUERY } },
      thresholds: { ...run.thresholds, target_cpu: [QUERY_LIMIT] },
    }),
  };
  const parsed = parsePlan(JSON.stringify(written));
  if (parsed.plan === undefined) throw new Error(JSON.stringify(parsed));
  return parsed.plan;
}

function runnerOf(stage, plan, thread, ofThread, agent) {
  const { entered, driver } = partsOf(stage, thread, agent);
  const context = { ...ofThread, protocols: { ...PROTOCOLS, load: () => driver } };
  const runner = runtime.runnersOf(plan, false)(context);
  context.gate.release = entered(context.gate.release.bind(context.gate));
  return {
    iterationOf(...args) {
      const iteration = runner.iterationOf(...args);
      for (const method of ["begin", "interrupt"]) iteration[method] = entered(iteration[method].bind(iteration));
      return iteration;
    },
    release: (...args) => runner.release(...args),
  };
}

/** Plays the agents' part in the setup and its renewals, of which the first two fail. */
function phasesOf(worldOf) {
  let renewals = 0;
  return ({ id }, { kind, run, phase }) => {
    const world = worldOf();
    const give = (input) => world.at(world.elapsedMs + 20, () => world.input(id, { ...input, run }));
    if (kind === "prepare") give({ kind: "prepared", refusal: null });
    if (kind !== "runPhase") return;
    const result =
      phase === "renew" && ++renewals <= 2
        ? { outcome: "failed", data: null, error: "the login got the status 503" }
        : { outcome: "passed", data: '{"token":"valid-token"}', error: "" };
    give({ kind: "phaseEnded", phase, result: { ...result, series: [] } });
  };
}

/** Queries the store whenever an agent is the run's observer. It ends with the world, whose timers then never fire. */
async function observe(world, agent, { id, plan, startAtMs }, read) {
  const sleep = (ms) => new Promise((resolve) => world.at(world.elapsedMs + ms, resolve));
  const isObserver = () => world.find(agent).isRunning && world.agent(agent).isObserver(id);
  for (; ; await sleep(250)) {
    if (!isObserver()) continue;
    await new Querier({
      queries: plan.observe.prometheus.queries,
      judged: ["cpu"],
      intervalMs: plan.observe.intervalMs,
      startAtMs,
      endAtMs: () => endAtMs(world.agent(agent).runs.get(id)),
      nowMs: () => world.nowMs,
      isObserver,
      sleep,
      ask: async (queries, atMs) => Object.entries(queries).map(([name, query]) => [name, read(query, atMs)]),
      observed: (observation) => world.input(agent, { kind: "observed", run: id, ...observation }),
    }).run(0);
  }
}
