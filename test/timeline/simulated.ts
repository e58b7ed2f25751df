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
import { Read } from "../../node/timing/receive-times.ts";
import { Random } from "../../sim/base/random.ts";
import { querySummaries } from "../../sim/checks/summary-queries.ts";
import { EPOCH_MS, World } from "../../sim/world/world.ts";
import { answerOf, flowOf, isActive, scenariosOf, SECONDS } from "./draw.ts";

const ORIGIN = "http://127.0.0.1:1";
const TIMEOUT_MS = 30_000;
const EVALUATION = { ...NO_EVALUATION, isExpected: ({ status }) => status < 400 };
const PROTOCOLS = { counts: { send() {}, settle() {} }, endIteration() {} };

/**
 * Returns the summaries of all agents that are left. It sets `name` on each cause that hits an agent. If the run has a
 * `log`, the target adds each request to it.
 */
export function simulate(run, seconds = SECONDS) {
  const stage = { run, random: new Random(run.seed), startMs: Infinity, thread: null };
  const threading = { threads: 1 + (run.seed % 2), iterationMs: [], runnerOf: (...args) => runnerOf(stage, ...args) };
  const world = new World(run.seed, { threading });
  // Sessions read the clock of their real thread, which must therefore show the time of the simulated one.
  performance.now = () => 0;
  const originMs = monotonicMs();
  performance.now = () => (stage.thread?.clock.monotonicMs() ?? 0) - originMs;
  try {
    const ids = Array.from({ length: run.agents }, () => {
      world.runFor(40);
      return world.join();
    });
    world.runFor(8000);
    let published;
    world.publish(ids.at(-1), planOf(run), (reply) => (published = reply.run));
    world.runFor(1000);
    stage.startMs = published.control.startAtMs - EPOCH_MS;
    for (const cause of run.causes) world.at(stage.startMs + 1000 * cause.atS, () => plant(world, ids, cause));
    if (run.isLong) world.at(stage.startMs + 1000 * seconds, () => world.stop(ids.at(-1), published.spec.id));
    world.runFor(stage.startMs + 1000 * (seconds + 22) - world.elapsedMs);
    return querySummaries(world, world.running(), published.spec.id).map(({ summary }) => withOutcome(summary));
  } finally {
    delete performance.now;
  }
}

function planOf(run) {
  const scenarios = Object.entries(scenariosOf(run)).map(([name, load]) => [
    name,
    { ...load, flow: flowOf(run, name).paths.map((get) => ({ get })) },
  ]);
  const thresholds = run.thresholds ?? {
    http_req_failed: ["rate<0.02"],
    ...(run.healthy === "nothing" && { http_req_duration: ["p(95)<300"] }),
  };
  const parsed = parsePlan(
    JSON.stringify({ name: "p", target: ORIGIN, scenarios: Object.fromEntries(scenarios), thresholds }),
  );
  if (parsed.plan === undefined) throw new Error(JSON.stringify(parsed));
  return parsed.plan;
}

function plant(world, ids, cause) {
  const id = ids[cause.agent % ids.length];
  if (["killed", "cut off", "paused", "short of CPU"].includes(cause.what)) cause.name = id;
  if (cause.what === "killed") world[cause.forS > 6.5 ? "crash" : "unplug"](id);
  if (cause.what === "paused") world.pause(id, 1000 * cause.forS);
  if (cause.what === "main thread stalled") world.slow(id, [1000 * cause.forS, 1000 * cause.forS], 1);
  if (cause.what !== "cut off") return;
  const partition = world.partition({ parts: [1, 1], style: "silent", oneWay: false }, [
    [id],
    world.living().filter((other) => other !== id),
  ]);
  world.at(world.elapsedMs + 1000 * cause.forS, () => world.heal(partition));
}

function runnerOf(stage, thread, ofThread, agent) {
  const { run, random } = stage;
  const context = { ...ofThread, protocols: PROTOCOLS };
  const scenario = context.timing.plan().scenarios[context.scenario].name;
  const { paths, thinkMs } = flowOf(run, scenario);
  const enter = () => void (stage.thread = thread);
  const entered =
    (call) =>
    (...args) => {
      enter();
      return call(...args);
    };
  const later = (call, delayMs) => thread.later(entered(call), delayMs);
  const driver = { send: (request, sink, nowMs) => send(stage, thread, later, { ...request, agent }, sink, nowMs) };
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
      const request = { method: "GET", origin: ORIGIN, path: paths[step], headers: [], body: null };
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

function endOf(sentS, endS, isStream, death) {
  if (death && isActive(death, sentS)) return { endS: sentS + 0.001, error: "refused" };
  if (death && sentS < death.atS && death.atS < endS) return { endS: death.atS, error: "reset" };
  const timeoutS = sentS + TIMEOUT_MS / 1000;
  return !isStream && endS > timeoutS ? { endS: timeoutS, error: "timeout" } : { endS, error: null };
}

/** Sends a request to the target, whose clock stands still while it is frozen. */
function send({ run, random, startMs: zeroMs }, thread, later, { path, agent }, sink, startMs) {
  const nowS = () => (thread.nowMs - zeroMs) / 1000;
  const sentS = nowS();
  const [freeze, death] = ["freezes", "dies"].map((what) => run.causes.find((one) => one.what === what));
  const frozenS = (untilS) =>
    freeze ? Math.max(0, Math.min(untilS, freeze.atS + freeze.forS) - Math.max(sentS, freeze.atS)) : 0;
  const after = (ms) => (frozenS(sentS + ms / 1000) > 0 ? sentS + ms / 1000 + frozenS(Infinity) : sentS + ms / 1000);
  const { status, waitMs, bodyMs, isStream = false } = answerOf(run, path, sentS, random);
  const isUnsent = run.causes.some((one) => one.cutsTarget && one.agent % run.agents === agent && isActive(one, sentS));
  const headS = isUnsent ? Infinity : after(waitMs);
  const { endS, error } = endOf(sentS, isUnsent ? Infinity : after(waitMs + bodyMs), isStream, death);
  if (!isUnsent) run.log?.push({ sentS, endS, isFailed: status >= 400 || error !== null });
  const at = (s) => startMs + 1000 * (s - sentS);
  const exchangeAt = (s) => ({
    status: s >= headS ? status : 0,
    error,
    startMs,
    writtenMs: startMs,
    firstByteMs: s >= headS ? at(headS) : 0,
    endMs: at(s),
    bytesSent: 50,
    bytesReceived: s >= headS ? 100 : 0,
    header: () => null,
    reason: () => error ?? "",
    sample: () => Buffer.alloc(0),
  });
  later(
    () => {
      const exchange = exchangeAt(endS);
      // The kernel's timestamp gives the response its true end, however late the thread reads it.
      sink.onSettled({ ...exchange, endDoubt: Object.assign(new Read(), { readMs: monotonicMs() }).endResponse() });
    },
    1000 * (endS - sentS),
  );
  return {
    isStream,
    get hasHeaders() {
      return nowS() >= headS;
    },
    get progress() {
      const s = Math.min(nowS(), endS);
      return s < headS ? 0 : isStream ? 1 : 1 + Math.floor(100 * (s - headS - frozenS(s) + frozenS(headS)));
    },
    abort: () => ({ ...exchangeAt(nowS()), error: null }),
  };
}
